"""The shared part of the cloud providers: the protocol, settings, and waiting for cloud-init.

docs/how-to/write-a-provider.md describes the protocol.
"""

from __future__ import annotations

import base64
import ipaddress
import json
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Protocol

Json = dict[str, Any]

FAILED = 1
OUT_OF_QUOTA = 69
TRY_AGAIN = 75

# The keys of a machine's tags in EC2, and of its metadata in Nova.
TAG_KEY = "quorate-tag"
NAME_KEY = "quorate-name"

COMMON_SETTINGS = ("region", "gossip-address", "user-data", "host-keys", "wait-for-cloud-init", "timeout-seconds")
# `list`, `stop` and `delete` need these, and know no data center or zone.
CLUSTER_WIDE_SETTINGS = ("profile", "cloud", "gossip-address", "timeout-seconds")
REQUEST_KEYS = {"create": ("name", "data-center", "zone"), "stop": ("name", "id"), "delete": ("name", "id"), "list": ()}

HOST_KEY = re.compile(r"(ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp\d+) ([A-Za-z0-9+/]+=*)")
KEY_BLOCK = re.compile(r"BEGIN SSH HOST KEY KEYS(.*?)END SSH HOST KEY KEYS", re.DOTALL)


class ProviderError(Exception):
    """A failure with a message for the operator, and the exit code that classifies it."""

    def __init__(self, message: str, exit_code: int = FAILED) -> None:
        super().__init__(message)
        self.exit_code = exit_code


class AddressChoice:
    """The setting `gossip-address`: kinds of addresses and networks, in the order of preference."""

    def __init__(self, entries: list[str]) -> None:
        self.entries = entries
        try:
            networks = (entry for entry in entries if entry not in ("private", "public", "ipv6"))
            self._networks = {entry: ipaddress.ip_network(entry, strict=False) for entry in networks}
        except ValueError:
            raise ProviderError(
                "invalid setting `gossip-address`: expected private, public, ipv6 or networks such as 10.1.0.0/16, "
                f"got `{','.join(entries)}`"
            ) from None

    def choose(self, kinds: dict[str, str]) -> Json:
        """Returns a machine's `address` and `other-addresses`, given the kind of each of its addresses."""
        matching = (
            address
            for entry in self.entries
            for address, kind in kinds.items()
            if entry == kind or ipaddress.ip_address(address) in self._networks.get(entry, ())
        )
        chosen = next(matching, None)
        return {"address": chosen, "other-addresses": [address for address in kinds if address != chosen]}


