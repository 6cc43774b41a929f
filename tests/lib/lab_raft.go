// A small Raft with the interface of the lab of 6.5840, and a switch for each typical bug. Without one, it is
// correct. LAB_FAULT lists the switches, separated by commas. A switch of the form SCENARIO:NAME holds only in that
// scenario, so one build and one check can try many bugs. The tests fill in the imports and types of a year.
package raft

import (
	"bytes"
	"encoding/gob"
	"math/rand"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
	// IMPORTS
)

const (
	heartbeat       = 100 * time.Millisecond
	electionTimeout = 600 * time.Millisecond // up to 1.5 times as much
	longRest        = 25 * time.Second       // of a deposed leader; no call of the adapter waits so long
	quorumTimeout   = 300 * time.Millisecond // in the style "check-quorum"
	nobody          = -1
)

const (
	follower = iota
	candidate
	leader
)

var has = readSwitches()

// readSwitches recognizes the scenario by the working directory, which lies in a folder of that name.
func readSwitches() map[string]bool {
	directory, _ := os.Getwd()
	switches := map[string]bool{}
	for _, word := range strings.Split(os.Getenv("LAB_FAULT"), ",") {
		parts := strings.Split(word, ":")
		if len(parts) == 1 || regexp.MustCompile("/"+parts[0]+`(-\d+)?/data/`).MatchString(directory) {
			switches[parts[len(parts)-1]] = true
		}
	}
	return switches
}

type Entry struct {
	Term    int
	Command interface{}
}

// Stored is what survives a restart. Log[0] stands for the last entry of the snapshot, whose index is Base.
type Stored struct {
	Term, VotedFor, Base int
	Log                  []Entry
}

type Raft struct {
	Stored
	lock            sync.Mutex
	changed         *sync.Cond
	me, role        int
	peers           []*labrpc.ClientEnd
	persister       *PERSISTER
	deadline        time.Time
	heard           time.Time // when it last got a request from a leader
	deposed         time.Time // when it first lost its office with entries that were not committed
	commit, applied int
	next, match     []int
	replies         []int       // the last index of each accepted append
	answered        []time.Time // when each follower last answered a call
	isCalling       []bool
	hasAccepted     []bool // the follower has accepted the last call that it answered
}

type VoteArgs struct{ Term, Candidate, LastLogIndex, LastLogTerm int }

type VoteReply struct {
	Term        int
	VoteGranted bool
}

type AppendArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
	Snapshot                                      []byte
}

type AppendReply struct {
	Term, NextIndex int
	Success         bool
}

// ---- state ----

func (rf *Raft) last() int            { return rf.Base + len(rf.Log) - 1 }
func (rf *Raft) termAt(index int) int { return rf.Log[index-rf.Base].Term }

func (rf *Raft) saveWith(snapshot []byte) {
	var state bytes.Buffer
	gob.NewEncoder(&state).Encode(rf.Stored)
	rf.persister.Save(state.Bytes(), snapshot)
}

func (rf *Raft) save() { rf.saveWith(rf.persister.ReadSnapshot()) }

func (rf *Raft) resetTimer() {
	rf.deadline = time.Now().Add(electionTimeout + time.Duration(rand.Int63n(int64(electionTimeout/2))))
}

// seeTerm returns true if the term is new, in which case the peer becomes a follower.
func (rf *Raft) seeTerm(term int) bool {
	if term <= rf.Term {
		return false
	}
	if rf.role == leader {
		rf.resetTimer()
		if rf.deposed.IsZero() && rf.last() > rf.commit {
			rf.deposed = time.Now()
		}
	}
	rf.Term, rf.VotedFor, rf.role = term, nobody, follower
	rf.save()
	return true
}

func (rf *Raft) commitUpTo(index int) {
	if index > rf.last() {
		index = rf.last()
	}
	if index > rf.commit {
		rf.commit = index
		rf.changed.Signal()
	}
}

// cut replaces the entries up to the index by the snapshot.
func (rf *Raft) cut(index, term int, snapshot []byte) {
	log := []Entry{{Term: term}}
	if index < rf.last() && rf.termAt(index) == term {
		log = append(log, rf.Log[index-rf.Base+1:]...)
	}
	rf.Base, rf.Log = index, log
	rf.saveWith(snapshot)
	rf.commitUpTo(index)
}

// ---- elections ----

func (rf *Raft) lastTerm() int {
	if has["empty-log-term"] && len(rf.Log) == 1 {
		return 0
	}
	return rf.termAt(rf.last())
}

func (rf *Raft) isUpToDate(args *VoteArgs) bool {
	if has["term-and-length"] && args.LastLogIndex < rf.last() {
		return false
	}
	if lastTerm := rf.lastTerm(); args.LastLogTerm != lastTerm && !has["length-alone"] {
		return args.LastLogTerm > lastTerm || has["any-log"]
	}
	return args.LastLogIndex >= rf.last() || has["any-log"]
}

