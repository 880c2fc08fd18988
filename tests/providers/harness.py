"""Runs a provider with nothing of the user's environment, against a server on loopback."""

import base64
import io
import json
import logging
import os
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

from quorate_cloud import Connect, Json, serve
from werkzeug import Request, Response
from werkzeug.serving import make_server

TAG = "shop-1f"
HOST_KEY = "ssh-ed25519 " + base64.b64encode(b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + bytes(range(32))).decode()
FINISHED = "[ 21.5] cloud-init[812]: Cloud-init v. 24.1 finished at Thu, 01 Jan 2026 00:00:21 +0000.\r\n"


def key_block(*lines: str) -> str:
    return "\r\n".join(["-----BEGIN SSH HOST KEY KEYS-----", *lines, "-----END SSH HOST KEY KEYS-----", ""])


BOOTED = key_block(f"{HOST_KEY} root@a") + FINISHED


class Cloud:
    """The part that both clouds share: a server, and a console."""

    def __init__(self) -> None:
        self.consoles = [BOOTED]
        """The successive outputs of the console. The last one stays."""
        self.after_launch: Callable[[], None] = lambda: None
        """Called when a machine exists, and its creator has no answer yet."""
        logging.getLogger("werkzeug").setLevel(logging.ERROR)
        self._server = make_server("127.0.0.1", 0, Request.application(self.handle))
        self.url = f"http://127.0.0.1:{self._server.port}"
        threading.Thread(target=self._server.serve_forever, args=[0.01], daemon=True).start()

    def handle(self, request: Request) -> Response:
        raise NotImplementedError

    def read_console(self) -> str:
        return self.consoles.pop(0) if len(self.consoles) > 1 else self.consoles[0]

    def close(self) -> None:
        self._server.shutdown()


class ProviderTest(unittest.TestCase):
    """Calls a provider in this process, where sleeping only advances a clock."""

    connect: Connect
    settings: dict[str, str]
    zone: str

    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-providers-")))
        environment = {"HOME": str(self.home), "PATH": f"{self.home}:{Path(sys.executable).parent}"}
        self.enterContext(mock.patch.dict(os.environ, environment, clear=True))
        self.module = sys.modules[self.connect.__module__]
        self.slept = 0.0

    def _sleep(self, seconds: float) -> None:
        self.slept += seconds

    def request(self, **members: Any) -> str:
        usual = {"protocol": 1, "tag": TAG, "settings": self.settings, "name": "a"}
        return json.dumps({**usual, **members})

    def run_provider(self, verb: str, **members: Any) -> tuple[int, str, str]:
        place = {"data-center": "dc1", "zone": self.zone} if verb == "create" else {}
        stdin, stdout, stderr = io.StringIO(self.request(**{**place, **members})), io.StringIO(), io.StringIO()
        with (
            mock.patch.multiple(sys, argv=["provider", verb], stdin=stdin, stdout=stdout, stderr=stderr),
            mock.patch.multiple(time, sleep=self._sleep, monotonic=lambda: self.slept),
        ):
            return serve(self.connect, self.module.SETTINGS), stdout.getvalue(), stderr.getvalue()

    def call(self, verb: str, **members: Any) -> Json:
        code, stdout, stderr = self.run_provider(verb, **members)
        self.assertEqual(code, 0, stderr)
        return json.loads(stdout)

    def assert_fails(self, verb: str, code: int, message: str, **members: Any) -> str:
        actual, stdout, stderr = self.run_provider(verb, **members)
        self.assertEqual((actual, stdout), (code, ""), stderr)
        self.assertIn(message, stderr)
        return stderr

    def listed(self, key: str, **members: Any) -> list[str]:
        return [machine[key] for machine in self.call("list", **members)["machines"]]

    def kill_after_launch(self, cloud: Cloud) -> None:
        """Runs `create` as a process, and kills it before it learns the id of its machine."""
        request = self.request(zone=self.zone, **{"data-center": "dc1"})
        with subprocess.Popen([self.module.__file__, "create"], stdin=subprocess.PIPE, text=True) as process:
            cloud.after_launch = process.kill
            process.communicate(request)
        self.assertEqual(process.returncode, -9)
