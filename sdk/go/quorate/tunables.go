package quorate

import "maps"

// TunablesHost is the contract's interface `tunables`. The result is JSON.
type TunablesHost interface {
	Changed() (string, error)
}

// Tuned returns a copy of args with the changes made by `quorate set`. It needs
// `import quorate:plugin/tunables@0.1.0;` in wit/world.wit, and no permission.
func Tuned(node *Node, args Args) (Args, error) {
	changed, err := decoded[Args](tunablesHost(node.host).Changed())
	if err != nil {
		return nil, err
	}
	tuned := Args{}
	maps.Copy(tuned, args)
	maps.Copy(tuned, changed)
	return tuned, nil
}