func (rf *Raft) RequestVote(args *VoteArgs, reply *VoteReply) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if has["leader-ignores-votes"] && rf.role == leader { // This is a style, not a bug.
		return
	}
	rf.seeTerm(args.Term)
	isFree := rf.VotedFor == nobody || rf.VotedFor == args.Candidate || (has["vote-twice"] && rf.role == follower)
	*reply = VoteReply{rf.Term, args.Term == rf.Term && isFree && rf.isUpToDate(args)}
	if reply.VoteGranted {
		rf.VotedFor = args.Candidate
		rf.save()
		rf.resetTimer()
	} else if has["refusal-resets"] {
		rf.resetTimer()
	}
}

// PreVote says whether the peer would vote in a new term, without changing the peer's state.
func (rf *Raft) PreVote(args *VoteArgs, reply *VoteReply) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	*reply = VoteReply{rf.Term, rf.role != leader && time.Since(rf.heard) > electionTimeout/2 && rf.isUpToDate(args)}
}

// canvass begins an election once a majority has granted its pre-vote. This is the style "pre-vote".
func (rf *Raft) canvass() {
	rf.resetTimer()
	args, votes, deadline := VoteArgs{rf.Term + 1, rf.me, rf.last(), rf.lastTerm()}, 1, rf.deadline
	ask := func(peer *labrpc.ClientEnd) {
		var reply VoteReply
		hasReply := peer.Call("Raft.PreVote", &args, &reply)
		rf.lock.Lock()
		defer rf.lock.Unlock()
		if !hasReply || rf.seeTerm(reply.Term) || !reply.VoteGranted || rf.deadline != deadline || rf.role == leader {
			return
		}
		if votes++; votes > len(rf.peers)/2 {
			rf.campaign()
		}
	}
	for number, peer := range rf.peers {
		if number != rf.me {
			go ask(peer)
		}
	}
}

func (rf *Raft) campaign() {
	rf.Term, rf.role = rf.Term+1, candidate
	if has["no-own-vote"] {
		rf.VotedFor = nobody
	} else if !has["keep-old-vote"] {
		rf.VotedFor = rf.me
	}
	if !has["candidate-forgets"] {
		rf.save()
	}
	if !has["hasty-candidate"] {
		rf.resetTimer()
	}
	args, votes := VoteArgs{rf.Term, rf.me, rf.last(), rf.lastTerm()}, 1
	for peer := range rf.peers {
		if peer == rf.me {
			continue
		}
		go rf.askForVote(peer, args, &votes)
		if has["count-votes"] { // A call returns once, so a voter counts twice only if it is asked twice.
			peer := peer
			time.AfterFunc(heartbeat, func() { rf.askForVote(peer, args, &votes) })
		}
	}
}

func (rf *Raft) askForVote(peer int, args VoteArgs, votes *int) {
	if has["slow-requests"] { // In this style, a reply of the candidate can overtake its vote requests.
		time.Sleep(heartbeat / 4)
	}
	var reply VoteReply
	if !rf.peers[peer].Call("Raft.RequestVote", &args, &reply) {
		return
	}
	rf.lock.Lock()
	defer rf.lock.Unlock()
	rf.seeTerm(reply.Term)
	if (!reply.VoteGranted && !has["count-refusals"]) || rf.role != candidate || (args.Term != rf.Term && !has["old-votes"]) {
		return
	}
	if *votes++; *votes > len(rf.peers)/2 {
		rf.lead()
	}
}

func (rf *Raft) lead() {
	rf.role, rf.replies = leader, nil
	if has["win-frees-vote"] {
		rf.VotedFor = nobody
	}
	for peer := range rf.peers {
		rf.next[peer], rf.hasAccepted[peer] = rf.last()+1, false
		rf.answered[peer] = time.Now()
		if !has["keep-match"] {
			rf.match[peer] = 0
		}
	}
	rf.broadcast()
}

// ---- the follower's side of replication ----

// acceptLeader returns false if the request is of an earlier term.
func (rf *Raft) acceptLeader(args *AppendArgs, reply *AppendReply) bool {
	rf.seeTerm(args.Term)
	reply.Term = rf.Term
	if has["old-append-resets"] {
		rf.resetTimer()
	}
	if args.Term < rf.Term && !has["old-appends"] {
		return false
	}
	rf.role = follower
	rf.heard = time.Now()
	if has["append-frees-vote"] {
		rf.VotedFor = nobody
	}
	if !has["timer-runs-on"] {
		rf.resetTimer()
	}
	return true
}

