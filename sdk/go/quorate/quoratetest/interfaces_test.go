package quoratetest

import (
	"errors"
	"reflect"
	"testing"

	"component/quorate"
)

var file = quorate.FileFacts{Path: "/a", SHA256: "1f", Size: 3, Mode: "640", ModifiedMS: 1500}

func nodeOn(host *Scripted) *quorate.Node {
	return quorate.NewNode(host, Facts("5.0.4"), quorate.Context{})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func assertEqual(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func codeOf(err error) string {
	var failure *quorate.Failure
	if errors.As(err, &failure) {
		return failure.Code
	}
	return ""
}

func TestStatReturnsNilForMissingFile(t *testing.T) {
	files := quorate.FilesOf(nodeOn(Script(t, Reply{Call: "stat /a", Value: file}, Reply{Call: "stat /b"})))
	assertEqual(t, must(files.Stat("/a")), &file)
	assertEqual(t, must(files.Stat("/b")) == nil, true)
}

func TestReadReturnsContentOrFailure(t *testing.T) {
	content := quorate.Content{Bytes: []byte{0xff}, Facts: file}
	absent := &quorate.Failure{Code: "absent"}
	files := quorate.FilesOf(nodeOn(Script(t, Reply{Call: "read /a", Value: content}, Reply{Call: "read /b", Err: absent})))
	assertEqual(t, must(files.Read("/a", 9)), content)
	_, err := files.Read("/b", 9)
	assertEqual(t, codeOf(err), "absent")
}

func TestWritesSendTheirOptions(t *testing.T) {
	host := Script(t, Reply{Call: "write /a", Value: file}, Reply{Call: "put /a"}, Reply{Call: "copy /b /a"}, Reply{Call: "remove /a"})
	files := quorate.FilesOf(nodeOn(host))
	want := []Write{
		{[]byte("ä"), quorate.WriteOptions{Replaces: "0e", Backup: "/a.old"}},
		{nil, quorate.WriteOptions{Mode: "644", Render: true}},
		{nil, quorate.WriteOptions{DryRun: true}},
	}
	assertEqual(t, must(files.WriteAtomic("/a", want[0].Bytes, want[0].Options)), file)
	must(files.Put("2d", "/a", want[1].Options))
	must(files.Copy("/b", "/a", want[2].Options))
	assertEqual(t, files.Remove("/a", "1f"), nil)
	assertEqual(t, host.Written, want)
}

func TestInvalidInputDoesNotReachHost(t *testing.T) {
	node := nodeOn(Script(t))
	_, err := quorate.FilesOf(node).Stat("/caf\xe9")
	assertEqual(t, codeOf(err), "invalid")
	_, err = quorate.FilesOf(node).Copy("/a", "/b", quorate.WriteOptions{Backup: "/caf\xe9"})
	assertEqual(t, codeOf(err), "invalid")
	assertEqual(t, quorate.ReplicasOf(node).Release(-1) != nil, true)
}

func TestRangeIsLockedAndReleased(t *testing.T) {
	keyspaces := []quorate.Keyspace{{Name: "shop", Replicas: 2}}
	ranges := []quorate.Range{{Start: "-9223372036854775808", End: "5", Replicas: []string{"n1", "n2"}}}
	claimed := quorate.Claimed{Unmet: []quorate.Unmet{{Node: "n2", Gate: "no-repair"}}}
	host := Script(t,
		Reply{Call: "keyspaces", Value: keyspaces},
		Reply{Call: "ranges shop", Value: ranges},
		Reply{Call: "claim n1 n2", Value: claimed},
		Reply{Call: "release 7"},
	)
	replicas := quorate.ReplicasOf(nodeOn(host))
	assertEqual(t, must(replicas.Keyspaces()), keyspaces)
	assertEqual(t, must(replicas.Ranges("shop")), ranges)
	claim := quorate.Claim{Nodes: ranges[0].Replicas, Gates: []string{"no-repair"}, PatienceMS: 5}
	assertEqual(t, must(replicas.Claim(claim)), claimed)
	assertEqual(t, replicas.Release(7), nil)
	assertEqual(t, host.Claims, []quorate.Claim{claim})
}

func TestTunedOverridesOnlyChangedArguments(t *testing.T) {
	args := quorate.Args{"rest": 1, "table": "t"}
	node := nodeOn(Script(t, Reply{Call: "tunables", Value: quorate.Args{"rest": 2}}))
	tuned := must(quorate.Tuned(node, args))
	assertEqual(t, []any{tuned.Integer("rest"), tuned.Text("table"), args.Integer("rest")}, []any{int64(2), "t", int64(1)})
}

func TestUploadsAreReadFromJSONOrStructs(t *testing.T) {
	jar := quorate.Upload{Name: "a.jar", SHA256: "1f", Size: 7}
	object := map[string]any{"name": "a.jar", "sha256": "1f", "size": 7, "rest": nil}
	args := quorate.Args{"one": object, "all": []any{object, jar}, "text": "x"}
	assertEqual(t, args.Upload("one"), &jar)
	assertEqual(t, args.Uploads("all"), []quorate.Upload{jar, jar})
	assertEqual(t, args.Upload("absent") == nil, true)
	defer func() {
		assertEqual(t, recover(), &quorate.Failure{Code: "usage", Message: "argument text is not an upload"})
	}()
	args.Upload("text")
}

func TestRefreshReturnsLiveFacts(t *testing.T) {
	facts := Facts("5.0.4")
	facts.Live = &quorate.LiveFacts{Boot: "b1"}
	assertEqual(t, must(nodeOn(Script(t, Reply{Call: "refresh n1", Facts: facts})).Refresh()), facts)
}

func TestErrorHasTitleAndSkipsSystemdPointer(t *testing.T) {
	denied := Exited(1, "Access denied\n\nSee system logs for details.\n")
	_, err := nodeOn(Script(t, Reply{Call: "shell a b", Finished: denied})).Shell("a", "b").Titled("stop").Check()
	assertEqual(t, err.Error(), "stop: exit status 1: Access denied")
}

func TestErrorSkipsStackFrames(t *testing.T) {
	thrown := Exited(2, "java.io.IOError: full\n\tat a.B.c(B.java:1)\n\t... 3 more\n")
	_, err := nodeOn(Script(t, Reply{Call: "shell a", Finished: thrown})).Shell("a").Titled("flush").Check()
	assertEqual(t, err.Error(), "flush: exit status 2: java.io.IOError: full")
}

func TestReadPeerReturnsBytesAndChecksPath(t *testing.T) {
	node := nodeOn(Script(t, Reply{Call: "peer-read n2 /a", Value: []byte{0xff}}))
	assertEqual(t, must(quorate.ReadPeer(node, "n2", "/a", 9)), []byte{0xff})
	_, err := quorate.ReadPeer(node, "n2", "/\xff", 9)
	assertEqual(t, codeOf(err), "invalid")
}

func TestPeerScriptNamesPeerAndRejectsStdin(t *testing.T) {
	host := Script(t, Reply{Call: "peer-script n2 [bash] a", Finished: Exited(3, "no")})
	call := quorate.PeerScript(nodeOn(host), "n2", "df", "a")
	_, err := call.With(quorate.Options{Interpreter: "bash"}).Check()
	assertEqual(t, err.Error(), "script on n2: exit status 3: no")
	_, err = call.With(quorate.Options{Stdin: []byte("x")}).Check()
	assertEqual(t, codeOf(err), "invalid")
}