class Settings:
    """The settings of one request. `KEY.ZONE` overrides `KEY.DC`, which overrides `KEY`."""

    def __init__(self, request: Json, own_keys: Sequence[str]) -> None:
        self._values: dict[str, str] = request.get("settings", {})
        self._suffixes = [f".{request[scope]}" for scope in ("zone", "data-center") if scope in request] + [""]
        known = sorted([*COMMON_SETTINGS, *own_keys])
        for name in self._values:
            key, dot, _ = name.partition(".")
            if key not in known:
                raise ProviderError(f"unknown setting `{name}`; the settings are {', '.join(known)}")
            if dot and key in CLUSTER_WIDE_SETTINGS:
                raise ProviderError(f"invalid setting `{name}`: `{key}` applies to the whole cluster")
        self.timeout_seconds = self.number("timeout-seconds") or 900
        self.deadline = time.monotonic() + self.timeout_seconds
        self.gossip_address = AddressChoice(self.items("gossip-address") or ["private", "ipv6"])

    def get(self, key: str) -> str:
        """Returns the value, which is empty if the setting is absent."""
        return next((self._values[key + suffix] for suffix in self._suffixes if key + suffix in self._values), "")

    def require(self, *keys: str) -> None:
        if missing := [key for key in keys if not self.get(key)]:
            raise ProviderError(f"missing setting: {', '.join(missing)}; add each with --provider-setting KEY=VALUE")

    def items(self, key: str) -> list[str]:
        return [item.strip() for item in self.get(key).split(",") if item.strip()]

    def number(self, key: str) -> int | None:
        value = self.get(key)
        if value and not re.fullmatch("[1-9][0-9]{0,8}", value):
            raise ProviderError(f"invalid setting `{key}`: expected a positive integer, got `{value}`")
        return int(value) if value else None

    def choice(self, key: str, default: str, other: str) -> str:
        value = self.get(key) or default
        if value not in (default, other):
            raise ProviderError(f"invalid setting `{key}`: expected {default} or {other}, got `{value}`")
        return value

    def regions(self) -> list[str]:
        """Returns the regions of all data centers and zones."""
        scoped = [value for name, value in self._values.items() if name.startswith("region.")]
        return sorted({self._values.get("region", ""), *scoped})

    def user_data(self, max_bytes: int) -> bytes:
        """Reads the file. The size is checked here because a cloud's error may quote the content."""
        if not self.get("user-data"):
            return b""
        path = Path(self.get("user-data"))
        if not path.is_absolute():
            raise ProviderError("invalid setting `user-data`: expected the absolute path of a file")
        try:
            data = path.read_bytes()
        except OSError as error:
            raise ProviderError(f"cannot read the user-data {path}: {error.strerror}") from None
        if len(data) > max_bytes:
            raise ProviderError(f"the user-data {path} has {len(data)} bytes; the limit is {max_bytes}")
        return data


class Poller:
    """Paces a loop that waits for the cloud, and ends it at the request's deadline."""

    def __init__(self, settings: Settings, awaited: str) -> None:
        self._settings, self._awaited, self._pause_seconds = settings, awaited, 1

    def pause(self) -> None:
        if time.monotonic() >= self._settings.deadline:
            limit = self._settings.timeout_seconds
            raise ProviderError(f"timed out waiting for {self._awaited} (timeout-seconds={limit})")
        time.sleep(self._pause_seconds)
        self._pause_seconds = min(2 * self._pause_seconds, 10)


