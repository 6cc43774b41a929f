package tester

import (
	"bytes"
	"encoding/binary"
	"log"
	"os"
	"sync"
)

const (
	persisterHeaderBytes = 8 // the lengths of the state and of the snapshot
	persisterFileBytes   = 8 << 20
)

// Persister has the methods of all years of the lab, and the fields that solutions reach for. It appends each
// version to a file: the lab expects that saving takes no time, and replacing a file can wait for a busy disk.
// Only the process is ever killed, so nothing is synced.
type Persister struct {
	mu                  sync.Mutex
	raftstate, snapshot []byte

	path    string
	file    *os.File
	written int
}

// Open loads the last version that is complete.
func (p *Persister) Open(path string) {
	p.path = path
	data, err := os.ReadFile(path)
	if err != nil && !os.IsNotExist(err) {
		log.Fatal(err)
	}
	for len(data) >= persisterHeaderBytes {
		middle := persisterHeaderBytes + int(binary.BigEndian.Uint32(data))
		end := middle + int(binary.BigEndian.Uint32(data[4:]))
		if end > len(data) {
			break
		}
		p.raftstate, p.snapshot, data = data[persisterHeaderBytes:middle], data[middle:end], data[end:]
	}
}

func (p *Persister) store(state, snapshot []byte) {
	if bytes.Equal(state, p.raftstate) && bytes.Equal(snapshot, p.snapshot) {
		return
	}
	data := make([]byte, persisterHeaderBytes)
	binary.BigEndian.PutUint32(data, uint32(len(state)))
	binary.BigEndian.PutUint32(data[4:], uint32(len(snapshot)))
	data = append(append(data, state...), snapshot...)
	middle := persisterHeaderBytes + len(state)
	p.raftstate, p.snapshot = data[persisterHeaderBytes:middle], data[middle:]
	if err := p.write(data); err != nil {
		log.Fatal(err)
	}
}

func (p *Persister) write(data []byte) (err error) {
	p.written += len(data)
	if p.file != nil && p.written < persisterFileBytes {
		_, err = p.file.Write(data)
		return err
	}
	p.file.Close()
	p.written = len(data)
	if p.file, err = os.Create(p.path + ".new"); err != nil {
		return err
	}
	if _, err = p.file.Write(data); err != nil {
		return err
	}
	return os.Rename(p.path+".new", p.path)
}

func (p *Persister) read(part *[]byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]byte{}, *part...)
}

func (p *Persister) Save(state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store(state, snapshot)
}

func (p *Persister) SaveRaftState(state []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store(state, p.snapshot)
}

func (p *Persister) SaveStateAndSnapshot(state, snapshot []byte) { p.Save(state, snapshot) }
func (p *Persister) ReadRaftState() []byte                       { return p.read(&p.raftstate) }
func (p *Persister) ReadSnapshot() []byte                        { return p.read(&p.snapshot) }
func (p *Persister) RaftStateSize() int                          { return len(p.ReadRaftState()) }
func (p *Persister) SnapshotSize() int                           { return len(p.ReadSnapshot()) }
