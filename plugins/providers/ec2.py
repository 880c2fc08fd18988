#!/usr/bin/env python3
"""The provider for Amazon EC2. It is tested against moto, and untried on a real cloud.

docs/how-to/providers.md lists its settings and permissions.
"""

from __future__ import annotations

import hashlib
import json
import sys
import time
from collections.abc import Iterator
from typing import Any

from quorate_cloud import (
    FAILED,
    NAME_KEY,
    OUT_OF_QUOTA,
    TAG_KEY,
    TRY_AGAIN,
    FirstBoot,
    Json,
    Poller,
    ProviderError,
    Settings,
    serve,
)

try:
    import boto3  # type: ignore[import-not-found]
    from botocore import config, exceptions  # type: ignore[import-not-found]
except ImportError as missing:
    sys.exit(f"the provider ec2 needs the package boto3 for {sys.executable}: {missing}")

SETTINGS = ("profile", "image", "instance-type", "launch-template", "subnets", "security-groups", "key-name")
MAX_USER_DATA_BYTES = 16 * 1024
PAGE_SIZE = 1000
MAX_LAUNCHES_PER_NAME = 100
# The time after which an instance that EC2 does not show is taken to be gone.
CONSISTENCY_SECONDS = 300
TRANSIENT_CODES = ("RequestLimitExceeded", "RequestResourceCountExceeded", "Throttling", "IncorrectInstanceState")


class ApiError(ProviderError):
    """An error that EC2 reported with a code."""

    def __init__(self, message: str, code: str, http_status: int = 0) -> None:
        if code in TRANSIENT_CODES:
            exit_code = TRY_AGAIN
        elif "Insufficient" in code or code.endswith("Exceeded"):
            exit_code = OUT_OF_QUOTA
        else:
            exit_code = TRY_AGAIN if http_status >= 500 else FAILED
        super().__init__(message, exit_code)
        self.code = code


def is_terminated(instance: Json) -> bool:
    return instance["State"]["Name"] in ("shutting-down", "terminated")


def address_kinds(instance: Json) -> dict[str, str]:
    """Returns the kind of each address, the primary ones first."""
    keys = {"PrivateIpAddress": "private", "PublicIpAddress": "public", "PublicIp": "public", "Ipv6Address": "ipv6"}
    interfaces = instance.get("NetworkInterfaces", [])
    holders = [instance]
    for interface in sorted(interfaces, key=lambda one: one.get("Attachment", {}).get("DeviceIndex", 0)):
        for holder in (interface, *interface.get("PrivateIpAddresses", []), *interface.get("Ipv6Addresses", [])):
            holders += [holder, holder.get("Association", {})]
    return {holder[key]: kind for holder in holders for key, kind in keys.items() if holder.get(key)}


def to_machine(instance: Json, settings: Settings) -> Json:
    tags = {tag["Key"]: tag.get("Value", "") for tag in instance.get("Tags", [])}
    return {
        "name": tags.get(NAME_KEY) or instance["InstanceId"],
        "id": instance["InstanceId"],
        "tag": tags.get(TAG_KEY),
        "zone": instance["Placement"]["AvailabilityZone"],
        **settings.gossip_address.choose(address_kinds(instance)),
        "state": "stopped" if instance["State"]["Name"] == "stopped" else "running",
    }


