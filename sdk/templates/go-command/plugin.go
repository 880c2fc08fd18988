// The command `hello-restart`: a safe restart with one step of its own. quorate adds `--service`.
package main

import "component/quorate"

var manifest = quorate.Manifest{
	Name: "hello-restart", Version: "0.1.0", Summary: "Flush and restart a node", Impact: "down",
	Gates: []string{"new-process"}, NodetoolCommands: []string{"flush"}, Roles: []string{},
}

func run(node *quorate.Node, _ quorate.Args) (quorate.Outcome, error) {
	if node.IsUp() { // Your own step. An earlier attempt may have left the node stopped.
		if _, err := node.Nodetool("flush").Check(); err != nil {
			return quorate.Outcome{}, err
		}
	}
	if err := quorate.StopCassandra(node); err != nil {
		return quorate.Outcome{}, err
	}
	if err := quorate.StartCassandra(node); err != nil {
		return quorate.Outcome{}, err
	}
	if _, err := node.WaitHealthy(nil); err != nil {
		return quorate.Outcome{}, err
	}
	return quorate.Done("restarted")
}

func init() { quorate.Command(manifest, run) }
func main() {}
