//go:build wasip1

package quorate

// The canonical ABI of the interfaces `peer-files` and `peer-script`. Each has a type of its own,
// for the reason given in interfaces_component.go.

import (
	"runtime"
	"unsafe"
)

//go:wasmimport quorate:plugin/peer-files@0.1.0 read
func peerFilesRead(key, path string, maxBytes uint64, result unsafe.Pointer)

//go:wasmimport quorate:plugin/peer-script@0.1.0 query
func peerScriptQuery(key string, text unsafe.Pointer, textLen uint32,
	args unsafe.Pointer, argCount uint32, options string, result unsafe.Pointer)

func peerFilesHost(Host) PeerFilesHost   { return componentPeerFiles{} }
func peerScriptHost(Host) PeerScriptHost { return componentPeerScript{} }

type componentPeerFiles struct{}

func (componentPeerFiles) ReadPeer(key, path string, maxBytes uint64) ([]byte, error) {
	peerFilesRead(key, path, maxBytes, beginCall())
	defer endCall()
	if at(0)&0xff != 0 {
		return nil, failureAt(1)
	}
	return bytesAt(1), nil
}

type componentPeerScript struct{}

func (componentPeerScript) QueryPeer(key string, text []byte, args []string, options string) (Finished, error) {
	words, count := list(args)
	script, length := data(text)
	peerScriptQuery(key, script, length, words, count, options, beginCall())
	runtime.KeepAlive(args)
	return finished()
}
