// The persister is in memory, and may be the lab's own. Its contents go to a file before anything that depends
// on them leaves the process. Each version is appended, since replacing a file can wait for a busy disk. Only the
// process is ever killed, so nothing is synced.
package main

import (
	"bytes"
	"encoding/binary"
	"os"
	"sync"
)

const (
	diskPath    = "persister"
	headerBytes = 8 // the lengths of the state and of the snapshot
	fileBytes   = 8 << 20
)

type labPersister interface {
	ReadRaftState() []byte
	ReadSnapshot() []byte
}

// Its method for saving was renamed in 2023.
type (
	saver    interface{ Save(state, snapshot []byte) }
	oldSaver interface{ SaveStateAndSnapshot(state, snapshot []byte) }
)

var disk struct {
	sync.Mutex
	persister       labPersister
	state, snapshot []byte
	file            *os.File
	written         int
}

// load gives the persister the last version that is complete, and returns its snapshot.
func load(persister labPersister) []byte {
	data, err := os.ReadFile(diskPath)
	if !os.IsNotExist(err) {
		check(err)
	}
	var state, snapshot []byte
	for len(data) >= headerBytes {
		middle := headerBytes + int(binary.BigEndian.Uint32(data))
		end := middle + int(binary.BigEndian.Uint32(data[4:]))
		if end > len(data) {
			break
		}
		state, snapshot, data = data[headerBytes:middle:middle], data[middle:end:end], data[end:]
	}
	if current, isCurrent := persister.(saver); isCurrent {
		current.Save(state, snapshot)
	} else {
		persister.(oldSaver).SaveStateAndSnapshot(state, snapshot)
	}
	disk.persister, disk.snapshot = persister, append([]byte{}, snapshot...)
	return snapshot
}

// saved returns a state and a snapshot that the persister had at the same time.
func saved() (state, snapshot []byte) {
	for {
		state, snapshot = disk.persister.ReadRaftState(), disk.persister.ReadSnapshot()
		if bytes.Equal(state, disk.persister.ReadRaftState()) {
			return state, snapshot
		}
	}
}

func flush() {
	disk.Lock()
	defer disk.Unlock()
	state, snapshot := saved()
	if bytes.Equal(state, disk.state) && bytes.Equal(snapshot, disk.snapshot) {
		return
	}
	checkReplacement(disk.snapshot, snapshot)
	data := make([]byte, headerBytes)
	binary.BigEndian.PutUint32(data, uint32(len(state)))
	binary.BigEndian.PutUint32(data[4:], uint32(len(snapshot)))
	data = append(append(data, state...), snapshot...)
	middle := headerBytes + len(state)
	disk.state, disk.snapshot = data[headerBytes:middle], data[middle:]
	if disk.file == nil {
		tell("saved", fields{})
	}
	check(write(data))
}

func write(data []byte) (err error) {
	disk.written += len(data)
	if disk.file != nil && disk.written < fileBytes {
		_, err = disk.file.Write(data)
		return err
	}
	disk.file.Close()
	disk.written = len(data)
	if disk.file, err = os.Create(diskPath + ".new"); err != nil {
		return err
	}
	if _, err = disk.file.Write(data); err != nil {
		return err
	}
	return os.Rename(diskPath+".new", diskPath)
}
