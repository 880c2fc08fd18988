"""Starts a script of Node.js that drives Chromium. browser.mjs reads its settings."""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.support.servers import Server
from tests.support.tools import installed

HERE = Path(__file__).resolve().parent


@contextmanager
def running(script: Path, server: Server, settings: dict[str, object], **options: Any) -> Iterator[subprocess.Popen]:
    # The whole browser draws its own interface for each window, at several times the cost.
    chromium = shutil.which("chromium-headless-shell")
    assert chromium, "there is no chromium-headless-shell; install the package of that name"
    settings = settings | {"chromium": chromium, "tools": str(installed("browser")), "quorate": str(server.quorate)}
    settings |= {"url": server.url, "token": server.admin.token, "directory": str(server.home.parent)}
    with subprocess.Popen(["node", script], env=os.environ | {"DASHBOARD_TEST": json.dumps(settings)}, **options) as node:
        try:
            yield node
        finally:
            node.terminate()
