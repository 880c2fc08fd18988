package quorate

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"
)

// What crosses the boundary: texts, times and numbers as the contract has them.

// Limit makes a limit, for whatever has none where it is nil: `Options{TimeoutMS: Limit(60_000)}`.
func Limit(value int64) *int64 { return &value }

// told is a text as people are told it: what isn't UTF-8 is `\ufffd`.
func told(text string) string { return strings.ToValidUTF8(text, "\ufffd") }

// knownLevel is one of the contract's levels. What isn't known is `info`: a line ends no run.
func knownLevel(name string) string {
	switch level := strings.ToLower(name); level {
	case "debug", "warn", "error":
		return level
	case "warning":
		return "warn"
	}
	return "info"
}

// checkMS refuses a time that can't be.
func checkMS(time *int64) error {
	const most = 1<<53 - 1 // the largest number that every language holds exactly
	if time != nil && (*time < 0 || *time > most) {
		return fmt.Errorf("a time must be from 0 to %d ms, got %d", most, *time)
	}
	return nil
}

// checkWords refuses a text that would be changed on its way.
func checkWords(words []string) error {
	for _, word := range words {
		if !utf8.ValidString(word) {
			return &Failure{Code: "invalid", Message: fmt.Sprintf("%q is not a valid UTF-8 string", word)}
		}
	}
	return nil
}

// document is the contract's `ActionOptions`.
func (o Options) document() (string, error) {
	texts := []string{o.Interpreter}
	for name, value := range o.Env {
		texts = append(texts, name, value)
	}
	if err := checkWords(texts); err != nil {
		return "", err
	}
	if err := checkMS(o.TimeoutMS); err != nil {
		return "", err
	}
	document, err := json.Marshal(o)
	return string(document), err
}
