"""The tests that both cloud providers must pass."""

from tests.providers.harness import BOOTED, FINISHED, HOST_KEY, TAG


class ProtocolCases:
    """A mixin for a `ProviderTest` with a `cloud` and `attach_addresses`."""

    def test_every_verb_is_idempotent(self) -> None:
        machine = self.call("create")
        self.assertEqual(self.call("create"), machine)
        self.assertEqual(machine.pop("host-keys"), [HOST_KEY])
        self.assertEqual(machine, {**machine, "name": "a", "tag": TAG, "zone": self.zone, "state": "running"})
        self.assertRegex(machine["address"], r"^192\.0\.2\.\d+$")
        self.assertEqual(self.call("list"), {"machines": [machine]})
        for verb, states in [("stop", ["stopped"])] * 2 + [("delete", [])] * 2 + [("stop", [])]:
            self.assertEqual(self.call(verb, id=machine["id"]), {})
            self.assertEqual(self.listed("state"), states)
        self.assertEqual(self.call("delete", id="i-0123456789abcdef0"), {})

    def test_setting_chooses_among_all_addresses(self) -> None:
        self.settings["gossip-address"] = "10.9.0.0/16"
        self.assert_fails("create", 1, "has no address for gossip-address=10.9.0.0/16, only ")
        (machine,) = self.call("list")["machines"]
        self.assertIsNone(machine["address"])
        public = self.attach_addresses(machine["id"])
        for value, address in [("10.9.0.0/16", "10.9.0.5"), ("10.8.0.0/16,public", public), ("ipv6", "2001:db8::1")]:
            self.settings["gossip-address"] = value
            self.assertEqual(self.call("create")["address"], address)
        del self.settings["gossip-address"]
        (others,) = self.listed("other-addresses")
        self.assertCountEqual(others, ["10.9.0.5", public, "2001:db8::1"])

    def test_name_is_free_after_deletion(self) -> None:
        old = self.call("create")["id"]
        self.call("delete", id=old)
        new = self.call("create")["id"]
        self.call("delete", id=old)
        self.assertEqual(self.listed("id"), [new])

    def test_foreign_machines_are_not_touched(self) -> None:
        foreign, untagged = self.call("create", tag="other")["id"], self.cloud.add_untagged("a")
        sibling = self.call("create", name="ab")["id"]
        own = self.call("create")["id"]
        for verb in ("stop", "delete"):
            for machine_id in (foreign, untagged, sibling):
                self.assert_fails(verb, 1, f"refusing to {verb} {machine_id}", id=machine_id)
        self.assertEqual(self.listed("id"), [own, sibling])
        self.assertEqual(self.listed("id", tag="*"), [])
        self.assertCountEqual(self.cloud.running_ids(), [foreign, untagged, sibling, own])

    def test_list_reads_every_page(self) -> None:
        for name in "abcdef":
            self.call("create", name=name)
        self.assertEqual(self.listed("name"), list("abcdef"))

    def test_create_refuses_stopped_or_misplaced_machine(self) -> None:
        machine = self.call("create")
        self.assert_fails("create", 1, f"is in the zone {self.zone}, not in other", zone="other")
        self.call("stop", id=machine["id"])
        self.assert_fails("create", 1, "is stopped; delete it")

    def test_create_resumes_waiting_for_cloud_init(self) -> None:
        self.settings["timeout-seconds"] = "5"
        self.cloud.consoles = [""]
        self.assert_fails("create", 1, "timed out waiting for cloud-init to finish on the console of a")
        self.cloud.consoles = ["", BOOTED.partition("-----END")[0], BOOTED]
        self.assertEqual([self.call("create")["id"]], self.cloud.running_ids())
        self.assertEqual(self.cloud.consoles, [BOOTED])

    def test_failed_user_data_fails_create(self) -> None:
        self.cloud.consoles = ["cc_scripts_user.py[WARNING]: Failed to run module scripts_user\n" + BOOTED]
        self.assert_fails("create", 1, "the user-data script failed on a")

    def test_keys_are_scanned_only_on_request(self) -> None:
        scanner = self.home / "ssh-keyscan"
        scanner.write_text(f'#!/bin/sh\necho "$2" >"$HOME/scanned"\necho "$2 {HOST_KEY}"\n')
        scanner.chmod(0o755)
        self.cloud.consoles = [FINISHED]
        self.assert_fails("create", 1, "cloud-init printed no host keys")
        self.assertFalse((self.home / "scanned").exists())
        self.settings["host-keys"] = "scan"
        machine = self.call("create")
        self.assertEqual(machine["host-keys"], [HOST_KEY])
        self.assertEqual((self.home / "scanned").read_text().strip(), machine["address"])
        self.cloud.consoles = [""]
        self.settings["wait-for-cloud-init"] = "false"
        self.assertEqual(self.call("create"), machine)

    def test_bad_input_creates_nothing(self) -> None:
        (self.home / "large").write_bytes(bytes(50_000))
        for key, value, message in [
            ("imgae", "x", "unknown setting `imgae`; the settings are "),
            ("image", "", "missing setting: image;"),
            ("gossip-address", "eth1", "expected private, public, ipv6 or networks"),
            ("host-keys", "any", "expected console or scan"),
            ("wait-for-cloud-init", "false", "needs host-keys=scan"),
            ("timeout-seconds", "5m", "expected a positive integer"),
            ("timeout-seconds.dc2", "5", "applies to the whole cluster"),
            ("user-data", "init.sh", "expected the absolute path"),
            ("user-data", f"{self.home}/absent", "absent: No such file"),
            ("user-data", f"{self.home}/large", "has 50000 bytes; the limit is"),
        ]:
            self.assert_fails("create", 1, message, settings={**self.settings, key: value})
        self.assert_fails("create", 1, "protocol 1", protocol=2)
        self.assert_fails("create", 1, "`tag` must be a non-empty string", tag="")
        self.assert_fails("start", 1, "create, stop, delete or list")
        self.assertEqual(self.cloud.running_ids(), [])
