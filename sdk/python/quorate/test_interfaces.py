"""Tests of files, peers, replica locks, tunables and uploads."""

import unittest
from dataclasses import replace
from unittest import mock

from quorate import (
    Args,
    Claimed,
    Content,
    Failure,
    FileFacts,
    Keyspace,
    LiveFacts,
    Range,
    Unmet,
    Upload,
    argument,
    last_line,
    manifest,
)
from quorate.testing import FACTS, Scripted, exited

FILE = FileFacts("/a", "1f", 3, "640", 1500, False)


class PeerCalls(unittest.TestCase):
    def test_read_returns_bytes_and_checks_limit(self) -> None:
        node = Scripted(("peer-read n2 /a", b"\xff")).node()
        self.assertEqual(node.read_peer("n2", "/a", 9), b"\xff")
        with self.assertRaisesRegex(ValueError, "max_bytes"):
            node.read_peer("n2", "/a", -1)

    def test_script_sends_options_and_names_peer(self) -> None:
        host = Scripted(("peer-script n2 [bash] a", Failure("unreachable", "no route")))
        with self.assertRaisesRegex(Failure, "^script on n2: no route$") as raised:
            host.node().peer_script("n2", "df", "a", interpreter="bash", timeout_ms=5).check()
        self.assertEqual(raised.exception.code, "unreachable")
        self.assertEqual(host.options, [{"interpreter": "bash", "timeout-ms": 5}])

    def test_new_hosts_are_absent_unless_given(self) -> None:
        self.assertNotIn("new-hosts", argument("a", "file", "Any"))
        self.assertTrue(argument("a", "file", "Any", new_hosts=True)["new-hosts"])
        self.assertEqual(Scripted().node().new_hosts, [])


class FileCalls(unittest.TestCase):
    def test_stat_returns_none_for_missing_file(self) -> None:
        files = Scripted(("stat /a", FILE), ("stat /b", None)).node().files
        self.assertEqual((files.stat("/a"), files.stat("/b")), (FILE, None))

    def test_text_keeps_bom_and_rejects_invalid_utf8(self) -> None:
        script = [("read /a", Content(data, FILE)) for data in ["\ufeffä".encode(), b"\xff"]]
        files = Scripted(*script).node().files
        self.assertEqual(files.read("/a", 9).text, "\ufeffä")
        binary = files.read("/a", 9)
        self.assertEqual(binary, Content(b"\xff", FILE))
        with self.assertRaisesRegex(Failure, "^/a is not valid UTF-8$"):
            _ = binary.text

    def test_writes_send_only_given_options(self) -> None:
        host = Scripted(("write /a", FILE), ("put /a", FILE), ("copy /b /a", FILE), ("remove /a", None))
        files = host.node().files
        self.assertEqual(files.write_atomic("/a", "ä", replaces="0e", backup="/a.old"), FILE)
        files.put("2d", "/a", mode="644", render=True)
        files.copy("/b", "/a", dry_run=True)
        files.remove("/a", "1f")
        expected = [
            ("ä".encode(), {"replaces": "0e", "backup": "/a.old"}),
            (b"", {"mode": "644", "render": True}),
            (b"", {"dry-run": True}),
        ]
        self.assertEqual(host.written, expected)
        host.assert_finished()

    def test_invalid_input_does_not_reach_host(self) -> None:
        files = Scripted().node().files
        with self.assertRaisesRegex(Failure, "not a valid UTF-8 string"):
            files.stat("/\ud83c")
        with self.assertRaisesRegex(Failure, "octal digits"):
            files.write_atomic("/a", b"", mode=0o644)
        with self.assertRaisesRegex(ValueError, "^max_bytes must be"):
            files.read("/a", -1)

    def test_failure_keeps_its_code(self) -> None:
        files = Scripted(("write /a", Failure("changed", "/a has changed"))).node().files
        with self.assertRaises(Failure) as raised:
            files.write_atomic("/a", b"")
        self.assertEqual(raised.exception.code, "changed")