class FirstBoot:
    """Waits for a new machine's cloud-init, and gets its host keys."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._scans = settings.choice("host-keys", "console", "scan") == "scan"
        self._waits = settings.choice("wait-for-cloud-init", "true", "false") == "true"
        if not self._waits and not self._scans:
            raise ProviderError("wait-for-cloud-init=false needs host-keys=scan, because cloud-init prints the keys")

    def complete(
        self, machine: Json, read_console: Callable[[], str], read_machine: Callable[[], Json] | None = None
    ) -> Json:
        """Returns the answer to `create` for a running machine, whose user-data may attach an address."""
        name = machine["name"]
        keys = self._wait_for_cloud_init(name, read_console) if self._waits else []
        machine = read_machine() if read_machine else machine
        if not machine["address"]:
            raise ProviderError(
                f"{name} ({machine['id']}) has no address for "
                f"gossip-address={','.join(self._settings.gossip_address.entries)}, "
                f"only {', '.join(machine.get('other-addresses', []))}; give it one at your cloud, and retry"
            )
        if self._scans:
            poller = Poller(self._settings, f"the SSH server of {name} at {machine['address']}")
            while not (keys := scan_host_keys(machine["address"])):
                poller.pause()
        if not keys:
            raise ProviderError(
                f"cloud-init printed no host keys on the console of {name}; "
                "use an image that prints them, or trust the network with host-keys=scan"
            )
        return {**machine, "host-keys": keys}

    def _wait_for_cloud_init(self, name: str, read_console: Callable[[], str]) -> list[str]:
        poller = Poller(self._settings, f"cloud-init to finish on the console of {name}")
        while True:
            console = read_console()
            if re.search("Failed to run module scripts[-_]user", console):
                raise ProviderError(
                    f"the user-data script failed on {name}; "
                    "read the machine's console output, fix the script, and delete the machine"
                )
            # cloud-init prints the keys after it has installed packages and run all scripts.
            if blocks := KEY_BLOCK.findall(console):
                return parse_host_keys(blocks[-1])
            if re.search(r"Cloud-init v\. \S+ finished at", console):
                return []
            poller.pause()


def scan_host_keys(address: str) -> list[str]:
    try:
        scan = subprocess.run(["ssh-keyscan", "--", address], capture_output=True, text=True, check=False)
    except OSError as error:
        raise ProviderError(f"cannot run ssh-keyscan for host-keys=scan: {error.strerror}") from None
    return parse_host_keys(scan.stdout)


def parse_host_keys(text: str) -> list[str]:
    return [f"{kind} {encoded}" for kind, encoded in HOST_KEY.findall(text) if is_whole_key(kind, encoded)]


def is_whole_key(kind: str, encoded: str) -> bool:
    """Returns False for a key that another message on the console has cut in two."""
    try:
        blob = base64.b64decode(encoded)
    except ValueError:
        return False
    offset = 0
    for _ in range(2 if kind == "ssh-ed25519" else 3):
        offset += 4 + int.from_bytes(blob[offset : offset + 4], "big")
    return offset == len(blob) and blob[4:].startswith(kind.encode())


class Region(Protocol):
    """One region of a cloud. `machines` and `find` may return machines of other owners."""

    def create(self, tag: str, name: str, zone: str) -> Json: ...
    def machines(self, tag: str) -> Iterator[Json]: ...
    def find(self, machine_id: str) -> Json | None: ...
    def stop(self, machine_id: str) -> None: ...
    def delete(self, machine_id: str) -> None: ...


Connect = Callable[[Settings, str], Region]


def answer(verb: str, request: Json, settings: Settings, connect: Connect) -> Json:
    tag = request["tag"]
    if verb == "create":
        return connect(settings, settings.get("region")).create(tag, request["name"], request["zone"])
    regions = (connect(settings, name) for name in settings.regions())
    if verb == "list":
        owned = {one["id"]: one for region in regions for one in region.machines(tag) if one["tag"] == tag}
        return {"machines": sorted(owned.values(), key=lambda one: (one["name"], one["id"]))}
    for region in regions:
        if machine := region.find(request["id"]):
            if (machine["tag"], machine["name"]) != (tag, request["name"]):
                raise ProviderError(
                    f"refusing to {verb} {request['id']}: it lacks {TAG_KEY}={tag} or {NAME_KEY}={request['name']}"
                )
            (region.stop if verb == "stop" else region.delete)(machine["id"])
            break
    return {}


def read_request() -> tuple[str, Json]:
    if len(sys.argv) != 2 or sys.argv[1] not in REQUEST_KEYS:
        raise ProviderError("expected one argument: create, stop, delete or list")
    try:
        request = json.load(sys.stdin)
    except ValueError as error:
        raise ProviderError(f"invalid request: {error}") from None
    if not isinstance(request, dict) or request.get("protocol") != 1:
        raise ProviderError("invalid request: expected an object of protocol 1")
    for key in ("tag", *REQUEST_KEYS[sys.argv[1]]):
        if not request.get(key) or not isinstance(request[key], str):
            raise ProviderError(f"invalid request: `{key}` must be a non-empty string")
    settings = request.get("settings", {})
    if not isinstance(settings, dict) or not all(isinstance(value, str) for value in settings.values()):
        raise ProviderError("invalid request: `settings` must be an object of strings")
    return sys.argv[1], request


def serve(connect: Connect, own_settings: Sequence[str]) -> int:
    """Answers the request on standard input, and returns the exit code."""
    try:
        verb, request = read_request()
        print(json.dumps(answer(verb, request, Settings(request, own_settings), connect)))
    except ProviderError as error:
        print(" ".join(str(error).split()), file=sys.stderr)
        return error.exit_code
    return 0