// startOfTerm returns the index at which the leader should go on after a rejection at the given index.
func (rf *Raft) startOfTerm(index int) int {
	if index < rf.Base || index > rf.last() {
		return rf.last() + 1
	}
	for term := rf.termAt(index); index > rf.Base+1 && rf.termAt(index-1) == term; {
		index--
	}
	return index
}

func (rf *Raft) AppendEntries(args *AppendArgs, reply *AppendReply) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	index := args.PrevLogIndex
	if !rf.acceptLeader(args, reply) {
		return
	}
	if index < rf.Base || index > rf.last() || (rf.termAt(index) != args.PrevLogTerm && !has["no-prev-term"]) {
		reply.NextIndex = rf.startOfTerm(index)
		return
	}
	if has["always-truncate"] && index >= rf.commit {
		rf.Log = rf.Log[:index-rf.Base+1]
	}
	for _, entry := range args.Entries {
		index++
		switch {
		case index <= rf.last() && rf.termAt(index) == entry.Term:
		case index <= rf.last() && rf.termAt(index) > entry.Term && has["only-earlier-conflicts"]:
		case index <= rf.last() && has["keep-tail"]:
			rf.Log[index-rf.Base] = entry
		default:
			rf.Log = append(rf.Log[:index-rf.Base], entry)
		}
	}
	if len(args.Entries) > 0 && !has["follower-forgets"] {
		rf.save()
	}
	reply.Success = true
	if has["apply-on-append"] || (args.LeaderCommit > index && !has["commit-beyond"]) {
		rf.commitUpTo(index)
	} else {
		rf.commitUpTo(args.LeaderCommit)
	}
}

func (rf *Raft) InstallSnapshot(args *AppendArgs, reply *AppendReply) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	reply.Success = rf.acceptLeader(args, reply)
	if reply.Success && args.PrevLogIndex > rf.commit {
		rf.cut(args.PrevLogIndex, args.PrevLogTerm, args.Snapshot)
	} else if reply.Success && (has["old-snapshots"] || has["saves-old-snapshots"]) && args.PrevLogIndex < rf.Base {
		rf.Base, rf.Log = args.PrevLogIndex, []Entry{{Term: args.PrevLogTerm}}
		if rf.commit = rf.Base; has["old-snapshots"] {
			rf.applied = rf.Base - 1
		}
		rf.saveWith(args.Snapshot)
		rf.changed.Signal()
	}
}

// ---- the leader's side of replication ----

// broadcast calls all followers. In the style "one-call", a follower gets no further call while one is open.
func (rf *Raft) broadcast() {
	for peer := range rf.peers {
		if peer != rf.me && !(has["one-call"] && rf.isCalling[peer]) {
			rf.isCalling[peer] = true
			go rf.replicate(peer, rf.Term)
		}
	}
}

// request returns the method and the arguments of the next call to a follower. In the style "probe", the leader
// sends entries only to a follower that has accepted a call. In the style "single", it sends one entry at a time.
func (rf *Raft) request(peer int) (string, AppendArgs) {
	previous := rf.next[peer] - 1
	if previous > rf.last() {
		previous = rf.last()
	}
	if previous < rf.Base && !has["no-install"] {
		return "Raft.InstallSnapshot", AppendArgs{rf.Term, rf.Base, rf.termAt(rf.Base), rf.commit, nil, rf.persister.ReadSnapshot()}
	}
	if previous < rf.Base {
		previous = rf.Base
	}
	args := AppendArgs{rf.Term, previous, rf.termAt(previous), rf.commit, nil, nil}
	if !has["probe"] || rf.hasAccepted[peer] {
		args.Entries = append(args.Entries, rf.Log[previous-rf.Base+1:]...)
	}
	if has["single"] && len(args.Entries) > 1 {
		args.Entries = args.Entries[:1]
	}
	return "Raft.AppendEntries", args
}

func (rf *Raft) replicate(peer, term int) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	for goesOn := rf.Term == term; goesOn; {
		method, args := rf.request(peer)
		var reply AppendReply
		rf.lock.Unlock()
		hasReply := rf.peers[peer].Call(method, &args, &reply)
		rf.lock.Lock()
		if has["check-quorum"] && hasReply {
			rf.answered[peer] = time.Now()
		}
		isCurrent := rf.role == leader && (rf.Term == args.Term || has["old-replies"])
		switch {
		case !hasReply:
			goesOn = has["repeat-as-follower"]
		case !has["ignore-reply-term"] && rf.seeTerm(reply.Term):
			goesOn = has["retry-when-deposed"]
		case !isCurrent:
			goesOn = has["go-on-as-follower"] && !reply.Success && reply.Term > args.Term
		case reply.Success:
			rf.confirm(peer, args.PrevLogIndex+len(args.Entries))
			goesOn = has["one-call"] && rf.next[peer] <= rf.last()
		default:
			if has["step-back"] && reply.NextIndex > 0 && reply.NextIndex <= args.PrevLogIndex { // This is a style.
				rf.next[peer] = args.PrevLogIndex
			} else if reply.NextIndex > 0 && !has["reject-in-place"] {
				rf.next[peer] = reply.NextIndex
			}
			rf.hasAccepted[peer], goesOn = false, false
		}
	}
	rf.isCalling[peer] = false
}

