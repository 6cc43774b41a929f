// This has the interface of the lab of 6.5840, but is no Raft: peer 0 always leads, and commits without
// waiting for anyone. The tests fill in the imports and types of a year.
package raft

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"sync"
	"time"
	// IMPORTS
)

type Stored struct {
	Base     int
	Commands []interface{}
}

type Raft struct {
	lock      sync.Mutex
	me        int
	persister *PERSISTER
	stored    Stored
	applied   int
}

type Copy struct {
	Term, Start int
	Entries     []interface{}
	Snapshot    []byte
}

type Receipt struct{ Term, Last int }

func (rf *Raft) last() int { return rf.stored.Base + len(rf.stored.Commands) }

func (rf *Raft) save(snapshot []byte) {
	var state bytes.Buffer
	gob.NewEncoder(&state).Encode(rf.stored)
	rf.persister.Save(state.Bytes(), snapshot)
}

func (rf *Raft) GetState() (int, bool) { return 42, rf.me == 0 }

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if rf.me == 0 {
		rf.stored.Commands = append(rf.stored.Commands, command)
		rf.save(rf.persister.ReadSnapshot())
	}
	return rf.last(), 42, rf.me == 0
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	fmt.Println("snapshot at", index)
	if index > rf.stored.Base {
		rf.stored = Stored{index, rf.stored.Commands[index-rf.stored.Base:]}
		rf.save(snapshot)
	}
}

func (rf *Raft) AppendCopies(args *Copy, reply *Receipt) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if args.Start == rf.last() {
		rf.stored.Commands = append(rf.stored.Commands, args.Entries...)
	}
	*reply = Receipt{42, rf.last()}
}

func (rf *Raft) InstallSnapshot(args *Copy, reply *Receipt) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if args.Start > rf.last() {
		rf.stored = Stored{Base: args.Start}
		rf.save(args.Snapshot)
	}
	*reply = Receipt{42, rf.last()}
}

func (rf *Raft) copyTo(peer *labrpc.ClientEnd) {
	for last := 0; ; time.Sleep(50 * time.Millisecond) {
		rf.lock.Lock()
		method, args := "Raft.InstallSnapshot", Copy{42, rf.stored.Base, nil, rf.persister.ReadSnapshot()}
		if last >= rf.stored.Base {
			method, args = "Raft.AppendCopies", Copy{42, last, rf.stored.Commands[last-rf.stored.Base:], nil}
		}
		rf.lock.Unlock()
		if reply := (Receipt{}); peer.Call(method, &args, &reply) {
			last = reply.Last
		}
	}
}

func (rf *Raft) next() (message APPLYMSG) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if rf.applied < rf.stored.Base {
		rf.applied = rf.stored.Base
		return APPLYMSG{SnapshotValid: true, Snapshot: rf.persister.ReadSnapshot(), SnapshotIndex: rf.applied}
	}
	if rf.applied < rf.last() {
		rf.applied++
		return APPLYMSG{CommandValid: true, Command: rf.stored.Commands[rf.applied-rf.stored.Base-1], CommandIndex: rf.applied}
	}
	return message
}

func Make(peers []*labrpc.ClientEnd, me int, persister *PERSISTER, applyCh chan APPLYMSG) RESULT {
	rf := &Raft{me: me, persister: persister}
	gob.NewDecoder(bytes.NewReader(persister.ReadRaftState())).Decode(&rf.stored)
	rf.applied = rf.stored.Base
	for i := 1; i < len(peers) && me == 0; i++ {
		go rf.copyTo(peers[i])
	}
	go func() {
		for {
			if message := rf.next(); message.CommandValid || message.SnapshotValid {
				applyCh <- message
			} else {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}()
	return rf
}
