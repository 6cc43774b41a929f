// What the lab requires of each peer. The launcher gets events, which launcher/check/contract.c lists, and
// compares the peers.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"
	"sync"

	labrpc "lab/labrpc"
	raft "lab/raft"
)

const (
	unknownInterface = 3   // the exit status that build.sh expects
	keptEntries      = 100 // that a snapshot covers; the lab's limit of 2,000 bytes allows fewer
)

var (
	places = map[Command]int{} // the index from Start or applyCh, whichever came first; under lock

	// These belong to apply.
	hasDelivered bool   // a command since the last snapshot that was restored
	oldTag       string // of the next command that snapshots must remove
	oldIndex     int

	typesLock sync.Mutex
	seenTypes = map[reflect.Type]bool{}
	lowerCase []string
)

func tell(event string, details fields) {
	details["event"] = event
	send(Message{}, "hive_status", details)
}

func breach(clause, format string, values ...interface{}) {
	text := fmt.Sprintf(format, values...)
	log.Print(text)
	tell(clause, fields{"text": text})
}

func hasField(theirs reflect.Type, ours reflect.StructField) bool {
	field, exists := theirs.FieldByName(ours.Name)
	return exists && field.Type.ConvertibleTo(ours.Type)
}

func checkInterface() {
	require := func(isMet bool, what string) {
		if !isMet {
			fmt.Fprintln(os.Stderr, "launcher: this is not the interface of the lab since 2018, which has", what)
			os.Exit(unknownInterface)
		}
	}
	has := func(theirs reflect.Type, methods interface{}) bool {
		return theirs.Implements(reflect.TypeOf(methods).Elem())
	}
	maker := reflect.TypeOf(raft.Make)
	require(maker.NumIn() == 4 && maker.NumOut() == 1 && maker.In(0) == reflect.TypeOf([]*labrpc.ClientEnd{}) &&
		maker.In(1) == reflect.TypeOf(0) && maker.In(2).Kind() == reflect.Ptr && maker.In(3).Kind() == reflect.Chan,
		"Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft")
	require(has(maker.Out(0), (*labPeer)(nil)), "Start(command interface{}) (int, int, bool) and GetState() (int, bool)")
	for _, name := range []string{"CommandValid", "Command", "CommandIndex"} {
		ours, _ := reflect.TypeOf(applyMessage{}).FieldByName(name)
		theirs := maker.In(3).Elem()
		require(theirs.Kind() == reflect.Struct && hasField(theirs, ours), fmt.Sprintf("an ApplyMsg with %s %s", name, ours.Type))
	}
	canSave := has(maker.In(2), (*saver)(nil)) || has(maker.In(2), (*oldSaver)(nil))
	require(canSave && has(maker.In(2), (*labPersister)(nil)), "a Persister with ReadRaftState, ReadSnapshot and Save")
	defer func() { require(recover() == nil, "a Persister that is ready for use when it is zeroed") }()
	load(reflect.New(maker.In(2).Elem()).Interface().(labPersister))
}

// checkFields reports the fields that gob leaves out. That is no failure by itself, as in the lab.
func checkFields(kind reflect.Type) {
	typesLock.Lock()
	defer typesLock.Unlock()
	before := len(lowerCase)
	findLowerCase(kind)
	if len(lowerCase) > before {
		breach("fields", "RPCs do not carry fields in lower case: %s", strings.Join(lowerCase, ", "))
	}
}

func findLowerCase(kind reflect.Type) {
	if kind == nil || seenTypes[kind] {
		return
	}
	seenTypes[kind] = true
	switch kind.Kind() {
	case reflect.Ptr, reflect.Slice, reflect.Array, reflect.Map:
		findLowerCase(kind.Elem())
	case reflect.Struct:
		_, encodesItself := reflect.PtrTo(kind).MethodByName("GobEncode")
		for i := 0; i < kind.NumField() && !encodesItself; i++ {
			if field := kind.Field(i); field.IsExported() {
				findLowerCase(field.Type)
			} else {
				lowerCase = append(lowerCase, kind.Name()+"."+field.Name)
			}
		}
	}
}

// checkedStart is true if Raft has accepted the command. Until something was applied, Start may be the skeleton's.
func checkedStart(command Command) bool {
	returned := watch("Start")
	before, led := peer.GetState()
	index, term, isLeader := peer.Start(command)
	after, leads := peer.GetState()
	returned()
	if !isLeader {
		return false
	}
	tell("accepted", fields{"id": command.ID, "index": index})
	lock.Lock()
	defer lock.Unlock()
	if applied > 0 && before == after && !led && !leads {
		breach("start", "Start returned true in term %d, but GetState reports that the peer does not lead", after)
	} else if applied > 0 && (term < before || term > after) {
		breach("start", "Start returned term %d, but GetState reports term %d", term, after)
	}
	if delivered, isKnown := places[command]; isKnown {
		comparePlaces(command, index, delivered)
	} else {
		places[command] = index
	}
	return true
}

func comparePlaces(command Command, started, delivered int) {
	delete(places, command)
	if started != delivered {
		breach("start", "Start returned index %d for a command that applyCh delivered with index %d", started, delivered)
	}
}

// checkOrder is false for an index that was applied already. The service cannot go on after a gap.
func checkOrder(index int) bool {
	switch {
	case index == applied+1:
		hasDelivered = true
	case applied == 0:
		breach("order", "applyCh began with index %d, and no snapshot came before it", index)
	case !hasDelivered:
		breach("order", "applyCh delivered index %d after a snapshot of index %d", index, applied)
	case index == applied:
		breach("order", "applyCh delivered index %d twice", index)
	default:
		breach("order", "applyCh delivered index %d after %d", index, applied)
	}
	if index > applied+1 {
		os.Exit(1)
	}
	return index == applied+1
}

func checkCommand(message applyMessage) {
	command, isOurs := message.Command.(Command)
	if !isOurs && message.CommandIndex == 1 {
		breach("commands", "applyCh delivered a command of type %T with index 1, which Start never got", message.Command)
	}
	if oldTag == "" {
		oldTag, oldIndex = command.Tag, message.CommandIndex
	}
	lock.Lock()
	defer lock.Unlock()
	if started, isKnown := places[command]; isKnown {
		comparePlaces(command, started, message.CommandIndex)
	} else if waiting[command] {
		places[command] = message.CommandIndex
	}
}

// checkReplacement compares a snapshot that Raft has saved with the one that it replaces.
func checkReplacement(before, after []byte) {
	var older, newer struct{ Index int }
	switch {
	case len(before) == 0 || bytes.Equal(before, after):
	case len(after) == 0:
		breach("snapshots", "the saved snapshot was replaced by an empty one")
	case json.Unmarshal(before, &older) == nil && json.Unmarshal(after, &newer) == nil && newer.Index < older.Index:
		breach("old-snapshot", "the saved snapshot of index %d was replaced by that of index %d", older.Index, newer.Index)
	}
}

// checkTrimmed follows a call of Snapshot. Raft may act on that later, so only old entries count.
func checkTrimmed() {
	if oldTag == "" || applied < oldIndex+keptEntries {
		return
	}
	state, snapshot := saved()
	hasOld := bytes.Contains(state, []byte(oldTag))
	switch {
	case len(snapshot) == 0:
		tell("no-snapshot", fields{})
	case hasOld:
		breach("trimming", "the saved state still has entry %d after Snapshot(%d)", oldIndex, applied)
	case bytes.Contains(state, snapshot):
		breach("trimming", "the saved state has a copy of the snapshot")
	}
	oldTag = ""
}