class Ec2:
    """The instances of one region."""

    def __init__(self, settings: Settings, region: str) -> None:
        # A default from the environment could differ between operators, and hide machines.
        if "" in settings.regions():
            raise ProviderError("missing setting: region; add it with --provider-setting region=NAME")
        self._settings = settings
        try:
            session = boto3.Session(profile_name=settings.get("profile") or None)
            options = config.Config(retries={"mode": "standard"}, connect_timeout=10)
            self._client = session.client("ec2", region_name=region, config=options)
        except exceptions.BotoCoreError as error:
            raise ProviderError(f"cannot connect to EC2: {error}") from None

    def create(self, tag: str, name: str, zone: str) -> Json:
        first_boot = FirstBoot(self._settings)
        instance_id = self._find_or_launch(tag, name, zone)

        def read_machine() -> Json:
            return to_machine(self._wait_until_running(instance_id), self._settings)

        machine = read_machine()
        if machine["zone"] != zone:
            raise ProviderError(f"{name} ({instance_id}) is in the zone {machine['zone']}, not in {zone}")
        return first_boot.complete(machine, lambda: self._read_console(instance_id), read_machine)

    def machines(self, tag: str) -> Iterator[Json]:
        return (to_machine(one, self._settings) for one in self._tagged({TAG_KEY: tag}) if not is_terminated(one))

    def find(self, machine_id: str) -> Json | None:
        instance = self._describe(machine_id)
        return to_machine(instance, self._settings) if instance and instance["State"]["Name"] != "terminated" else None

    def stop(self, machine_id: str) -> None:
        instance = self._describe(machine_id)
        if instance and not is_terminated(instance):
            # The node is dead, so its operating system may not react to a shutdown.
            self._call("stop_instances", InstanceIds=[machine_id], Force=True)
        poller = Poller(self._settings, f"{machine_id} to stop")
        while (machine := self.find(machine_id)) and machine["state"] != "stopped":
            poller.pause()

    def delete(self, machine_id: str) -> None:
        self._call("terminate_instances", InstanceIds=[machine_id])
        poller = Poller(self._settings, f"{machine_id} to terminate")
        while self.find(machine_id):
            poller.pause()

    def _find_or_launch(self, tag: str, name: str, zone: str) -> str:
        """Returns the id of the one instance with this name.

        A search can miss a new instance, but a launch with the same client token returns it. A token
        stays bound to a terminated instance, so every caller tries the same series of tokens.
        """
        named = self._named(tag, name)
        live = [str(one["InstanceId"]) for one in named if not is_terminated(one)]
        if len(live) > 1:
            raise ProviderError(f"several instances are named {name}: {', '.join(live)}; terminate all but one")
        if live:
            return live[0]
        parameters = self._launch_parameters(tag, name, zone)
        spent_tokens = {one.get("ClientToken") for one in named}
        for number in range(MAX_LAUNCHES_PER_NAME):
            token = hashlib.sha256(json.dumps([tag, name, number]).encode()).hexdigest()
            if token in spent_tokens:
                continue
            try:
                instance = self._call("run_instances", ClientToken=token, **parameters)["Instances"][0]
            except ApiError as error:
                if error.code == "IdempotentInstanceTerminated":
                    continue
                if error.code != "IdempotentParameterMismatch":
                    raise
                instance = self._wait_for_earlier_launch(tag, name)
            if instance and not is_terminated(instance):
                return str(instance["InstanceId"])
        raise ProviderError(f"{MAX_LAUNCHES_PER_NAME} instances named {name} were terminated; start a new job")

    def _wait_for_earlier_launch(self, tag: str, name: str) -> Json | None:
        """Returns an instance launched with other settings, or None if it was terminated long ago."""
        poller = Poller(self._settings, f"an earlier launch of {name} with other settings")
        end = time.monotonic() + CONSISTENCY_SECONDS
        while time.monotonic() < end:
            poller.pause()
            for instance in self._named(tag, name):
                if not is_terminated(instance):
                    return instance
        return None

    def _launch_parameters(self, tag: str, name: str, zone: str) -> Json:
        settings = self._settings
        template, _, version = settings.get("launch-template").partition(":")
        settings.require(*(() if template else ("image", "instance-type")), "subnets")
        tags = [{"Key": key, "Value": value} for key, value in ((TAG_KEY, tag), (NAME_KEY, name), ("Name", name))]
        parameters = {
            "MinCount": 1,
            "MaxCount": 1,
            "LaunchTemplate": template and {"LaunchTemplateId": template, "Version": version or "$Default"},
            "ImageId": settings.get("image"),
            "InstanceType": settings.get("instance-type"),
            "KeyName": settings.get("key-name"),
            "SecurityGroupIds": settings.items("security-groups"),
            "UserData": settings.user_data(MAX_USER_DATA_BYTES),
            "SubnetId": self._subnet_in(zone),
            # Tags are part of the launch, so that no crash can leave an instance without them.
            "TagSpecifications": [{"ResourceType": kind, "Tags": tags} for kind in ("instance", "volume")],
        }
        return {key: value for key, value in parameters.items() if value}

    def _subnet_in(self, zone: str) -> str:
        ids = self._settings.items("subnets")
        # Without ids, EC2 would describe every subnet of the account.
        subnets = self._call("describe_subnets", SubnetIds=ids)["Subnets"] if ids else []
        matching = [str(one["SubnetId"]) for one in subnets if one["AvailabilityZone"] == zone]
        if len(matching) != 1:
            found = ", ".join(f"{one['SubnetId']} in {one['AvailabilityZone']}" for one in subnets) or "none"
            raise ProviderError(f"the setting `subnets` needs exactly one subnet in the zone {zone}; it has {found}")
        return matching[0]

    def _wait_until_running(self, instance_id: str) -> Json:
        poller = Poller(self._settings, f"{instance_id} to start")
        while not (instance := self._describe(instance_id)) or instance["State"]["Name"] == "pending":
            poller.pause()
        if is_terminated(instance):
            reason = instance.get("StateReason", {})
            message = f"{instance_id} was terminated during its launch: {reason.get('Message', 'no reason given')}"
            raise ApiError(message, reason.get("Code", ""))
        if instance["State"]["Name"] != "running":
            raise ProviderError(f"{instance_id} is {instance['State']['Name']}; delete it to get a new machine")
        return instance

    def _read_console(self, instance_id: str) -> str:
        self._wait_until_running(instance_id)
        try:
            console = self._call("get_console_output", InstanceId=instance_id, Latest=True)
        except ApiError as error:
            if error.code == "InvalidInstanceID.NotFound":
                return ""
            if error.code != "UnsupportedOperation":
                raise
            # Only Nitro instances have `Latest`. The others show the same output minutes later.
            console = self._call("get_console_output", InstanceId=instance_id)
        return str(console.get("Output", ""))

    def _named(self, tag: str, name: str) -> list[Json]:
        return list(self._tagged({TAG_KEY: tag, NAME_KEY: name}))

    def _tagged(self, tags: dict[str, str]) -> Iterator[Json]:
        filters = [{"Name": f"tag:{key}", "Values": [value]} for key, value in tags.items()]
        parameters = {"Filters": filters, "MaxResults": PAGE_SIZE}
        while True:
            page = self._call("describe_instances", **parameters)
            for instance in (one for reservation in page["Reservations"] for one in reservation["Instances"]):
                # Filters treat `*` and `?` as wildcards.
                if all({"Key": key, "Value": value} in instance.get("Tags", []) for key, value in tags.items()):
                    yield instance
            if not page.get("NextToken"):
                return
            parameters["NextToken"] = page["NextToken"]

    def _describe(self, instance_id: str) -> Json | None:
        try:
            reservations = self._call("describe_instances", InstanceIds=[instance_id])["Reservations"]
        except ApiError as error:
            if error.code == "InvalidInstanceID.NotFound":
                return None
            raise
        return next((one for reservation in reservations for one in reservation["Instances"]), None)

    def _call(self, operation: str, **parameters: Any) -> Any:
        try:
            return getattr(self._client, operation)(**parameters)
        except exceptions.ClientError as error:
            details, status = error.response["Error"], error.response["ResponseMetadata"]["HTTPStatusCode"]
            code = details.get("Code", "")
            raise ApiError(f"{error.operation_name} failed: {code}: {details.get('Message')}", code, status) from None
        except (exceptions.ConnectionError, exceptions.HTTPClientError) as error:
            raise ProviderError(f"cannot reach EC2: {error}", TRY_AGAIN) from None
        except exceptions.BotoCoreError as error:
            raise ProviderError(f"cannot call EC2: {error}") from None


if __name__ == "__main__":
    sys.exit(serve(Ec2, SETTINGS))
