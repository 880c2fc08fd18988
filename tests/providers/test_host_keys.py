"""Tests of reading host keys from a console."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from quorate_cloud import FirstBoot, Settings

from tests.providers.harness import HOST_KEY, key_block


def keys_on(console: str) -> list[str]:
    machine = {"name": "a", "address": "192.0.2.1"}
    return FirstBoot(Settings({}, ())).complete(machine, lambda: console)["host-keys"]


def generate_key(*options: str) -> str:
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["ssh-keygen", "-q", "-N", "", "-C", "", "-f", f"{directory}/key", *options], check=True)
        return Path(directory, "key.pub").read_text().strip()


class HostKeysTest(unittest.TestCase):
    def test_only_whole_keys_are_taken(self) -> None:
        for options in (["ed25519"], ["ecdsa"], ["rsa", "-b", "1024"]):
            key = generate_key("-t", *options)
            cut = [f"{key[:length]}[ 20.1] eth0: link up" for length in range(len(key))]
            self.assertEqual(keys_on(key_block(*cut, f"ec2: {key} root@a")), [key])

    def test_keys_outside_last_block_are_ignored(self) -> None:
        other = generate_key("-t", "ed25519")
        self.assertEqual(keys_on(f"{key_block(other)}{other}\n{key_block(HOST_KEY)}{other}\n"), [HOST_KEY])
