package quorate

import "encoding/json"

// FileFacts are the metadata of a file or directory.
type FileFacts struct {
	Path        string `json:"path"`   // after following links
	SHA256      string `json:"sha256"` // in lower-case hexadecimal; empty for a directory
	Size        uint64 `json:"size"`
	Mode        string `json:"mode"`        // the permission bits in octal: `644`
	ModifiedMS  int64  `json:"modified-ms"` // since 1970, on the node's clock
	Replaceable bool   `json:"replaceable"` // remote commands can replace it and keep its owner
}

// Content is a file that was read.
type Content struct {
	Bytes []byte
	Facts FileFacts
}

// WriteOptions control a write. A replaced file keeps its owner and group.
type WriteOptions struct {
	// Replaces is the SHA-256 of the file to replace. If empty, the file must not exist.
	Replaces string `json:"replaces,omitempty"`
	// Mode is octal: `644`. Default: the mode of the replaced file or of a copy's source, or `600`.
	Mode string `json:"mode,omitempty"`
	// Backup is a path that receives the replaced file.
	Backup string `json:"backup,omitempty"`
	// Render makes Put replace each `{{NAME}}` with the node's value from `--hosts-variables`.
	Render bool `json:"render,omitempty"`
	// DryRun only checks the write, and returns the facts that the file would have.
	DryRun bool `json:"dry-run,omitempty"`
}

// FilesHost is the contract's interface `files`. Options and facts are JSON.
type FilesHost interface {
	Stat(path string) (string, error)
	Read(path string, maxBytes uint64) (bytes []byte, facts string, err error)
	WriteAtomic(path string, bytes []byte, options string) (string, error)
	Put(sha256, path, options string) (string, error)
	Copy(source, path, options string) (string, error)
	Remove(path, sha256 string) error
}

// Files reads and writes files on the node. Paths are absolute. Each call runs immediately.
//
// A *Failure has a code of remote commands, or `absent`, `too-large`, `changed` (the file is not
// the expected one, and nothing was written) or `file` (any other error on the node).
type Files struct{ host FilesHost }

// FilesOf returns the node's files. It needs `import quorate:plugin/files@0.1.0;` in
// wit/world.wit. The operator must grant `files`.
func FilesOf(node *Node) Files { return Files{filesHost(node.host)} }

// Stat returns the metadata, or nil if the path does not exist.
func (f Files) Stat(path string) (*FileFacts, error) {
	if err := checkWords([]string{path}); err != nil {
		return nil, err
	}
	return decoded[*FileFacts](f.host.Stat(path))
}

// Read reads a whole file. It fails if the file is longer than maxBytes.
func (f Files) Read(path string, maxBytes uint64) (Content, error) {
	if err := checkWords([]string{path}); err != nil {
		return Content{}, err
	}
	bytes, text, err := f.host.Read(path, maxBytes)
	facts, err := decoded[FileFacts](text, err)
	return Content{bytes, facts}, err
}

// WriteAtomic creates or replaces a file atomically.
func (f Files) WriteAtomic(path string, bytes []byte, options WriteOptions) (FileFacts, error) {
	encoded, err := options.encode(path)
	if err != nil {
		return FileFacts{}, err
	}
	return decoded[FileFacts](f.host.WriteAtomic(path, bytes, encoded))
}

// Put is like WriteAtomic, with the content of the Upload that has this digest.
func (f Files) Put(sha256, path string, options WriteOptions) (FileFacts, error) {
	encoded, err := options.encode(sha256, path)
	if err != nil {
		return FileFacts{}, err
	}
	return decoded[FileFacts](f.host.Put(sha256, path, encoded))
}

// Copy is like WriteAtomic, with the content of another file on the node.
func (f Files) Copy(source, path string, options WriteOptions) (FileFacts, error) {
	encoded, err := options.encode(source, path)
	if err != nil {
		return FileFacts{}, err
	}
	return decoded[FileFacts](f.host.Copy(source, path, encoded))
}

// Remove removes a file, which must have this digest. A missing file is not an error.
func (f Files) Remove(path, sha256 string) error {
	if err := checkWords([]string{path, sha256}); err != nil {
		return err
	}
	return f.host.Remove(path, sha256)
}

// encode returns the options as JSON, if they and the call's other strings are valid UTF-8.
func (o WriteOptions) encode(others ...string) (string, error) {
	if err := checkWords(append(others, o.Replaces, o.Mode, o.Backup)); err != nil {
		return "", err
	}
	encoded, err := json.Marshal(o)
	return string(encoded), err
}
