// The adapter makes a key-value store of the lab's Raft, for Maelstrom's protocol. Every request, also a read,
// goes through the log. The lab's types differ from year to year, so they are used by reflection.
package main

import (
	"encoding/gob"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	labrpc "lab/labrpc"
	raft "lab/raft"
)

const (
	snapshotEntries = 10
	proposers       = 4 // the lab calls Start concurrently
	statusInterval  = 50 * time.Millisecond
	statusPatience  = 20 * time.Millisecond
)

type fields = map[string]interface{}

// Command is what Raft replicates. Keys and values are JSON.
type Command struct {
	Client     string
	ID         int64
	Op, Key    string
	Old, Value string `json:",omitempty"`
	Tag        string `json:"-"` // shows whether the saved state has this entry
}

type labPeer interface {
	Start(command interface{}) (int, int, bool)
	GetState() (int, bool)
}

type status struct {
	role string
	term int
}

var (
	noSnapshots = flag.Bool("no-snapshots", false, "never call Snapshot")
	onlyFits    = flag.Bool("fits", false, "only check the interface of the lab")

	peer labPeer
	made = make(chan struct{}) // is closed once peer is set

	store = map[string]string{} // belongs to apply

	snapshotInterval int32 = snapshotEntries // atomic; 0 for no snapshots

	lock    sync.Mutex
	waiting = map[Command]bool{}
	applied int // only apply changes it

	statusLock    sync.Mutex
	reported      status
	candidateTerm = -1
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// report sends the status if it has changed. GetState knows no candidates, so they are told by their calls.
func report(method string, isRequest bool) {
	<-made
	statusLock.Lock()
	defer statusLock.Unlock()
	term, isLeader := getState()
	method = strings.ToLower(method)
	isVote := strings.Contains(method, "vote")
	if isRequest && isVote && !strings.Contains(method, "prevote") {
		candidateTerm = term
	} else if isLeader || (method != "" && !isVote) {
		candidateTerm = -1
	}
	now := status{"follower", term}
	if isLeader {
		now.role = "leader"
	} else if term == candidateTerm {
		now.role = "candidate"
	}
	if now != reported {
		reported = now
		flush()
		send(Message{}, "hive_status", fields{"role": now.role, "term": term})
	}
}

func getState() (int, bool) {
	defer watch("GetState")()
	return peer.GetState()
}

// observe gives up soon, because the caller may hold the lock that GetState needs.
func observe(method string, isRequest bool) {
	done := make(chan struct{})
	go func() {
		report(method, isRequest)
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(statusPatience):
	}
}

// answer replies if the command's client is waiting at this replica.
func answer(command Command, kind string, reply fields) {
	lock.Lock()
	isWaiting := waiting[command]
	delete(waiting, command)
	lock.Unlock()
	if isWaiting {
		reply["in_reply_to"] = command.ID
		send(Message{Dest: command.Client}, kind, reply)
	}
}

func propose(commands chan Command) {
	for command := range commands {
		lock.Lock()
		waiting[command] = true
		lock.Unlock()
		if !checkedStart(command) {
			answer(command, "error", fields{"code": 11, "text": "not the leader"})
		}
	}
}

func execute(command Command) {
	value, exists := store[command.Key]
	switch {
	case command.Op != "write" && !exists:
		answer(command, "error", fields{"code": 20, "text": "no such key"})
	case command.Op == "read":
		answer(command, "read_ok", fields{"value": json.RawMessage(value)})
	case command.Op == "cas" && value != command.Old:
		answer(command, "error", fields{"code": 22, "text": "another value"})
	default:
		store[command.Key] = command.Value
		answer(command, command.Op+"_ok", fields{})
	}
}

type snapshot struct {
	Index int
	Store map[string]string
}

func setApplied(index int, details fields) {
	lock.Lock()
	applied = index
	lock.Unlock()
	flush()
	details["applied"], details["commit"] = index, index
	tell("applied", details)
}

// restore returns the index of the snapshot. Like the lab's tester, it also goes back to an older one.
func restore(data []byte, source string) int {
	var taken snapshot
	if json.Unmarshal(data, &taken) != nil || taken.Store == nil {
		breach("snapshots", "%s had a snapshot of %d bytes that was never passed to Snapshot", source, len(data))
		os.Exit(1)
	}
	store, hasDelivered = taken.Store, false
	setApplied(taken.Index, fields{})
	return taken.Index
}

// applyMessage has the fields of all years since 2018.
type applyMessage struct {
	CommandValid, SnapshotValid               bool
	Command                                   interface{}
	CommandIndex, SnapshotTerm, SnapshotIndex int
	Snapshot                                  []byte
}

func receive(channel reflect.Value) (message applyMessage) {
	theirs, isOpen := channel.Recv()
	if !isOpen {
		log.Fatal("Raft has closed applyCh")
	}
	ours := reflect.ValueOf(&message).Elem()
	for i := 0; i < ours.NumField(); i++ {
		if field := ours.Type().Field(i); hasField(theirs.Type(), field) {
			ours.Field(i).Set(theirs.FieldByName(field.Name).Convert(field.Type))
		}
	}
	return message
}

// install returns the index of the snapshot if Raft was asked about it. Commands up to that may still be on
// their way, which the lab of 2021 allows.
func install(message applyMessage) int {
	installer, asksFirst := peer.(interface{ CondInstallSnapshot(int, int, []byte) bool })
	returned := watch("CondInstallSnapshot")
	isRefused := asksFirst && !installer.CondInstallSnapshot(message.SnapshotTerm, message.SnapshotIndex, message.Snapshot)
	returned()
	if isRefused {
		return 0
	}
	before := applied
	index := restore(message.Snapshot, "applyCh")
	if index != message.SnapshotIndex {
		breach("snapshots", "applyCh delivered the snapshot of index %d with SnapshotIndex %d", index, message.SnapshotIndex)
	} else if index < before && asksFirst {
		breach("old-snapshot", "CondInstallSnapshot accepted the snapshot of index %d after index %d", index, before)
	} else if index < before {
		breach("old-snapshot", "applyCh delivered the snapshot of index %d after index %d", index, before)
	}
	if !asksFirst {
		return 0
	}
	return index
}

func compact() {
	if compactor, hasSnapshots := peer.(interface{ Snapshot(int, []byte) }); hasSnapshots && !*noSnapshots {
		data, _ := json.Marshal(snapshot{applied, store})
		if atomic.LoadInt32(&snapshotInterval) == 1 {
			tell("snapshot-each", fields{"index": applied})
		}
		returned := watch(fmt.Sprintf("Snapshot(%d)", applied))
		compactor.Snapshot(applied, data)
		returned()
		checkTrimmed()
	}
}

func apply(channel reflect.Value) {
	for installed := 0; ; {
		message := receive(channel)
		if message.SnapshotValid {
			if index := install(message); index > 0 {
				installed = index
			}
			continue
		}
		isOvertaken := message.CommandIndex > 0 && message.CommandIndex <= installed
		if !message.CommandValid || isOvertaken || !checkOrder(message.CommandIndex) {
			continue
		}
		command, isOurs := message.Command.(Command)
		checkCommand(message)
		setApplied(message.CommandIndex, fields{"id": command.ID})
		if isOurs {
			execute(command)
		}
		if interval := int(atomic.LoadInt32(&snapshotInterval)); interval > 0 && applied%interval == 0 {
			compact()
		}
	}
}

// In the lab, all peers draw from one generator, so their timeouts differ whatever its seed is. A solution may
// set that in init or in Make.
func reseed() {
	rand.Seed(time.Now().UnixNano() + int64(os.Getpid()))
}

// start calls Make(peers, me, persister, applyCh).
func start(nodes []string) {
	var peers []*labrpc.ClientEnd
	links := map[*labrpc.ClientEnd]*link{}
	me := 0
	for i, node := range nodes {
		peers = append(peers, new(labrpc.ClientEnd))
		links[peers[i]] = &link{node: node}
		if node == self {
			me = i
		}
	}
	labrpc.HiveCall = func(end *labrpc.ClientEnd, method string, args interface{}, reply interface{}) bool {
		return links[end].call(method, args, reply)
	}
	makeRaft := reflect.ValueOf(raft.Make)
	persister := reflect.New(makeRaft.Type().In(2).Elem())
	if data := load(persister.Interface().(labPersister)); len(data) > 0 {
		restore(data, "the persister")
	}
	channel := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, makeRaft.Type().In(3).Elem()), 0)
	reseed()
	returned := watch("Make")
	results := makeRaft.Call([]reflect.Value{reflect.ValueOf(peers), reflect.ValueOf(me), persister, channel})
	returned()
	reseed()
	reflect.ValueOf(&peer).Elem().Set(results[0])
	close(made)
	go apply(channel)
	observe("", false) // the term that was loaded, before a message can raise it
	go func() {
		for range time.Tick(statusInterval) {
			report("", false)
			flush()
		}
	}()
}

