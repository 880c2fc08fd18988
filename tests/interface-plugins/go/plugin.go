// Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls.
package main

import (
	"fmt"
	"strings"

	"component/quorate"
	"component/quorate/contract"
)

var manifest = quorate.Manifest{
	Name:    "interfaces",
	Version: "0.1.0",
	Summary: "Any",
	Impact:  "none",

	Permissions:   []string{"report-repairs", "report-backups", contract.PermissionRemoteSecrets},
	Beans:         []string{"d:*"},
	JMXOperations: []string{"count-repairs"},
	Settings:      []string{"concurrent_reads", "concurrent_writes"},
	Help:          contract.CommandHelp{Group: contract.HelpGroupData, SuggestFor: []string{"any"}},
	Arguments: []quorate.Argument{
		{Name: "jar", Kind: "upload", Help: "Any"},
		{Name: "rest", Kind: "duration", Help: "Any", Tunable: true},
		{Name: "add", Kind: "file", Help: "Any", NewHosts: true},
		{Name: "password", Kind: "text", Help: "Any", Secret: true},
		{Name: "mode", Kind: "text", Help: "Any", Choices: []string{"a", "b"}, ValueName: "MODE", Heading: "More"},
	},
	ClusterChange: "delete",

	WritableAttributes: []quorate.WritableAttribute{{Bean: "org.apache.cassandra.db:*", Attribute: "Value"}},
	SavedSettings:      []string{"concurrent_reads", "concurrent_writes"},

	Plan: func(_ quorate.Args, context quorate.PlanContext) ([]quorate.Stage, error) {
		if context.Cluster == "cloud" {
			machines := []quorate.NewMachine{{DataCenter: "dc2", Rack: "a"}}
			change := quorate.RingChange{Kind: "leave", WholeDataCenter: true}
			return []quorate.Stage{
				{"name": "machines", "new-machines": machines, "needs-provider": true},
				{"name": "leave", "change": change, "without-clients": true},
				{"name": "delete", "cluster-change": "delete"},
			}, nil
		}
		if len(context.NewHosts) > 0 {
			change := quorate.RingChange{Kind: "join", StallMS: quorate.Limit(5)}
			selected := map[string]any{"keys": context.NewHosts}
			return []quorate.Stage{
				{"name": "join", "select": selected, "change": change, "if-stopped": "shrink"},
				{"name": "cleanup", "needs-stable-ring": true},
			}, nil
		}
		return quorate.Stages(contract.Stage{Name: "work", Claims: true})
	},
}

// check ends the run with the error: the SDK reports a panic's *Failure with its code.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func run(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	switch node.Context.Stage {
	case "cql":
		return lockRole(node, args)
	case "jmx-change":
		count := quorate.JMXOperation{Operation: "count-repairs"}
		return quorate.Done(fmt.Sprint(must(quorate.InvokeJMX[int64](node, count, quorate.JMXOptions{}))))
	case "jmx":
		return readBeans(node)
	case "jmx-write":
		return setAttributes(node)
	case "settings-save":
		return saveSettings(node)
	case "machines":
		return swapMachine(node)
	case "backups":
		return reportBackups(node)
	case "service":
		return restart(node)
	case "settings":
		return editSettings(node)
	case "results":
		return report(node)
	case "secrets":
		return sendSecret(node, args)
	case "repairs":
		return addRemaining(node)
	}
	if peers := node.Context.NewHosts; len(peers) > 0 {
		text := string(must(quorate.ReadPeer(node, peers[0], "/conf", 1<<32)))
		call := quorate.PeerScript(node, peers[0], "df", text, quorate.NodetoolCall)
		finished := must(call.With(quorate.Options{TimeoutMS: quorate.Limit(5)}).Check())
		return quorate.Done(must(finished.Stdout.Text()))
	}
	jar := args.Upload("jar")
	if jar == nil {
		return lockRanges(node, args)
	}
	files := quorate.FilesOf(node)
	if must(files.Stat("/conf")) == nil {
		return quorate.Skipped("no file")
	}
	old := must(files.Read("/conf", 1<<32))
	options := quorate.WriteOptions{Replaces: old.Facts.SHA256, Backup: "/old"}
	written := must(files.WriteAtomic("/conf", append(old.Bytes, 0xff), options))
	must(files.Put(jar.SHA256, jar.Rest+"/"+jar.Name, quorate.WriteOptions{Mode: "644", Render: true}))
	must(files.Copy("/conf", "/copy", quorate.WriteOptions{DryRun: true}))
	check(files.Remove("/old", old.Facts.SHA256))
	return quorate.Done(fmt.Sprintf("%s %d %s %d", old.Bytes, written.Size, written.Mode, written.ModifiedMS))
}

