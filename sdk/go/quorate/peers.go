package quorate

// PeerFilesHost is the contract's interface `peer-files`.
type PeerFilesHost interface {
	ReadPeer(key, path string, maxBytes uint64) ([]byte, error)
}

// PeerScriptHost is the contract's interface `peer-script`. Options are JSON.
type PeerScriptHost interface {
	QueryPeer(key string, text []byte, args []string, options string) (Finished, error)
}

// ReadPeer reads a whole file of the target with this key. A replay reads the file again, and ends
// the run if the file has changed. wit/world.wit must import `peer-files`.
func ReadPeer(node *Node, key, path string, maxBytes uint64) ([]byte, error) {
	if err := checkWords([]string{key, path}); err != nil {
		return nil, err
	}
	return peerFilesHost(node.host).ReadPeer(key, path, maxBytes)
}

// PeerScript is like Node.Script, on the target with this key, and without standard input.
// wit/world.wit must import `peer-script`.
//
// The script must only read: it does not wait for that node's turn, and may run again after a
// crash. Its output is journalled, so it must not print secrets.
func PeerScript(node *Node, key, text string, args ...string) Call {
	return node.call("script on "+key, func(options string, stdin []byte) (Finished, error) {
		if len(stdin) > 0 {
			return Finished{}, &Failure{Code: "invalid", Message: "peer-script does not accept standard input"}
		}
		if err := checkWords(append([]string{key}, args...)); err != nil {
			return Finished{}, err
		}
		return peerScriptHost(node.host).QueryPeer(key, []byte(text), args, options)
	})
}
