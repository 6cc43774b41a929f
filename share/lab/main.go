// The adapter makes a key-value store of the lab's Raft, for Maelstrom's protocol. Every request, also a read,
// goes through the log. The lab's types differ from year to year, so they are used by reflection.
package main

import (
	"encoding/gob"
	"encoding/json"
	"flag"
	"io"
	"log"
	"math/rand"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	"lab/labrpc"
	"lab/raft"
)

const (
	snapshotEntries = 10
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
}

type status struct {
	role          string
	term, applied int
}

var (
	noSnapshots = flag.Bool("no-snapshots", false, "never call Snapshot")

	peer interface {
		Start(command interface{}) (int, int, bool)
		GetState() (int, bool)
	}
	made = make(chan struct{}) // is closed once peer is set

	store = map[string]string{} // belongs to apply

	lock          sync.Mutex
	waiting       = map[Command]bool{}
	applied       int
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
	term, isLeader := peer.GetState()
	method = strings.ToLower(method)
	isVote := strings.Contains(method, "vote")
	if isRequest && isVote && !strings.Contains(method, "prevote") {
		candidateTerm = term
	} else if isLeader || (method != "" && !isVote) {
		candidateTerm = -1
	}
	lock.Lock()
	now := status{"follower", term, applied}
	lock.Unlock()
	if isLeader {
		now.role = "leader"
	} else if term == candidateTerm {
		now.role = "candidate"
	}
	if now != reported {
		reported = now
		labrpc.Send(labrpc.Message{}, "hive_status", fields{"role": now.role, "term": term, "commit": now.applied, "applied": now.applied})
	}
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
		labrpc.Send(labrpc.Message{Dest: command.Client}, kind, reply)
	}
}

func propose(commands chan Command) {
	for command := range commands {
		lock.Lock()
		waiting[command] = true
		lock.Unlock()
		if _, _, isLeader := peer.Start(command); !isLeader {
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

func setApplied(index int) {
	lock.Lock()
	defer lock.Unlock()
	applied = index
}

func restore(data []byte) {
	var taken snapshot
	if json.Unmarshal(data, &taken) != nil {
		log.Fatalf("Raft has delivered a snapshot that it was never given: %q", data)
	}
	if taken.Index > applied {
		store = taken.Store
		setApplied(taken.Index)
	}
}

// applyMessage has the fields of all years.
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
		if field := theirs.FieldByName(ours.Type().Field(i).Name); field.IsValid() {
			ours.Field(i).Set(field.Convert(ours.Field(i).Type()))
		}
	}
	return message
}

// apply ignores what it has applied already, as a service would. It cannot go on after a gap.
func apply(channel reflect.Value) {
	installer, asksFirst := peer.(interface{ CondInstallSnapshot(int, int, []byte) bool })
	compactor, hasSnapshots := peer.(interface{ Snapshot(int, []byte) })
	for {
		message := receive(channel)
		if message.SnapshotValid {
			if !asksFirst || installer.CondInstallSnapshot(message.SnapshotTerm, message.SnapshotIndex, message.Snapshot) {
				restore(message.Snapshot)
			}
			continue
		}
		if !message.CommandValid || message.CommandIndex <= applied {
			continue
		}
		if message.CommandIndex != applied+1 {
			log.Printf("applyCh has delivered index %d after %d", message.CommandIndex, applied)
			log.Fatal("entries must be applied in order, and without a gap")
		}
		setApplied(message.CommandIndex)
		if command, isOurs := message.Command.(Command); isOurs {
			execute(command)
		}
		if hasSnapshots && !*noSnapshots && applied%snapshotEntries == 0 {
			data, _ := json.Marshal(snapshot{applied, store})
			compactor.Snapshot(applied, data)
		}
	}
}

// In the lab, all peers draw from one generator, so their timeouts differ whatever its seed is. A solution may
// set that in init or in Make.
func reseed() {
	rand.Seed(time.Now().UnixNano() + int64(os.Getpid()))
}

// start calls Make(peers, me, persister, applyCh).
func start(self string, nodes []string) {
	labrpc.Self, labrpc.Observe = self, observe
	var peers []*labrpc.ClientEnd
	me := 0
	for i, node := range nodes {
		peers = append(peers, &labrpc.ClientEnd{Node: node})
		if node == self {
			me = i
		}
	}
	makeRaft := reflect.ValueOf(raft.Make)
	persister := reflect.New(makeRaft.Type().In(2).Elem())
	file := persister.Interface().(interface {
		Open(path string)
		ReadSnapshot() []byte
	})
	file.Open("persister")
	if data := file.ReadSnapshot(); len(data) > 0 {
		restore(data)
	}
	channel := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, makeRaft.Type().In(3).Elem()), 0)
	reseed()
	results := makeRaft.Call([]reflect.Value{reflect.ValueOf(peers), reflect.ValueOf(me), persister, channel})
	reseed()
	reflect.ValueOf(&peer).Elem().Set(results[0])
	close(made)
	go apply(channel)
	go func() {
		for range time.Tick(statusInterval) {
			report("", false)
		}
	}()
}

func main() {
	flag.Parse()
	gob.Register(Command{})
	commands := make(chan Command, 1<<12)
	for input := json.NewDecoder(os.Stdin); ; {
		var message labrpc.Message
		err := input.Decode(&message)
		if err == io.EOF {
			return
		}
		check(err)
		if message.Call != 0 {
			labrpc.Take(message, peer)
			continue
		}
		var body struct {
			Type                 string
			ID                   int64    `json:"msg_id"`
			Node                 string   `json:"node_id"`
			Nodes                []string `json:"node_ids"`
			Key, Value, From, To json.RawMessage
		}
		check(json.Unmarshal(message.Body, &body))
		if body.Type == "init" {
			start(body.Node, body.Nodes)
			go propose(commands)
			labrpc.Send(labrpc.Message{Dest: message.Src}, "init_ok", fields{"in_reply_to": body.ID})
			continue
		}
		if body.Type == "cas" {
			body.Value = body.To
		}
		select {
		case commands <- Command{message.Src, body.ID, body.Type, string(body.Key), string(body.From), string(body.Value)}:
		default: // Start is stuck, which must not keep RPCs from their handlers
		}
	}
}
