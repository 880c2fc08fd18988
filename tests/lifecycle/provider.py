"""Calls the provider `netns` as quorate does, and logs in to its machines."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

from tests.support.paths import ROOT

PROGRAM = ROOT / "plugins" / "providers" / "netns.py"

Machine = dict[str, Any]


def output(*words: str | Path) -> str:
    result = subprocess.run(words, input="", capture_output=True, text=True, timeout=180, check=False)
    assert result.returncode == 0, f"{words} ended with {result.returncode}: {result.stderr}"
    return result.stdout


class Provider:
    """The provider with its machines and an SSH key below `home`."""

    def __init__(self, home: Path, subnet: str) -> None:
        self.home = home
        self.env = {"HOME": str(home)}
        self.directory = home / "machines"
        self.key = home / ".ssh" / "id_ed25519"
        self.settings = {"directory": str(self.directory), "subnet": subnet}
        if not self.key.exists():
            self.key.parent.mkdir(parents=True)
            output("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key)

    def run(
        self, verb: str, fields: Machine, python: tuple[str, ...] = (), inherit: tuple[int, ...] = ()
    ) -> subprocess.CompletedProcess[str]:
        """Makes one call. `python` holds the interpreter's arguments, and `inherit` descriptors."""
        request = {"protocol": 1, "tag": "ours", "data-center": "dc1", "zone": "a", **fields}
        request["settings"] = self.settings | fields.get("settings", {})
        return subprocess.run(
            [sys.executable, *python, PROGRAM, verb], input=json.dumps(request), env=self.env,
            capture_output=True, text=True, pass_fds=inherit, timeout=180, check=False,
        )

    def call(self, verb: str, **fields: object) -> Machine:
        result = self.run(verb, fields)
        assert result.returncode == 0, f"{verb} ended with {result.returncode}: {result.stderr}"
        return json.loads(result.stdout)

    def records(self) -> list[Machine]:
        """Reads the machines of all tags from the disk, without waiting for a call in progress."""
        found = []
        for path in self.directory.glob("*.json"):
            try:
                found.append(json.loads(path.read_text()))
            except FileNotFoundError:
                continue
        return sorted(found, key=lambda machine: int(machine["address"].split(".")[-1]))

    def delete_all(self) -> None:
        for machine in self.records():
            self.call("delete", **machine)

    def ssh(self, machine: Machine, command: str) -> str:
        """Runs a command, and trusts only the host key that `create` has returned."""
        known = self.home / "returned_host_key"
        known.write_text(f"{machine['address']} {machine['host-keys'][0]}\n")
        options = [f"-oUserKnownHostsFile={known}", "-oStrictHostKeyChecking=yes", "-oBatchMode=yes"]
        options += ["-oIdentityAgent=none", "-oKexAlgorithms=curve25519-sha256"]
        return output("ssh", "-F", "none", "-i", self.key, *options, f"root@{machine['address']}", command)