func lockRole(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	result := must(quorate.QueryCQL(node, "SELECT * FROM "+quorate.QuoteName(`A"b`), quorate.CQLOptions{}))
	row := result.Rows[0]
	role, factors := quorate.QuoteString(row[0].(string)), row[1].(map[string]any)
	login := &quorate.CQLLogin{User: "admin", Password: args.Text("password")}
	options := quorate.CQLOptions{Node: "n2", Consistency: "ALL", Login: login, Loopback: true, TimeoutMS: quorate.Limit(5)}
	must(quorate.ExecuteCQL(node, "ALTER ROLE "+role+" WITH PASSWORD = "+quorate.RandomPassword, options))
	return quorate.Done(fmt.Sprintf("%s %s %s %s", result.Columns[0], factors["eu-west"], row[2], result.Warnings[0]))
}

func readBeans(node *quorate.Node) (quorate.Outcome, error) {
	beans := must(quorate.BeanNames(node, "d:*", quorate.JMXOptions{}))
	attributes := []quorate.BeanAttribute{{Bean: beans[0], Attribute: "Value"}, {Bean: beans[1], Attribute: "Value"}}
	values, err := quorate.ReadAttributes(node, attributes, quorate.JMXOptions{Node: "n2", TimeoutMS: quorate.Limit(5)})
	if err != nil {
		return quorate.Outcome{}, err
	}
	failed, found := values[0].Err.(*quorate.Failure), *must(quorate.DecodeAttribute[map[string]int64](values[1]))
	key := quorate.BeanProperty(beans[0], "k")
	return quorate.Done(fmt.Sprintf("%s %s %s %d", key, failed.Code, failed.Message, found["eu-west"]))
}

func setAttributes(node *quorate.Node) (quorate.Outcome, error) {
	var changes []string
	for _, value := range []any{"zä", true, int64(-1 << 63), -0.5} {
		change := must(quorate.SetAttribute(node, "org.apache.cassandra.db:k=a", "Value", value))
		changes = append(changes, fmt.Sprintf("%v>%v", change.Before, change.After))
	}
	return quorate.Done(strings.Join(changes, " "))
}

func saveSettings(node *quorate.Node) (quorate.Outcome, error) {
	settings := []quorate.RunningSetting{{Key: "concurrent_reads", Value: "64"}, {Key: "concurrent_writes", Value: "8"}}
	if must(quorate.SaveSettings(node, settings...)) {
		return quorate.Done("saved")
	}
	return quorate.Skipped("unchanged")
}

func swapMachine(node *quorate.Node) (quorate.Outcome, error) {
	machines := quorate.MachinesOf(node)
	created, old := must(machines.Create()), must(machines.Find("n2"))
	if old == nil {
		return quorate.Skipped("no machine")
	}
	check(machines.Stop("n2"))
	check(machines.Delete("n2"))
	return quorate.Done(fmt.Sprintf("%s %s %s", created.Name, created.Address, old.ID))
}

func reportBackups(node *quorate.Node) (quorate.Outcome, error) {
	backups := quorate.BackupsOf(node)
	context := must(backups.Context())
	groups := must(backups.GroupRings([]quorate.RingRecord{context.Ring}))
	check(backups.ReportMade(must(backups.JobState("j1")) == "closed" && context.HasApprovals))
	check(backups.ReportChanged([]int64{1767225600000}, "removed", nil))
	return quorate.Done(fmt.Sprint(groups[0]))
}

