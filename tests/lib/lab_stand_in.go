// This has the interface of the lab of 6.5840, but is no Raft: peer 0 always leads, and commits without
// waiting for anyone. The tests fill in the imports and types of a year, and choose a fault with LAB_FAULT.
package raft

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"sync"
	"time"
	// IMPORTS
)

var fault = os.Getenv("LAB_FAULT")
var once sync.Once

type Stored struct {
	Base     int
	Commands []interface{}
}

type Raft struct {
	lock      sync.Mutex
	me        int
	peers     []*labrpc.ClientEnd
	persister *PERSISTER
	stored    Stored
	applied   int
}

type Copy struct {
	Term, PrevIndex int
	Entries         []interface{}
	Snapshot        []byte
}

type Receipt struct{ Term, Last int }

func (rf *Raft) last() int { return rf.stored.Base + len(rf.stored.Commands) }

func (rf *Raft) save(snapshot []byte) {
	var state bytes.Buffer
	gob.NewEncoder(&state).Encode(rf.stored)
	switch fault {
	case "saves-nothing":
	case "drops-snapshot":
		if rf.stored.Base > 10 {
			snapshot = nil
		}
		rf.persister.Save(state.Bytes(), snapshot)
	case "snapshot-in-state":
		rf.persister.Save(append(state.Bytes(), snapshot...), snapshot)
	default:
		rf.persister.Save(state.Bytes(), snapshot)
	}
}

func (rf *Raft) GetState() (int, bool) {
	switch {
	case fault == "skeleton":
		return 0, false
	case fault == "two-leaders":
		return 42, rf.me == 0 || rf.me == 2
	case fault == "old-term" && rf.me == 3:
		return 41, false
	}
	return 42, rf.me == 0
}

// fillPipe writes more than a pipe to the launcher holds, once the test has stopped the launcher.
func (rf *Raft) fillPipe() {
	folder, data := os.Getenv("LAB_FOLDER"), bytes.Repeat([]byte("a line\n"), 50000)
	os.WriteFile(folder+"/started", nil, 0o600)
	for _, err := os.Stat(folder + "/stopped"); err != nil; _, err = os.Stat(folder + "/stopped") {
		time.Sleep(10 * time.Millisecond)
	}
	if fault == "start-prints" {
		os.Stdout.Write(data)
		return
	}
	go rf.peers[1].Call("Raft.AppendCopies", &Copy{42, -1, nil, data}, &Receipt{})
	time.Sleep(500 * time.Millisecond)
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	if fault == "start-calls" || fault == "start-prints" {
		once.Do(rf.fillPipe)
	}
	if fault == "start-waits" {
		fmt.Println("started", command)
		for i := 1; i < len(rf.peers) && rf.me == 0; i++ {
			for !rf.peers[i].Call("Raft.AppendCopies", &Copy{42, -1, nil, nil}, &Receipt{}) {
			}
		}
	}
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if fault == "skeleton" || fault == "only-elections" {
		return -1, -1, true
	}
	if rf.me == 0 {
		rf.stored.Commands = append(rf.stored.Commands, command)
		rf.save(rf.persister.ReadSnapshot())
	}
	switch fault {
	case "wrong-index":
		return rf.last() - 1, 42, rf.me == 0
	case "wrong-term":
		return rf.last(), -1, rf.me == 0
	case "start-anywhere":
		return rf.last(), 42, true
	}
	return rf.last(), 42, rf.me == 0
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	fmt.Println("snapshot at", index)
	if fault == "no-trimming" {
		rf.save(snapshot)
	} else if index > rf.stored.Base {
		rf.stored = Stored{index, rf.stored.Commands[index-rf.stored.Base:]}
		rf.save(snapshot)
	}
}

func (rf *Raft) AppendCopies(args *Copy, reply *Receipt) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if args.PrevIndex == rf.last() {
		rf.stored.Commands = append(rf.stored.Commands, args.Entries...)
	}
	*reply = Receipt{42, rf.last()}
}

