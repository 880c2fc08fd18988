"""Tests of the provider nova."""

import nova

from tests.providers.harness import TAG, ProviderTest
from tests.providers.nova_cloud import PASSWORD, TASK, NovaCloud, error
from tests.providers.protocol_cases import ProtocolCases


class NovaTest(ProtocolCases, ProviderTest):
    connect = nova.Nova
    zone = "az1"

    def setUp(self) -> None:
        super().setUp()
        self.cloud = NovaCloud(self.home)
        self.addCleanup(self.cloud.close)
        self.settings = {"cloud": "test", "image": "image-1", "flavor": "large", "network": "net-1"}

    def attach_addresses(self, server_id: str) -> str:
        """Adds a second interface, and returns the floating address."""
        second = {"addr": "10.9.0.5", "version": 4, "OS-EXT-IPS:type": "fixed"}
        self.cloud.servers[server_id]["addresses"]["storage"] = [second]
        return "203.0.113.1"

    def test_server_joins_every_network(self) -> None:
        self.settings["network"] = "net-1,net-2"
        self.call("create")
        self.assertEqual(self.cloud.launches[0]["networks"], [{"uuid": "net-1"}, {"uuid": "net-2"}])

    def test_kill_leaves_one_server(self) -> None:
        self.kill_after_launch(self.cloud)
        self.assertEqual(self.listed("address"), [None])
        self.assertEqual([self.call("create")["id"]], list(self.cloud.servers))
        self.assertEqual(len(self.cloud.launches), 1)

    def test_stale_list_keeps_only_oldest_server(self) -> None:
        oldest = self.call("create")
        self.cloud.stale_reads = 1
        self.assertEqual(self.call("create"), oldest)
        self.assertEqual((len(self.cloud.launches), list(self.cloud.servers)), (2, [oldest["id"]]))

    def test_failed_build_is_reported_then_replaced(self) -> None:
        for self.cloud.build_fault, exit_code in [("No valid host was found.", 69), ("Image is corrupt", 1)]:
            self.assert_fails("create", exit_code, self.cloud.build_fault)
        self.cloud.build_fault = ""
        self.assertEqual([self.call("create")["id"]], list(self.cloud.servers))

    def test_server_that_failed_after_running_is_kept(self) -> None:
        server_id = self.call("create")["id"]
        self.cloud.servers[server_id]["status"] = "ERROR"
        self.assert_fails("create", 1, f"{server_id} has the status ERROR")
        self.assertEqual(self.listed("id"), [server_id])

    def test_name_is_reused_only_after_deletion_ends(self) -> None:
        old = self.call("create")["id"]
        self.cloud.servers[old][TASK] = "deleting"
        self.assertEqual([self.call("create")["id"]], self.listed("id"))
        self.assertNotIn(old, self.cloud.servers)

    def test_errors_are_classified(self) -> None:
        for status, message, exit_code in [
            (403, "Quota exceeded for cores", 69),
            (403, "Policy does not allow this", 1),
            (400, "The requested availability zone is not available", 1),
            (429, "Slow down", 75),
            (503, "Unavailable", 75),
        ]:
            self.cloud.launch_error = error(status, message)
            self.assert_fails("create", exit_code, f"POST /servers failed with status {status}: {message}")

    def test_refused_login_shows_no_password(self) -> None:
        self.cloud.password = "another"
        self.assertNotIn(PASSWORD, self.assert_fails("list", 1, "cannot log in to OpenStack: wrong password"))

    def test_unknown_cloud_region_and_flavor_are_named(self) -> None:
        for key in ("cloud", "region", "flavor"):
            self.assert_fails("create", 1, "absent", settings={**self.settings, key: "absent"})

    def test_settings_reach_the_launch(self) -> None:
        (self.home / "init").write_text("abc")
        self.settings |= {"network.dc1": "net-2", "network.az1": "net-3", "key-name.dc1": "ops", "image.dc2": "x"}
        self.settings |= {"security-groups": "ssh, cql", "user-data": f"{self.home}/init", "region": "one"}
        self.call("create")
        expected = {
            "name": "a",
            "metadata": {"quorate-tag": TAG, "quorate-name": "a"},
            "availability_zone": "az1",
            "flavorRef": "2",
            "imageRef": "image-1",
            "networks": [{"uuid": "net-3"}],
            "key_name": "ops",
            "security_groups": [{"name": "ssh"}, {"name": "cql"}],
            "user_data": "YWJj",
        }
        self.assertEqual(self.cloud.launches, [expected])

    def test_boot_volume_is_deleted_with_server(self) -> None:
        self.settings["volume-gib"] = "200"
        self.call("create")
        (volume,) = self.cloud.launches[0]["block_device_mapping_v2"]
        self.assertEqual(volume, {**volume, "uuid": "image-1", "volume_size": 200, "delete_on_termination": True})
        self.assertNotIn("imageRef", self.cloud.launches[0])