func addRemaining(node *quorate.Node) (quorate.Outcome, error) {
	repairs := quorate.RepairsOf(node)
	ring := must(repairs.Ring(true))
	left := must(repairs.Remaining(quorate.RepairQuery{Keyspace: "shop", DataCenter: "dc1", SinceMS: 5}))
	spans := []quorate.TokenSpan{{Start: left.Ranges[0].Start, End: left.Ranges[0].End}}
	log := []string{"log"}
	check(repairs.Add(quorate.RepairedRanges{Keyspace: "shop", ExcludedTables: log, BeganMS: 7, Ranges: spans}))
	return quorate.Done(fmt.Sprintf("%s %d", ring.ID, len(left.Stranded)))
}

func lockRanges(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	replicas := quorate.ReplicasOf(node)
	for _, keyspace := range must(replicas.Keyspaces()) {
		for _, one := range must(replicas.Ranges(keyspace.Name)) {
			claim := quorate.Claim{Nodes: one.Replicas, Gates: []string{"no-repair"}, PatienceMS: 5}
			claimed := must(replicas.Claim(claim))
			if len(claimed.Down) > 0 {
				return quorate.Outcome{}, &quorate.Failure{Code: "down", Message: claimed.Down[0]}
			}
			for _, unmet := range claimed.Unmet {
				node.Log("info", fmt.Sprintf("%s %s %s %d", one.Start, one.End, unmet.Node, *unmet.Value))
			}
			check(replicas.Release(*must(quorate.Tuned(node, args)).DurationMS("rest")))
		}
	}
	return quorate.Done("boot " + must(node.Refresh()).Live.Boot)
}

func restart(node *quorate.Node) (quorate.Outcome, error) {
	check(quorate.CheckMayStart(node))
	check(quorate.StopCassandraWithoutDrain(node))
	check(quorate.StartCassandra(node))
	return quorate.Done("restarted")
}

func editSettings(node *quorate.Node) (quorate.Outcome, error) {
	paths := must(quorate.FindPaths(node))
	parts := []string{paths.ConfDir, paths.YAML, paths.Home, paths.Log, paths.Commitlog, paths.Hints, paths.SavedCaches}
	parts = append(parts, paths.Data...)
	keys := []string{"concurrent_reads", "data_file_directories", "num_tokens", "client_encryption_options"}
	for _, value := range must(quorate.ReadSettings(node, keys...)) {
		parts = append(parts, value.String())
	}
	edits := []quorate.SettingEdit{{Key: "concurrent_reads", Value: "64"}, {Key: "concurrent_writes", Remove: true}}
	if must(quorate.EditSettings(node, edits...)) {
		must(restart(node))
		return quorate.Done(strings.Join(parts, "|"))
	}
	return quorate.Skipped(strings.Join(parts, "|"))
}

func report(node *quorate.Node) (quorate.Outcome, error) {
	decode := func(result quorate.NodeValue) (value map[string]string) {
		if result.JSON != "" {
			check(result.Decode(&value))
		}
		return value
	}
	results := quorate.ResultsOf(node)
	check(results.Print(strings.Join(results.Targets(), " ")))
	var rows [][]string
	for _, result := range must(results.Values("read")) {
		rows = append(rows, []string{result.Node, result.Status, decode(result)["free-bytes"]})
	}
	check(results.PrintTable([]string{"NODE", "STATUS", "FREE"}, rows))
	check(results.SetValue(decode(must(results.ValueOf("read", "n1")))))
	check(results.AddFinding("low"))
	return quorate.Done(must(results.ValueOf("read", "n0")).Node)
}

func sendSecret(node *quorate.Node, args quorate.Args) (quorate.Outcome, error) {
	handle := args.Text("password")
	options := quorate.Options{SecretEnv: map[string]string{"MY_KEY": handle}, SecretStdin: handle}
	must(node.Shell("login").With(options).Check())
	extra := quorate.Extra{Remedy: contract.RemedyNewJob, Argument: "password"}
	return quorate.Outcome{}, &quorate.Failure{Code: "login", Message: "no", Extra: extra}
}

func init() { quorate.Command(manifest, run) }

func main() {}
