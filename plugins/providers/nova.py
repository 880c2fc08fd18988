#!/usr/bin/env python3
"""The provider for OpenStack Nova. It is tested against a stand-in, and untried on a real cloud.

openstacksdk logs in and finds the endpoint. The requests are those of the Compute API 2.1.
docs/how-to/providers.md lists the settings and permissions.
"""

from __future__ import annotations

import base64
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import quote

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
    import openstack  # type: ignore[import-not-found]
    from keystoneauth1 import exceptions  # type: ignore[import-not-found]
except ImportError as missing:
    sys.exit(f"the provider nova needs the package openstacksdk for {sys.executable}: {missing}")

SETTINGS = ("cloud", "image", "flavor", "network", "security-groups", "key-name", "volume-gib")
# Nova takes 65,535 characters of Base64.
MAX_USER_DATA_BYTES = 65535 // 4 * 3
DELETED = ("DELETED", "SOFT_DELETED")
POWERED_OFF = ("SHUTOFF", "SHELVED", "SHELVED_OFFLOADED")
# Nova has no error codes, and its status 403 also means a missing permission.
QUOTA_MESSAGE = re.compile("quota|No valid host|LimitExceeded|Maximum number of .* exceeded", re.IGNORECASE)


class ApiError(ProviderError):
    """An HTTP error from Nova."""

    def __init__(self, message: str, status: int) -> None:
        if status in (403, 413) and QUOTA_MESSAGE.search(message):
            exit_code = OUT_OF_QUOTA
        else:
            exit_code = TRY_AGAIN if status in (409, 429, 500, 502, 503, 504) else FAILED
        super().__init__(message, exit_code)
        self.status = status


@contextmanager
def sdk_errors() -> Iterator[None]:
    """Converts failures of the configuration, the login and the connection."""
    try:
        yield
    except (exceptions.ConnectionError, exceptions.DiscoveryFailure, exceptions.HttpServerError) as error:
        raise ProviderError(f"cannot reach OpenStack: {error}", TRY_AGAIN) from None
    except (exceptions.ClientException, openstack.exceptions.SDKException) as error:
        raise ProviderError(f"cannot log in to OpenStack: {error}") from None


def address_kind(address: Json) -> str:
    if address["OS-EXT-IPS:type"] != "fixed":
        return "public"
    return "private" if address["version"] == 4 else "ipv6"


def to_machine(server: Json, settings: Settings) -> Json:
    kinds = {one["addr"]: address_kind(one) for network in server["addresses"].values() for one in network}
    return {
        "name": server["metadata"].get(NAME_KEY) or server["id"],
        "id": server["id"],
        "tag": server["metadata"].get(TAG_KEY),
        "zone": server["OS-EXT-AZ:availability_zone"],
        **settings.gossip_address.choose(kinds),
        "state": "stopped" if server["status"] in POWERED_OFF else "running",
    }


def is_being_deleted(server: Json) -> bool:
    return server["status"] in DELETED or server["OS-EXT-STS:task_state"] in ("deleting", "soft-deleting")


def server_path(server_id: str) -> str:
    return f"/servers/{quote(server_id, safe='')}"


