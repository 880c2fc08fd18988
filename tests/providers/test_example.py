"""Runs the example of docs/how-to/write-a-provider.md."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from quorate_cloud import Json

from tests.providers.harness import HOST_KEY, TAG
from tests.support.paths import ROOT

PAGE = ROOT / "docs/how-to/write-a-provider.md"


def first_block(language: str) -> str:
    return PAGE.read_text().split(f"```{language}\n")[1].split("```")[0]


class ExampleTest(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / "pool.json").write_text(first_block("json"))
        (self.home / "bmc").write_text('#!/bin/sh\necho "$@" >>"$0.log"\necho done\n')
        os.chmod(self.home / "bmc", 0o755)

    def call(self, verb: str, **members: str) -> Json | int:
        """Returns the answer, or the exit code of a failure."""
        request = {"protocol": 1, "tag": TAG, "settings": {"pool": f"{self.home}/pool.json"}, **members}
        argv, env = [sys.executable, "-c", first_block("python"), verb], {"PATH": str(self.home)}
        ended = subprocess.run(argv, input=json.dumps(request).encode(), env=env, capture_output=True, check=False)
        return ended.returncode or json.loads(ended.stdout)

    def test_example_follows_the_protocol(self) -> None:
        machine = self.call("create", name="a", zone="r1")
        self.assertEqual(machine, {**machine, "name": "a", "tag": TAG, "state": "running", "host-keys": [HOST_KEY]})
        self.assertEqual(self.call("create", name="a", zone="r1"), machine)
        self.assertEqual(self.call("create", name="b", zone="r1"), 69)
        self.call("delete", name="a", id="bay-4", tag="other")
        self.assertEqual(self.call("list"), {"machines": [machine]})
        for verb in ("stop", "delete", "delete"):
            self.assertEqual(self.call(verb, name="a", id="bay-4"), {})
        self.assertEqual(self.call("list"), {"machines": []})
        self.assertEqual((self.home / "bmc.log").read_text(), "off bay-4\nwipe bay-4\n")
