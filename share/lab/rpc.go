// An RPC becomes two messages of Maelstrom's protocol. As in the lab, arguments and replies travel in gob.
// The body repeats their fields for people to read.
package main

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A call without a reply fails after `patience` if its caller may be waiting to send the next one. Otherwise
// it waits as long as the lab's network may let it. That network may fail a lost call at any earlier moment, and
// may delay a reply, so a scenario can choose: see failCalls and awaitLate.
const (
	patience     = time.Second
	longPatience = 7 * time.Second
	latePatience = 20 * time.Second // for a reply that a scenario holds back during several elections
)

const shownEntries = 3

// Message is a line of the protocol. Only those of RPCs have the fields after Body.
type Message struct {
	Src    string          `json:"src"`
	Dest   string          `json:"dest"`
	Body   json.RawMessage `json:"body"`
	Method string          `json:"method,omitempty"`
	Call   int64           `json:"call,omitempty"`
	Gob    []byte          `json:"gob,omitempty"`
	Late   *Message        `json:"late,omitempty"` // a reply that the launcher holds back
}

type link struct {
	node     string
	lastCall int64
}

// pendingCall is a call that has not returned. It fails if `replies` is closed.
type pendingCall struct {
	replies chan []byte
	isLate  bool // the scenario needs its reply to arrive; under callLock
}

var (
	self string // the id of this replica

	output     *json.Encoder
	outputFile int
	sendLock   sync.Mutex

	callLock sync.Mutex
	calls    = map[int64]*pendingCall{}
	lastCall = time.Now().UnixNano() // replies from before a restart match no call
)

func init() {
	// What the solution prints goes to standard error.
	file, err := syscall.Dup(1)
	check(err)
	check(syscall.Dup3(2, 1, 0))
	output, outputFile = json.NewEncoder(os.NewFile(uintptr(file), "messages")), file
}

// send adds the type to the fields, which may be a struct or a map, and sends them as the body.
func send(message Message, kind string, fields interface{}) {
	body := `{"type":"` + kind + `"`
	add := func(name string, value reflect.Value) {
		if text, err := json.Marshal(shorten(value)); err == nil {
			body += `,"` + name + `":` + string(text)
		}
	}
	switch all := reflect.Indirect(reflect.ValueOf(fields)); all.Kind() {
	case reflect.Map:
		for _, name := range all.MapKeys() {
			add(name.String(), all.MapIndex(name))
		}
	case reflect.Struct:
		for i := 0; i < all.NumField(); i++ {
			if all.Field(i).CanInterface() {
				add(all.Type().Field(i).Name, all.Field(i))
			}
		}
	}
	message.Src, message.Body = self, json.RawMessage(body+"}")
	sendLock.Lock()
	defer sendLock.Unlock()
	check(output.Encode(message))
}

// shorten leaves only the beginning of a list, and the size of a snapshot.
func shorten(field reflect.Value) interface{} {
	if data, isBytes := field.Interface().([]byte); isBytes {
		return fmt.Sprint(len(data), " bytes")
	}
	if field.Kind() != reflect.Slice || field.Len() <= shownEntries {
		return field.Interface()
	}
	var shown []interface{}
	for i := 0; i < shownEntries; i++ {
		shown = append(shown, field.Index(i).Interface())
	}
	return append(shown, fmt.Sprint(field.Len()-shownEntries, " more"))
}

func encode(value interface{}) []byte {
	var data bytes.Buffer
	checkFields(reflect.TypeOf(value))
	check(gob.NewEncoder(&data).Encode(value))
	return data.Bytes()
}

func decode(data []byte, value interface{}) {
	check(gob.NewDecoder(bytes.NewReader(data)).Decode(value))
}

func (end *link) call(serviceMethod string, args interface{}, reply interface{}) bool {
	method := serviceMethod[strings.LastIndex(serviceMethod, ".")+1:]
	data, pending := encode(args), &pendingCall{replies: make(chan []byte, 1)}
	callLock.Lock()
	lastCall++
	call := lastCall
	calls[call], end.lastCall = pending, call
	callLock.Unlock()
	defer func() {
		callLock.Lock()
		defer callLock.Unlock()
		if calls[call] != nil && pending.isLate {
			tell("expired", fields{})
		}
		delete(calls, call)
	}()
	observe(method, true)
	flush()
	send(Message{Dest: end.node, Method: method, Call: call, Gob: data}, method, args)
	for waited := time.Duration(0); waited < end.patienceFor(call, pending); waited += patience {
		select {
		case data, hasReply := <-pending.replies:
			if hasReply {
				decode(data, reply)
			}
			return hasReply
		case <-time.After(patience):
		}
	}
	return false
}

func (end *link) patienceFor(call int64, pending *pendingCall) time.Duration {
	callLock.Lock()
	defer callLock.Unlock()
	switch {
	case pending.isLate:
		return latePatience
	case end.lastCall == call:
		return patience
	}
	return longPatience
}

// take passes a reply to its call, or a request to its method of the server. It does not block.
func take(message Message, server interface{}) {
	if message.Method != "" {
		go serve(message, reflect.ValueOf(server).MethodByName(message.Method))
		return
	}
	callLock.Lock()
	defer callLock.Unlock()
	if pending := calls[message.Call]; pending != nil {
		delete(calls, message.Call)
		pending.replies <- message.Gob
	}
}

// failCalls makes all calls that have no reply yet return false.
func failCalls() {
	callLock.Lock()
	defer callLock.Unlock()
	for call, pending := range calls {
		delete(calls, call)
		close(pending.replies)
	}
}

// awaitLate makes a call wait for its late reply. If the call fails all the same, the launcher gets the event "expired".
func awaitLate(call int64) {
	callLock.Lock()
	defer callLock.Unlock()
	if pending := calls[call]; pending != nil {
		pending.isLate = true
	} else {
		tell("expired", fields{})
	}
}

func serve(request Message, handler reflect.Value) {
	if !handler.IsValid() || handler.Type().NumIn() != 2 {
		log.Fatalf("labrpc: Raft has no handler %s(args, reply)", request.Method)
	}
	args, reply := reflect.New(handler.Type().In(0)), reflect.New(handler.Type().In(1).Elem())
	decode(request.Gob, args.Interface())
	handler.Call([]reflect.Value{args.Elem(), reply})
	observe(request.Method, false)
	flush()
	send(Message{Dest: request.Src, Call: request.Call, Gob: encode(reply.Interface())}, request.Method+"Reply", reply.Interface())
}
