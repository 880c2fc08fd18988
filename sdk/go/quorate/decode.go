package quorate

import (
	"encoding/json"
	"strings"
)

// decoded parses the JSON result of a call, unless the call failed. Numbers stay exact.
func decoded[T any](text string, err error) (T, error) {
	var value T
	if err == nil {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		err = decoder.Decode(&value)
	}
	return value, err
}
