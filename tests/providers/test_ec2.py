"""Tests of the provider ec2."""

import base64
import functools
import os
import socket
import subprocess
from typing import Any
from unittest import mock

import boto3
import ec2

from tests.providers.harness import HOST_KEY, TAG, ProviderTest
from tests.providers.moto_cloud import IMAGE, REGION, MotoCloud, error
from tests.providers.protocol_cases import ProtocolCases
from tests.support.paths import QUORATE


class CachingSession(boto3.Session):
    """Keeps its clients, since each new one defines a method for every operation of the API."""

    def __init__(self, profile_name: str | None) -> None:
        super().__init__(profile_name=profile_name)
        self._clients: dict[tuple[str, ...], Any] = {}

    def client(self, service: str, region_name: str, **options: Any) -> Any:
        key = (service, region_name, os.environ["AWS_ENDPOINT_URL"], *options)
        if key not in self._clients:
            self._clients[key] = super().client(service, region_name, **options)
        return self._clients[key]


# A new session would parse the description of the API for each call.
cached_session = functools.cache(CachingSession)


class Ec2Test(ProtocolCases, ProviderTest):
    connect = ec2.Ec2
    zone = "us-east-1a"

    def setUp(self) -> None:
        super().setUp()
        self.cloud = MotoCloud()
        self.addCleanup(self.cloud.close)
        self.enterContext(mock.patch.object(boto3, "Session", cached_session))
        self.enterContext(mock.patch.object(ec2, "PAGE_SIZE", 5))
        subnets = ", ".join(self.cloud.add_subnet(REGION + letter) for letter in "ab")
        self.settings = {"region": REGION, "image": IMAGE, "instance-type": "m5.large", "subnets": subnets}

    def quorate(self, *args: str, exit_code: int = 0) -> str:
        ended = subprocess.run([QUORATE, *args], capture_output=True, text=True, check=False)
        self.assertEqual(ended.returncode, exit_code, ended.stderr)
        return ended.stdout

    def attach_addresses(self, instance_id: str) -> str:
        """Adds a second interface with IPv6, and an Elastic IP address, which it returns."""
        backend = self.cloud.backend
        subnet = backend.create_subnet(backend.create_vpc("10.9.0.0/16").id, "10.9.0.0/24", availability_zone=self.zone)
        interface = backend.create_network_interface(subnet, "10.9.0.5", ipv6_addresses=["2001:db8::1"])
        backend.attach_network_interface(interface.id, instance_id, 1)
        public = backend.allocate_address("vpc")
        backend.associate_address(instance=backend.get_instance(instance_id), allocation_id=public.allocation_id)
        return public.public_ip

    def test_kill_and_stale_reads_leave_one_instance(self) -> None:
        self.kill_after_launch(self.cloud)
        (launched,) = self.listed("id")
        self.cloud.stale_reads = 3
        self.assertEqual(self.call("create")["id"], launched)
        self.assertEqual((self.cloud.running_ids(), self.cloud.stale_reads), ([launched], 0))

    def test_changed_settings_do_not_duplicate_unseen_instance(self) -> None:
        machine = self.call("create")
        self.cloud.stale_reads = 3
        self.settings["instance-type"] = "m5.xlarge"
        self.assertEqual(self.call("create"), machine)

    def test_tokens_of_forgotten_instances_are_skipped(self) -> None:
        for instance_type in ("m5.large", "m5.large", "m5.xlarge"):
            self.cloud.backend.reservations.clear()
            self.settings["instance-type"] = instance_type
            self.assertEqual([self.call("create")["id"]], self.cloud.running_ids())

    def test_instance_terminated_at_launch_is_reported_then_replaced(self) -> None:
        def terminate() -> None:
            (instance,) = self.cloud.running()
            instance.terminate()
            instance.state_reason.code = instance.state_reason.message = "Client.VolumeLimitExceeded"

        with mock.patch.object(self.cloud, "after_launch", terminate):
            self.assert_fails("create", 69, "terminated during its launch: Client.VolumeLimitExceeded")
        self.assertEqual([self.call("create")["id"]], self.cloud.running_ids())

    def test_errors_are_classified(self) -> None:
        for code, status, exit_code in [
            ("VcpuLimitExceeded", 400, 69),
            ("InsufficientInstanceCapacity", 500, 69),
            ("InsufficientFreeAddressesInSubnet", 400, 69),
            ("RequestLimitExceeded", 503, 75),
            ("InternalError", 500, 75),
            ("UnauthorizedOperation", 403, 1),
        ]:
            self.cloud.launch_error = error(code, status)
            self.assert_fails("create", exit_code, f"RunInstances failed: {code}")

    def test_region_and_profile_are_checked(self) -> None:
        self.assert_fails("list", 1, "missing setting: region", settings={})
        self.assert_fails("list", 1, "(absent) could not be found", settings={**self.settings, "profile": "absent"})

    def test_zone_selects_subnet(self) -> None:
        self.assertEqual(self.call("create", zone="us-east-1b")["zone"], "us-east-1b")
        self.assert_fails("create", 1, "exactly one subnet in the zone rack1; it has subnet-", name="b", zone="rack1")

    def test_data_center_has_its_own_region(self) -> None:
        self.settings |= {"region.dc2": "us-west-2", "subnets.dc2": self.cloud.add_subnet("us-west-2a")}
        self.call("create")
        remote = self.call("create", name="b", zone="us-west-2a", **{"data-center": "dc2"})
        self.assertEqual(self.listed("zone"), ["us-east-1a", "us-west-2a"])
        self.call("delete", name="b", id=remote["id"])
        self.assertEqual(self.listed("name"), ["a"])

    def test_settings_reach_the_launch(self) -> None:
        client = cached_session(profile_name=None).client("ec2", REGION, endpoint_url=self.cloud.url)
        data = {"ImageId": self.settings.pop("image"), "InstanceType": self.settings.pop("instance-type")}
        template = client.create_launch_template(LaunchTemplateName="node", LaunchTemplateData=data)["LaunchTemplate"]
        group = client.create_security_group(GroupName="nodes", Description="Any")["GroupId"]
        (self.home / "init.gz").write_bytes(b"\x1f\x8b\xff")
        self.settings |= {"launch-template": template["LaunchTemplateId"] + ":1", "security-groups": group}
        self.settings |= {"key-name": "ops", "user-data": f"{self.home}/init.gz"}
        self.call("create")
        ((sent, _),) = self.cloud.launches.values()
        self.assertEqual(sent, {**sent, "KeyName": "ops", "SecurityGroupId.1": group, "LaunchTemplate.Version": "1"})
        self.assertEqual(base64.b64decode(sent["UserData"]), b"\x1f\x8b\xff")
        self.assertEqual(self.cloud.running()[0].image_id, IMAGE)

    def test_console_of_xen_instance_is_read(self) -> None:
        self.cloud.is_nitro = False
        self.assertEqual(self.call("create")["host-keys"], [HOST_KEY])

    def test_binary_lists_machines_with_embedded_provider(self) -> None:
        own, foreign = self.call("create"), self.call("create", tag="other")
        flags = ["--provider", "ec2", "--provider-tag", TAG, "--provider-setting", f"region={REGION}"]
        # The cluster is down: its seed refuses connections. The machines are listed all the same.
        seed = self.enterContext(socket.socket())
        seed.bind(("127.0.0.1", 0))
        ssh_config = self.home / "ssh_config"
        ssh_config.write_text(f"Port {seed.getsockname()[1]}\nIdentityFile none\n")
        flags += ["--seed-host", "127.0.0.1", "-F", str(ssh_config), "--via", "nodetool"]
        self.quorate("cluster", "add", "shop", "--no-check", *flags)
        listed = self.quorate("machines", "list", "-c", "shop", exit_code=1)
        for key in ("id", "zone", "address", "state"):
            self.assertIn(own[key], listed)
        self.assertNotIn(foreign["id"], listed)
