//go:build wasip1

package quorate

// The component's boundary, by hand: the canonical ABI of the few functions in wit/. Pointers are
// 32 bits there and 64 in Go, so that what crosses is built of words.

import (
	"cmp"
	"encoding/json"
	"errors"
	"runtime"
	"runtime/debug"
	"unsafe"
)

//go:wasmimport quorate:plugin/log@0.1.0 line
func logLine(level uint32, text string)

//go:wasmimport quorate:plugin/log@0.1.0 progress
func logProgress(text string, done, total uint64)

//go:wasmimport quorate:plugin/flow@0.1.0 sleep
func flowSleep(durationMS uint64)

//go:wasmimport quorate:plugin/flow@0.1.0 now
func flowNow() uint64

//go:wasmimport quorate:plugin/flow@0.1.0 random
func flowRandom() uint64

//go:wasmimport quorate:plugin/cluster@0.1.0 topology
func clusterTopology(result unsafe.Pointer)

//go:wasmimport quorate:plugin/cluster@0.1.0 refresh
func clusterRefresh(key string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/cluster@0.1.0 wait
func clusterWait(condition string, limited uint32, timeoutMS uint64, result unsafe.Pointer)

//go:wasmimport quorate:plugin/nodetool@0.1.0 run
func nodetoolRun(args unsafe.Pointer, argCount uint32, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/shell@0.1.0 run
func shellRun(argv unsafe.Pointer, argCount uint32, stdin unsafe.Pointer, stdinLen uint32, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/script@0.1.0 run
func scriptRun(text unsafe.Pointer, textLen uint32, args unsafe.Pointer, argCount uint32, stdin unsafe.Pointer, stdinLen uint32, options string, result unsafe.Pointer)

// The adapter's, which stands between Go and WASI: see lent.
//
//go:wasmimport wasi_snapshot_preview1 adapter_monotonic_clock_set_paused
func pauseClock(paused bool)

// result is where the host puts the answer of a call: there is one call at a time. Its size is that
// of `result<cassandra-paths, error>`, the largest.
var result [12]uint64

var lentTo runtime.Pinner

var savedGCPercent int

// beginCall returns the place for an answer, and turns the garbage collector off until endCall. A
// collection reads the clocks, which is a trap while the host writes a large answer.
func beginCall() unsafe.Pointer {
	savedGCPercent = debug.SetGCPercent(-1)
	return unsafe.Pointer(&result)
}

// endCall releases the memory of an answer that has been copied.
func endCall() {
	lentTo.Unpin()
	debug.SetGCPercent(savedGCPercent)
}

// lent gives the host memory for what it passes. It may not call the host meanwhile, and Go asks
// for the time when it makes room: so the adapter answers with the last one.
//
//go:wasmexport cabi_realloc
func lent(_ unsafe.Pointer, _, _, size uint32) unsafe.Pointer {
	pauseClock(true)
	words := make([]uint64, size/8+1) // aligned for whatever the contract holds
	lentTo.Pin(&words[0])
	pauseClock(false)
	return unsafe.Pointer(&words[0])
}

// adapterRoom is the adapter's memory: its stack and its state, of 64 KiB each. It asks for them
// while Go starts, when there is no heap yet, and never gives them back.
var adapterRoom [144 << 10]byte
var adapterUsed uint32

//go:wasmexport cabi_realloc_adapter
func lentToAdapter(_ unsafe.Pointer, _, align, size uint32) unsafe.Pointer {
	begin := (address(unsafe.Pointer(&adapterRoom)) + adapterUsed + align - 1) &^ (align - 1)
	adapterUsed = begin + size - address(unsafe.Pointer(&adapterRoom))
	return unsafe.Pointer(&adapterRoom[adapterUsed-size : adapterUsed][0])
}

// at reads words of the answer.
func at(word int) uint32 { return resultFields()[word] }

func textAt(word int) string { return string(bytesAt(word)) }

func bytesAt(word int) []byte { return taken(at(word), at(word+1)) }

// taken copies what the host passed.
func taken(pointer, size uint32) []byte {
	return append([]byte{}, unsafe.Slice((*byte)(unsafe.Add(nil, pointer)), size)...)
}

func plainFailureAt(word int) *Failure {
	failure := &Failure{Code: textAt(word), Message: textAt(word + 2)}
	// What can't be read of it isn't worth losing the rest for.
	_ = json.Unmarshal([]byte(textAt(word+4)), &failure.Extra)
	return failure
}

// failureAt reads an error, and adds the last output to its message.
func failureAt(word int) error {
	failure := plainFailureAt(word)
	if line := cmp.Or(lastLine(failure.Extra.Stderr), lastLine(failure.Extra.Stdout)); line != "" {
		failure.Message += "; last output: " + line
	}
	return failure
}

func document() (string, error) {
	defer endCall()
	if at(0)&0xff != 0 {
		return "", failureAt(1)
	}
	return textAt(1), nil
}

func finished() (Finished, error) {
	defer endCall()
	if at(0)&0xff != 0 {
		return Finished{}, failureAt(2)
	}
	end := Finished{Stdout: outputAt(4), Stderr: outputAt(10)}
	if at(2)&0xff == 0 {
		end.Code = int(int32(at(3)))
	} else {
		end.Signal = int(int32(at(3)))
	}
	return end, nil
}

func outputAt(word int) Output {
	return Output{bytesAt(word), bytesAt(word + 2), uint64(at(word+4)) | uint64(at(word+5))<<32}
}

// list is the words of a list of texts, which have to be kept alive beside it.
func list(texts []string) (unsafe.Pointer, uint32) {
	words := make([]uint32, 0, 2*len(texts))
	for _, text := range texts {
		words = append(words, address(unsafe.Pointer(unsafe.StringData(text))), uint32(len(text)))
	}
	return unsafe.Pointer(unsafe.SliceData(words)), uint32(len(texts))
}

func address(pointer unsafe.Pointer) uint32 { return uint32(uintptr(pointer)) }

func data(bytes []byte) (unsafe.Pointer, uint32) {
	return unsafe.Pointer(unsafe.SliceData(bytes)), uint32(len(bytes))
}

type component struct{}

func (component) Line(level, text string) {
	logLine(map[string]uint32{"debug": 0, "info": 1, "warn": 2, "error": 3}[level], text)
}

func (component) Progress(text string, done, total uint64) { logProgress(text, done, total) }
func (component) Sleep(durationMS int64)                   { flowSleep(uint64(durationMS)) }
func (component) Now() int64                               { return int64(flowNow()) }
func (component) Random() uint64                           { return flowRandom() }

func (component) Topology() (string, error) {
	clusterTopology(beginCall())
	return document()
}

func (component) Refresh(key string) (string, error) {
	clusterRefresh(key, beginCall())
	return document()
}

func (component) Wait(condition string, timeoutMS *int64) (string, error) {
	isLimited, limit := uint32(0), uint64(0)
	if timeoutMS != nil {
		isLimited, limit = 1, uint64(*timeoutMS)
	}
	clusterWait(condition, isLimited, limit, beginCall())
	return document()
}

func (component) Nodetool(args []string, options string) (Finished, error) {
	words, count := list(args)
	nodetoolRun(words, count, options, beginCall())
	runtime.KeepAlive(args)
	return finished()
}

func (component) Shell(argv []string, stdin []byte, options string) (Finished, error) {
	words, count := list(argv)
	input, size := data(stdin)
	shellRun(words, count, input, size, options, beginCall())
	runtime.KeepAlive(argv)
	return finished()
}

func (component) Script(text []byte, args []string, stdin []byte, options string) (Finished, error) {
	words, count := list(args)
	script, length := data(text)
	input, size := data(stdin)
	scriptRun(script, length, words, count, input, size, options, beginCall())
	runtime.KeepAlive(args)
	return finished()
}

// given is what an export gives: the host reads it at once, and `kept` holds it until then.
var given [7]uint32
var kept any

func give(text string, failure *Failure) unsafe.Pointer {
	given = [7]uint32{0, address(unsafe.Pointer(unsafe.StringData(text))), uint32(len(text))}
	kept = text
	if failure != nil {
		texts := failure.texts()
		given[0] = 1
		for place, text := range texts {
			given[1+2*place] = address(unsafe.Pointer(unsafe.StringData(text)))
			given[2+2*place] = uint32(len(text))
		}
		kept = texts
	}
	return unsafe.Pointer(&given)
}

func describe() unsafe.Pointer {
	text, failure := answer(func() (any, error) {
		if exported.manifest == nil {
			return nil, errors.New("call quorate.Command or quorate.Strategy in an init function")
		}
		return exported.manifest, nil
	})
	if failure != nil {
		panic(failure.Message)
	}
	give(text, nil)
	return unsafe.Pointer(&given[1])
}
