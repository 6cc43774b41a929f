// Finds a call into Raft that does not return. Only the solution is timed: the watchdog counts its own ticks, which
// a pause of the process leaves out, and it skips those in which the process may be waiting for the launcher.
package main

import (
	"fmt"
	"log"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	raft "lab/raft"
)

const (
	watchdogTick  = 100 * time.Millisecond
	watchdogTicks = 50
	stackBytes    = 16 << 20
)

type openCall struct {
	name  string
	ticks int
}

var (
	watchLock sync.Mutex
	openCalls = map[*openCall]bool{}

	stateLine  = regexp.MustCompile(`^goroutine \d+ \[([^,\]]*)`)
	stackFrame = regexp.MustCompile(`\n(\S+)\(.*\n\t(.*:\d+)`)
)

// watch returns the function that ends the call.
func watch(name string) func() {
	call := &openCall{name: name}
	watchLock.Lock()
	defer watchLock.Unlock()
	openCalls[call] = true
	return func() {
		watchLock.Lock()
		defer watchLock.Unlock()
		delete(openCalls, call)
	}
}

// isFull returns true if a write to the file would wait for its reader.
func isFull(file int) bool {
	const pollOut = 4
	request := struct {
		file            int32
		events, revents int16
	}{file: int32(file), events: pollOut}
	var noWait syscall.Timespec
	ready, _, _ := syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&request)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	return ready == 0
}

// stuckCalls counts a tick. Calls that began a little later count, too, since any of them may be the cause.
func stuckCalls() (names []string) {
	watchLock.Lock()
	defer watchLock.Unlock()
	isStuck, old := false, map[string]bool{}
	for call := range openCalls {
		call.ticks++
		isStuck = isStuck || call.ticks > watchdogTicks
		if call.ticks > watchdogTicks/2 && !old[call.name] {
			old[call.name], names = true, append(names, call.name)
		}
	}
	if !isStuck {
		return nil
	}
	sort.Strings(names)
	return names
}

// describeWaits has a line for each place in the solution at which goroutines wait, with locks last.
func describeWaits(stacks string) string {
	prefix := strings.TrimSuffix(runtime.FuncForPC(reflect.ValueOf(raft.Make).Pointer()).Name(), "Make")
	var lines []string
	seen := map[string]bool{}
	for _, stack := range strings.Split(stacks, "\n\n") {
		what := stateLine.FindStringSubmatch(stack)
		for _, frame := range stackFrame.FindAllStringSubmatch(stack, -1) {
			if !strings.HasPrefix(frame[1], prefix) {
				what = []string{"", path.Base(frame[1])}
				continue
			}
			line := fmt.Sprintf("%s in %s, %s", what[1], strings.TrimPrefix(frame[1], prefix), path.Base(frame[2]))
			if !seen[line] {
				seen[line], lines = true, append(lines, line)
			}
			break
		}
	}
	sort.SliceStable(lines, func(i, j int) bool {
		return !strings.HasPrefix(lines[i], "sync.") && strings.HasPrefix(lines[j], "sync.")
	})
	return strings.Join(lines, "\n")
}

func watchdog() {
	var names []string
	for names == nil {
		time.Sleep(watchdogTick)
		if !isFull(outputFile) && !isFull(syscall.Stderr) {
			names = stuckCalls()
		}
	}
	stacks := make([]byte, stackBytes)
	stacks = stacks[:runtime.Stack(stacks, true)]
	text := fmt.Sprintf("%s did not return in %v", strings.Join(names, ", "), watchdogTicks*watchdogTick)
	log.Printf("%s\n%s", text, stacks)
	tell("stuck", fields{"text": text, "waits": describeWaits(string(stacks))})
}