func (rf *Raft) InstallSnapshot(args *Copy, reply *Receipt) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if args.PrevIndex > rf.last() {
		rf.stored = Stored{Base: args.PrevIndex}
		rf.save(args.Snapshot)
	}
	*reply = Receipt{42, rf.last()}
}

func (rf *Raft) copyTo(peer *labrpc.ClientEnd) {
	for last := 0; ; time.Sleep(50 * time.Millisecond) {
		rf.lock.Lock()
		if fault == "endless-repair" { // like new leaders whose appends are all rejected
			if last--; last < 0 || last < rf.last()-1 {
				last = rf.last()
			}
		}
		method, args := "Raft.InstallSnapshot", Copy{42, rf.stored.Base, nil, rf.persister.ReadSnapshot()}
		if last >= rf.stored.Base {
			method, args = "Raft.AppendCopies", Copy{42, last, rf.stored.Commands[last-rf.stored.Base:], nil}
		}
		rf.lock.Unlock()
		if reply := (Receipt{}); peer.Call(method, &args, &reply) && fault != "endless-repair" {
			last = reply.Last
		} else if fault == "gives-up" && peer == rf.peers[4] {
			return
		}
	}
}

func (rf *Raft) next() (message APPLYMSG) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if (fault == "followers-never-apply" && rf.me > 0) || (fault == "endless-repair" && rf.applied > 0) {
		return message
	}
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

// goBack delivers the command, and then the last snapshot and the commands after it once more. If the service
// refuses that snapshot, the commands are not repeated.
func (rf *Raft) goBack(applyCh chan APPLYMSG, command APPLYMSG) {
	applyCh <- command
	rf.lock.Lock()
	stored, snapshot := rf.stored, rf.persister.ReadSnapshot()
	rf.lock.Unlock()
	applyCh <- APPLYMSG{SnapshotValid: true, Snapshot: snapshot, SnapshotIndex: stored.Base}
	installer, asksFirst := interface{}(rf).(interface{ CondInstallSnapshot(int, int, []byte) bool })
	if asksFirst && !installer.CondInstallSnapshot(0, stored.Base, snapshot) {
		return
	}
	for index := stored.Base + 1; index <= command.CommandIndex; index++ {
		applyCh <- APPLYMSG{CommandValid: true, Command: stored.Commands[index-stored.Base-1], CommandIndex: index}
	}
}

func (rf *Raft) apply(applyCh chan APPLYMSG) {
	for {
		message := rf.next()
		switch {
		case !message.CommandValid && !message.SnapshotValid:
			time.Sleep(10 * time.Millisecond)
			continue
		case fault == "twice" && message.CommandIndex == 2:
			applyCh <- message
		case fault == "gap" && message.CommandIndex == 2:
			continue
		case fault == "other-command" && message.CommandIndex > 1 && rf.me == 1:
			message.Command = nil
		case fault == "other-snapshot" && message.CommandIndex == 2:
			message = APPLYMSG{SnapshotValid: true, SnapshotIndex: 2}
		case fault == "old-snapshot" && message.CommandIndex == 15 && rf.me == 0:
			rf.goBack(applyCh, message)
			continue
		case fault == "holds-lock" && message.CommandIndex == 10:
			rf.lock.Lock()
			applyCh <- message
		}
		applyCh <- message
	}
}

func Make(peers []*labrpc.ClientEnd, me int, persister *PERSISTER, applyCh chan APPLYMSG) RESULT {
	rf := &Raft{me: me, peers: peers, persister: persister}
	gob.NewDecoder(bytes.NewReader(persister.ReadRaftState())).Decode(&rf.stored)
	rf.applied = rf.stored.Base
	for i := 1; i < len(peers) && me == 0 && fault != "skeleton"; i++ {
		go rf.copyTo(peers[i])
	}
	if fault == "no-op" && me == 0 {
		rf.stored.Commands = []interface{}{0}
	}
	go rf.apply(applyCh)
	return rf
}
