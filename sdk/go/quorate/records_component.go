//go:build wasip1

package quorate

// The canonical ABI of records and lists. Each field of the contract's records begins at a word.

import "unsafe"

// fields are the words of a value that the host has passed. They are valid until endCall.
type fields []uint32

func resultFields() fields { return unsafe.Slice((*uint32)(unsafe.Pointer(&result)), 2*len(result)) }

// tag reads a bool, or the case of an enum, a variant, an option or a result.
func (f fields) tag() uint8 { return uint8(f[0]) }

func (f fields) text() string { return string(taken(f[0], f[1])) }

func (f fields) texts() []string { return elements(f, 2, fields.text) }

// optional reads an option, and returns the zero value for none.
func optional[T any](option fields, read func(fields) T) (value T) {
	if option.tag() != 0 {
		value = read(option[1:])
	}
	return value
}

// elements reads a list whose elements have this number of words.
func elements[T any](list fields, size int, read func(fields) T) []T {
	values := make([]T, list[1])
	words := unsafe.Slice((*uint32)(unsafe.Add(nil, list[0])), size*len(values))
	for index := range values {
		values[index] = read(words[size*index:])
	}
	return values
}

// passed keeps the arguments of a call on the heap, because Go does not see addresses in words.
var passed []unsafe.Pointer

func span(start unsafe.Pointer, length int) []uint32 {
	passed = append(passed, start)
	return []uint32{address(start), uint32(length)}
}

func passText(text string) []uint32 { return span(unsafe.Pointer(unsafe.StringData(text)), len(text)) }

func passTexts(texts []string) []uint32 { return passList(texts, passText) }

// passList returns the address and the length of a list. They are valid until recordResult.
func passList[T any](values []T, pass func(T) []uint32) []uint32 {
	var words []uint32
	for _, value := range values {
		words = append(words, pass(value)...)
	}
	return span(unsafe.Pointer(unsafe.SliceData(words)), len(values))
}

// recordResult reads a `result<T, error>`, and ends the call. The error's message stays as it is.
func recordResult[T any](read func(fields) T) (value T, err error) {
	defer endCall()
	passed = nil
	if resultFields().tag() != 0 {
		return value, plainFailureAt(1)
	}
	return read(resultFields()[1:]), nil
}

// recordError is recordResult for a `result<_, error>`.
func recordError() error {
	_, err := recordResult(func(fields) any { return nil })
	return err
}