class Nova:
    """The servers of one region."""

    def __init__(self, settings: Settings, region: str) -> None:
        self._settings = settings
        options = {"cloud": settings.get("cloud"), "region_name": region, "api_timeout": 60}
        with sdk_errors():
            self._connection = openstack.connect(**{key: value for key, value in options.items() if value})
            self._compute = self._connection.compute

    def create(self, tag: str, name: str, zone: str) -> Json:
        """Returns the oldest server with this name, and deletes younger ones.

        Nova has no client tokens or unique names, so the request of a killed call can still add a
        server after the search. It has arrived by the end of the boot, and all callers keep the same.
        """
        first_boot = FirstBoot(self._settings)
        ids = self._usable_ids(tag, name) or [self._launch(tag, name, zone)]
        while True:
            machine = self._wait_for_boot(ids[0], zone, first_boot)
            ids = self._usable_ids(tag, name)
            if not ids:
                raise ProviderError(f"Nova does not list {name} ({machine['id']})", TRY_AGAIN)
            if ids[0] == machine["id"]:
                for duplicate in ids[1:]:
                    self.delete(duplicate)
                return machine

    def machines(self, tag: str) -> Iterator[Json]:
        # Nova cannot filter by metadata.
        return (to_machine(one, self._settings) for one in self._list("servers") if one["status"] not in DELETED)

    def find(self, machine_id: str) -> Json | None:
        server = self._show(machine_id)
        return to_machine(server, self._settings) if server else None

    def stop(self, machine_id: str) -> None:
        server = self._show(machine_id)
        if server and server["status"] not in POWERED_OFF and server["OS-EXT-STS:task_state"] != "powering-off":
            self._call("POST", f"{server_path(machine_id)}/action", json={"os-stop": None})
        poller = Poller(self._settings, f"{machine_id} to stop")
        while (machine := self.find(machine_id)) and machine["state"] != "stopped":
            poller.pause()

    def delete(self, machine_id: str) -> None:
        try:
            self._call("DELETE", server_path(machine_id))
        except ApiError as error:
            if error.status != 404:
                raise
        poller = Poller(self._settings, f"the deletion of {machine_id}")
        while self._show(machine_id):
            poller.pause()

    def _usable_ids(self, tag: str, name: str) -> list[str]:
        """Returns the servers with this name, oldest first. First removes those that cannot start."""
        ids = []
        # The filter is a regular expression in the dialect of Nova's database.
        similar = self._list("servers", name=re.sub("[^A-Za-z0-9-]", ".", name))
        for server in sorted(similar, key=lambda one: (one["created"], one["id"])):
            machine = to_machine(server, self._settings)
            if (machine["tag"], machine["name"]) != (tag, name):
                continue
            has_failed_build = server["status"] == "ERROR" and not server["OS-SRV-USG:launched_at"]
            if has_failed_build or is_being_deleted(server):
                self.delete(server["id"])
            else:
                ids.append(server["id"])
        return ids

    def _launch(self, tag: str, name: str, zone: str) -> str:
        settings = self._settings
        settings.require("image", "flavor", "network")
        server: Json = {
            "name": name,
            # Metadata is part of the request, so that no crash can leave a server without it.
            "metadata": {TAG_KEY: tag, NAME_KEY: name},
            "availability_zone": zone,
            "flavorRef": self._flavor_id(settings.get("flavor")),
            "networks": [{"uuid": network} for network in settings.items("network")],
            "key_name": settings.get("key-name"),
            "security_groups": [{"name": group} for group in settings.items("security-groups")],
            "user_data": base64.b64encode(settings.user_data(MAX_USER_DATA_BYTES)).decode(),
        }
        if size := settings.number("volume-gib"):
            source = {"source_type": "image", "uuid": settings.get("image"), "boot_index": 0}
            volume = {"destination_type": "volume", "volume_size": size, "delete_on_termination": True}
            server["block_device_mapping_v2"] = [{**source, **volume}]
        else:
            server["imageRef"] = settings.get("image")
        body = {"server": {key: value for key, value in server.items() if value}}
        return str(self._call("POST", "/servers", json=body)["server"]["id"])

    def _flavor_id(self, flavor: str) -> str:
        flavors = list(self._list("flavors"))
        for one in flavors:
            if flavor in (one["id"], one["name"]):
                return str(one["id"])
        raise ProviderError(f"unknown flavor `{flavor}`; the flavors are {', '.join(one['name'] for one in flavors)}")

    def _wait_for_boot(self, server_id: str, zone: str, first_boot: FirstBoot) -> Json:
        machine = self._wait_until_active(server_id)
        if machine["zone"] != zone:
            raise ProviderError(f"{machine['name']} ({server_id}) is in the zone {machine['zone']}, not in {zone}")
        return first_boot.complete(
            machine, lambda: self._read_console(server_id), lambda: self._wait_until_active(server_id)
        )

    def _wait_until_active(self, server_id: str) -> Json:
        poller = Poller(self._settings, f"{server_id} to start and get an address")
        while server := self._show(server_id):
            machine = to_machine(server, self._settings)
            if server["status"] == "ACTIVE" and any(server["addresses"].values()):
                return machine
            if server["status"] == "ERROR":
                fault = server.get("fault", {}).get("message", "no reason given")
                exit_code = OUT_OF_QUOTA if QUOTA_MESSAGE.search(fault) else FAILED
                raise ProviderError(f"{server_id} has the status ERROR: {fault}", exit_code)
            if machine["state"] == "stopped":
                raise ProviderError(f"{server_id} is stopped; delete it to get a new machine")
            poller.pause()
        raise ProviderError(f"{server_id} was deleted while it started", TRY_AGAIN)

    def _read_console(self, server_id: str) -> str:
        self._wait_until_active(server_id)
        try:
            console = self._call("POST", f"{server_path(server_id)}/action", json={"os-getConsoleOutput": {}})
        except ApiError as error:
            if error.status == 409:  # The server is not ready.
                return ""
            raise ProviderError(f"cannot read the console: {error}", error.exit_code) from None
        return str(console["output"])

    def _show(self, server_id: str) -> Json | None:
        try:
            server: Json = self._call("GET", server_path(server_id))["server"]
        except ApiError as error:
            if error.status == 404:
                return None
            raise
        return None if server["status"] in DELETED else server

    def _list(self, collection: str, **query: str) -> Iterator[Json]:
        while True:
            page = self._call("GET", f"/{collection}/detail", params=query)
            yield from page[collection]
            if not any(link["rel"] == "next" for link in page.get(f"{collection}_links", [])):
                return
            # Behind a proxy, the link itself may name an internal host.
            query["marker"] = page[collection][-1]["id"]

    def _call(self, method: str, path: str, **options: Any) -> Any:
        with sdk_errors():
            response = self._compute.request(path, method, microversion="2.1", raise_exc=False, **options)
        try:
            openstack.exceptions.raise_from_response(response)
        except openstack.exceptions.HttpException as error:
            status = response.status_code
            raise ApiError(f"{method} {path} failed with status {status}: {error.details}", status) from None
        return response.json() if response.content else None


if __name__ == "__main__":
    sys.exit(serve(Nova, SETTINGS))