class ReplicaCalls(unittest.TestCase):
    def test_range_is_locked_and_released(self) -> None:
        token_range = Range("-9223372036854775808", "5", ["n1", "n2"])
        claimed = Claimed(unmet=[Unmet("n2", "no-repair", "a repair is running", 1)])
        host = Scripted(
            ("keyspaces", [Keyspace("shop", 2)]),
            ("ranges shop", [token_range]),
            ("claim n1 n2", claimed),
            ("release 1", None),
        )
        replicas = host.node().replicas
        self.assertEqual(replicas.keyspaces(), [Keyspace("shop", 2)])
        self.assertEqual(replicas.ranges("shop"), [token_range])
        self.assertEqual(replicas.claim(["n1", "n2"], gates=["no-repair"], patience_ms=5), claimed)
        replicas.release(0.5)
        self.assertEqual(host.claims, [{"nodes": ["n1", "n2"], "gates": ["no-repair"], "patience-ms": 5}])
        host.assert_finished()

    def test_claim_rejects_string_for_list(self) -> None:
        with self.assertRaisesRegex(TypeError, "must be lists"):
            Scripted().node().replicas.claim("n1")


class Arguments(unittest.TestCase):
    def setUp(self) -> None:
        # The project's own plugin declares other arguments.
        without_manifest = mock.patch.object(manifest, "exported", None)
        without_manifest.start()
        self.addCleanup(without_manifest.stop)

    def test_tuned_overrides_only_changed_arguments(self) -> None:
        args = Args(rest_time=1, table="t")
        tuned = Scripted(("tunables", {"rest_time": 2})).node().tuned(args)
        self.assertEqual((tuned.integer("rest-time"), tuned.text("table")), (2, "t"))
        self.assertEqual(args.integer("rest-time"), 1)

    def test_manifest_declares_tunable_and_upload(self) -> None:
        self.assertIs(argument("a", "integer", "h", tunable=True)["tunable"], True)
        self.assertNotIn("tunable", argument("a", "upload", "h"))

    def test_uploads_are_read_from_json_or_objects(self) -> None:
        upload = Upload("a.jar", "1f", 7)
        args = Args(one={"name": "a.jar", "sha256": "1f", "size": 7, "rest": None}, all=[upload], text="x")
        self.assertEqual((args.upload("one"), args.uploads("all")), (upload, [upload]))
        self.assertEqual((args.upload("absent"), args.uploads("absent")), (None, []))
        with self.assertRaisesRegex(Failure, "^argument text is not an upload$"):
            args.upload("text")


class NodeCalls(unittest.TestCase):
    def test_refresh_returns_live_facts(self) -> None:
        facts = replace(FACTS, live=LiveFacts(serving=False, boot="b1"))
        self.assertEqual(Scripted(("refresh n1", facts)).node().refresh(), facts)

    def test_title_replaces_command_line_in_errors(self) -> None:
        node = Scripted(("shell a b", exited(1))).node()
        with self.assertRaisesRegex(Failure, "^cleanup: exit status 1$"):
            node.shell("a", "b").titled("cleanup").check()

    def test_scripted_node_has_stage(self) -> None:
        self.assertEqual(Scripted().node().context["stage"], "main")
        self.assertEqual(Scripted().node_in("repair").context["stage"], "repair")

    def test_last_line_skips_stack_frames(self) -> None:
        trace = "java.io.IOError: full\n\tat a.B.c(B.java:1)\n\t... 3 more\n"
        self.assertEqual(last_line(trace), "java.io.IOError: full")
        self.assertEqual(last_line("\tat a.B.c()"), "at a.B.c()")

    def test_last_line_skips_systemd_pointer(self) -> None:
        pointer = "See system logs for details."
        self.assertEqual(last_line(f"Access denied\n{pointer}\n"), "Access denied")
        self.assertEqual(last_line(pointer), pointer)
