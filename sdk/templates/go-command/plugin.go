// The command `hello-restart`.
package main

import "component/quorate"

var manifest = quorate.Manifest{
	Name:     "hello-restart",
	Version:  "0.1.0",
	Summary:  "Drain a node, restart Cassandra on it, wait until the node is healthy",
	Impact:   "down",
	Gates:    []string{"new-process"},
	Programs: []string{"service"},
	Arguments: []quorate.Argument{
		{Name: "unless-version", Kind: "text", Help: "Skip nodes that run this Cassandra version"},
		quorate.ServiceArgument(),
		{Name: "wait-timeout", Kind: "duration", Help: "Fail if the node is not healthy after this time", Default: "10m"},
	},
}

func run(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	if node.Version != "" && node.Version == args.Text("unless-version") {
		return quorate.Skipped("it runs " + node.Version + " already")
	}
	service, err := quorate.ServiceOf(args)
	if err != nil {
		return quorate.Outcome{}, err
	}
	if err := service.Check(node); err != nil {
		return quorate.Outcome{}, err
	}
	// An earlier attempt may have left the node stopped.
	if node.IsUp() {
		node.Progress("draining")
		if _, err := node.Nodetool("drain").Check(); err != nil {
			return quorate.Outcome{}, err
		}
	}
	node.Progress("restarting")
	if err := service.Stop(node); err != nil {
		return quorate.Outcome{}, err
	}
	if err := service.Start(node); err != nil {
		return quorate.Outcome{}, err
	}
	node.Progress("waiting until healthy")
	now, err := node.WaitHealthy(args.DurationMS("wait-timeout"))
	if err != nil {
		return quorate.Outcome{}, err
	}
	if now.Version == "" {
		now.Version = "an unknown version"
	}
	return quorate.Done("restarted, it runs " + now.Version + " now")
}

func init() { quorate.Command(manifest, run) }

func main() {}
