package quorate

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"strings"
)

// callerPlace returns ` (plugin.go:9)` for the innermost call in the plugin's own files, or an empty
// text. In a deferred function, the stack still has the calls that led to a panic.
func callerPlace() string {
	counters := make([]uintptr, 100)
	frames := runtime.CallersFrames(counters[:runtime.Callers(0, counters)])
	for {
		frame, hasMore := frames.Next()
		if found := place(frame.File, frame.Line); found != "" || !hasMore {
			return found
		}
	}
}

// definitionPlace is callerPlace for the beginning of a function.
func definitionPlace(function any) string {
	found := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
	if found == nil {
		return ""
	}
	return place(found.FileLine(found.Entry()))
}

// place formats a line. It returns an empty text for a file of the SDK, or outside the project.
func place(file string, line int) string {
	_, own, _, _ := runtime.Caller(0)
	name, isInProject := strings.CutPrefix(file, path.Dir(path.Dir(own))+"/")
	if !isInProject || strings.HasPrefix(name, "quorate/") {
		return ""
	}
	return fmt.Sprintf(" (%s:%d)", name, line)
}