// obey carries out an order of a scenario. launcher/check/contract.h describes the orders.
func obey(order string, message Message) {
	switch order {
	case "fail-calls":
		failCalls()
	case "await-late":
		awaitLate(message.Late.Call)
	case "no-snapshots":
		atomic.StoreInt32(&snapshotInterval, 0)
	case "all-snapshots":
		atomic.StoreInt32(&snapshotInterval, 1)
	}
}

func main() {
	flag.Parse()
	if *onlyFits {
		checkInterface()
		return
	}
	gob.Register(Command{})
	go watchdog()
	commands := make(chan Command, 1<<12)
	for input := json.NewDecoder(os.Stdin); ; {
		var message Message
		err := input.Decode(&message)
		if err == io.EOF {
			return
		}
		check(err)
		if message.Call != 0 {
			take(message, peer)
			continue
		}
		var body struct {
			Type, Order          string
			ID                   int64    `json:"msg_id"`
			Node                 string   `json:"node_id"`
			Nodes                []string `json:"node_ids"`
			Key, Value, From, To json.RawMessage
		}
		check(json.Unmarshal(message.Body, &body))
		if body.Order != "" {
			obey(body.Order, message)
			continue
		}
		if body.Type == "init" {
			self = body.Node
			start(body.Nodes)
			for i := 0; i < proposers; i++ {
				go propose(commands)
			}
			send(Message{Dest: message.Src}, "init_ok", fields{"in_reply_to": body.ID})
			continue
		}
		if body.Type == "cas" {
			body.Value = body.To
		}
		tag := fmt.Sprintf("<%s/%x>", message.Src, body.ID)
		select {
		case commands <- Command{message.Src, body.ID, body.Type, string(body.Key), string(body.From), string(body.Value), tag}:
		default: // Start is stuck, which must not keep RPCs from their handlers
		}
	}
}
