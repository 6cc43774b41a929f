package tester

import "sync"

// Persister is used only if the lab does not build with its own. It has the methods of all years of the lab, and
// the fields that solutions reach for.
type Persister struct {
	mu                  sync.Mutex
	raftstate, snapshot []byte
}

func (p *Persister) read(part *[]byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]byte{}, *part...)
}

func (p *Persister) Save(state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.raftstate, p.snapshot = append([]byte{}, state...), append([]byte{}, snapshot...)
}

func (p *Persister) SaveRaftState(state []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.raftstate = append([]byte{}, state...)
}

func (p *Persister) SaveStateAndSnapshot(state, snapshot []byte) { p.Save(state, snapshot) }
func (p *Persister) ReadRaftState() []byte                       { return p.read(&p.raftstate) }
func (p *Persister) ReadSnapshot() []byte                        { return p.read(&p.snapshot) }
func (p *Persister) RaftStateSize() int                          { return len(p.ReadRaftState()) }
func (p *Persister) SnapshotSize() int                           { return len(p.ReadSnapshot()) }
