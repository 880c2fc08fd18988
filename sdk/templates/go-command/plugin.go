// The command `hello-restart`.
package main

import "component/quorate"

var manifest = quorate.Manifest{
	Name:     "hello-restart",
	Version:  "0.1.0",
	Summary:  "Drain a node, restart a service on it, wait until the node is healthy",
	Impact:   "down",
	Programs: []string{"service"},
	Arguments: []quorate.Argument{
		{Name: "unless-version", Kind: "text", Help: "Skip nodes that run this Cassandra version"},
		{Name: "service", Kind: "text", Help: "The service to restart", Default: "cassandra"},
		{Name: "wait-timeout", Kind: "duration", Help: "Fail if the node is not healthy after this time", Default: "10m"},
	},
}

func run(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	if node.Version != "" && node.Version == args.Text("unless-version") {
		return quorate.Skipped("it runs " + node.Version + " already")
	}
	node.Progress("draining")
	if _, err := node.Nodetool("drain").Check(); err != nil {
		return quorate.Outcome{}, err
	}
	service := args.Text("service")
	node.Progress("restarting " + service)
	if _, err := node.Shell("service", service, "restart").Check(); err != nil {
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
