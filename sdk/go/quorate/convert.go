package quorate

import (
	"encoding/json"

	"component/quorate/contract"
)

// Stages returns typed stages as the result of Manifest.Plan.
func Stages(stages ...contract.Stage) ([]Stage, error) { return Convert[[]Stage](stages) }

// Convert converts between a type of the package contract and this package's type for the same
// document: `Convert[contract.RingRecord](context.Ring)`.
func Convert[T any](document any) (T, error) {
	text, err := json.Marshal(document)
	return decoded[T](string(text), err)
}
