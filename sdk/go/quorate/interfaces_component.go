//go:build wasip1

package quorate

// The canonical ABI of the interfaces `files`, `replicas` and `tunables`.
//
// Each has a type of its own, which only FilesOf, ReplicasOf or Tuned can reach. So the linker
// drops the imports of a plugin that does not call them. Methods of Node or component would not
// do: the linker keeps those in every program that uses reflection, as text/template does.

import "unsafe"

//go:wasmimport quorate:plugin/files@0.1.0 stat
func filesStat(path string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/files@0.1.0 read
func filesRead(path string, maxBytes uint64, result unsafe.Pointer)

//go:wasmimport quorate:plugin/files@0.1.0 write-atomic
func filesWriteAtomic(path string, bytes unsafe.Pointer, size uint32, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/files@0.1.0 put
func filesPut(sha256, path, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/files@0.1.0 copy
func filesCopy(source, path, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/files@0.1.0 remove
func filesRemove(path, sha256 string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/replicas@0.1.0 keyspaces
func replicasKeyspaces(result unsafe.Pointer)

//go:wasmimport quorate:plugin/replicas@0.1.0 ranges
func replicasRanges(keyspace string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/replicas@0.1.0 claim
func replicasClaim(claim string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/replicas@0.1.0 release
func replicasRelease(restMS uint64, result unsafe.Pointer)

//go:wasmimport quorate:plugin/tunables@0.1.0 changed
func tunablesChanged(result unsafe.Pointer)

func filesHost(Host) FilesHost       { return componentFiles{} }
func replicasHost(Host) ReplicasHost { return componentReplicas{} }
func tunablesHost(Host) TunablesHost { return componentTunables{} }

// emptyResult reads a `result<_, error>`.
func emptyResult() error {
	defer endCall()
	if at(0)&0xff != 0 {
		return failureAt(1)
	}
	return nil
}

type componentFiles struct{}

func (componentFiles) Stat(path string) (string, error) {
	filesStat(path, beginCall())
	return document()
}

func (componentFiles) Read(path string, maxBytes uint64) ([]byte, string, error) {
	filesRead(path, maxBytes, beginCall())
	defer endCall()
	if at(0)&0xff != 0 {
		return nil, "", failureAt(1)
	}
	return bytesAt(1), textAt(3), nil
}

func (componentFiles) WriteAtomic(path string, bytes []byte, options string) (string, error) {
	content, size := data(bytes)
	filesWriteAtomic(path, content, size, options, beginCall())
	return document()
}

func (componentFiles) Put(sha256, path, options string) (string, error) {
	filesPut(sha256, path, options, beginCall())
	return document()
}

func (componentFiles) Copy(source, path, options string) (string, error) {
	filesCopy(source, path, options, beginCall())
	return document()
}

func (componentFiles) Remove(path, sha256 string) error {
	filesRemove(path, sha256, beginCall())
	return emptyResult()
}

type componentReplicas struct{}

func (componentReplicas) Keyspaces() (string, error) {
	replicasKeyspaces(beginCall())
	return document()
}

func (componentReplicas) Ranges(keyspace string) (string, error) {
	replicasRanges(keyspace, beginCall())
	return document()
}

func (componentReplicas) Claim(claim string) (string, error) {
	replicasClaim(claim, beginCall())
	return document()
}

func (componentReplicas) Release(restMS int64) error {
	replicasRelease(uint64(restMS), beginCall())
	return emptyResult()
}

type componentTunables struct{}

func (componentTunables) Changed() (string, error) {
	tunablesChanged(beginCall())
	return document()
}
