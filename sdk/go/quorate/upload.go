package quorate

import "encoding/json"

// Upload is the value of an `upload` argument, which the operator types as `LOCAL` or `LOCAL:REST`.
type Upload struct {
	Name   string `json:"name"`   // the local file's name, without its directory
	SHA256 string `json:"sha256"` // identifies the file for Files.Put
	Size   uint64 `json:"size"`
	Rest   string `json:"rest"` // the text after the first colon
}

// Upload returns the value of an `upload` argument, or nil if it was not given.
func (a Args) Upload(name string) *Upload {
	return read(a, name, "an upload", func(value any) (*Upload, bool) {
		upload, ok := asUpload(value)
		return &upload, ok
	})
}

// Uploads returns the values of a repeated `upload` argument.
func (a Args) Uploads(name string) []Upload { return readAll(a, name, "a list of uploads", asUpload) }

// asUpload accepts the host's JSON object, and an Upload from a test.
func asUpload(value any) (Upload, bool) {
	encoded, err := json.Marshal(value)
	upload, err := decoded[Upload](string(encoded), err)
	return upload, err == nil && upload.SHA256 != ""
}