// confirm records that a follower has the log up to the index, and commits what a majority has.
func (rf *Raft) confirm(peer, index int) {
	if has["match-own-log"] {
		index = rf.last()
	}
	if index > rf.match[peer] {
		rf.match[peer] = index
	}
	rf.next[peer], rf.hasAccepted[peer] = index+1, true
	confirmed, needed := rf.match, len(rf.peers)/2+1
	switch {
	case has["count-replies"]:
		rf.replies = append(rf.replies, index)
		confirmed = rf.replies
	case has["wait-for-all"]:
		needed = len(rf.peers)
	case has["small-majority"]:
		needed--
	}
	for index := rf.last(); index > rf.commit; index-- {
		copies := 1
		for _, last := range confirmed {
			if last >= index && !(has["commit-lags"] && last == index) {
				copies++
			}
		}
		if copies >= needed && (rf.termAt(index) == rf.Term || has["commit-old-terms"]) {
			rf.commitUpTo(index)
		}
	}
}

// ---- the lab's interface ----

func (rf *Raft) GetState() (int, bool) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	return rf.Term, rf.role == leader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if rf.role == leader {
		rf.Log = append(rf.Log, Entry{rf.Term, command})
		rf.save()
		if !has["heartbeats"] { // In that style, entries wait for the next heartbeat.
			rf.broadcast()
		}
	}
	return rf.last(), rf.Term, rf.role == leader
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if index > rf.Base && index <= rf.last() {
		rf.cut(index, rf.termAt(index), snapshot)
	}
}

func (rf *Raft) nextMessage() APPLYMSG {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	for rf.applied >= rf.commit || rf.applied >= rf.last() {
		rf.changed.Wait()
	}
	if rf.applied < rf.Base {
		rf.applied = rf.Base
		return APPLYMSG{SnapshotValid: true, Snapshot: rf.persister.ReadSnapshot(), SnapshotIndex: rf.Base}
	}
	rf.applied++
	return APPLYMSG{CommandValid: true, Command: rf.Log[rf.applied-rf.Base].Command, CommandIndex: rf.applied}
}

// hasQuorum returns true if a majority has recently answered the leader.
func (rf *Raft) hasQuorum() bool {
	count := 0
	for peer, answered := range rf.answered {
		if peer == rf.me || time.Since(answered) < quorumTimeout {
			count++
		}
	}
	return count > len(rf.peers)/2
}

// tick acts on the timers, and returns how long nothing is due.
func (rf *Raft) tick() time.Duration {
	rf.lock.Lock()
	defer rf.lock.Unlock()
	if has["long-rest"] && time.Since(rf.deposed) < longRest {
		return heartbeat
	}
	if rf.role == leader && has["check-quorum"] && !rf.hasQuorum() { // This is a style.
		rf.role = follower
		rf.resetTimer()
	} else if rf.role == leader {
		rf.broadcast()
	} else if has["pre-vote"] && time.Now().After(rf.deadline) {
		rf.canvass()
	} else if time.Now().After(rf.deadline) {
		rf.campaign()
	} else if left := time.Until(rf.deadline); left < heartbeat {
		return left
	}
	return heartbeat
}

func (rf *Raft) load() {
	if gob.NewDecoder(bytes.NewReader(rf.persister.ReadRaftState())).Decode(&rf.Stored) != nil {
		rf.Stored = Stored{VotedFor: nobody, Log: []Entry{{}}}
	}
	rf.commit, rf.applied = rf.Base, rf.Base
	if has["forget-vote"] {
		rf.VotedFor = nobody
	}
	if has["apply-at-start"] {
		rf.commit = rf.last()
	}
}

func Make(peers []*labrpc.ClientEnd, me int, persister *PERSISTER, applyCh chan APPLYMSG) RESULT {
	count := len(peers)
	rf := &Raft{me: me, peers: peers, persister: persister, next: make([]int, count), match: make([]int, count)}
	rf.isCalling, rf.hasAccepted = make([]bool, count), make([]bool, count)
	rf.answered = make([]time.Time, count)
	rf.changed = sync.NewCond(&rf.lock)
	rf.load()
	rf.resetTimer()
	go func() {
		for {
			applyCh <- rf.nextMessage()
			if has["slow-apply"] { // This is a style.
				time.Sleep(heartbeat)
			}
		}
	}()
	go func() {
		for {
			time.Sleep(rf.tick())
		}
	}()
	return rf
}
