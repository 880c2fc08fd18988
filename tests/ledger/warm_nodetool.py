"""Starts WarmNodetool.java once for each release, and lets nodes use it."""

from __future__ import annotations

import atexit
import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

import jvm
from install import HERE as CASSANDRA_TESTS
from install import Installation
from node import NODETOOL_LOG, Node

from tests.support.processes import run

HERE = Path(__file__).parent


@functools.cache
def port_of(release: Installation) -> int:
    home = Path(tempfile.mkdtemp(prefix="quorate-nodetool-"))
    atexit.register(shutil.rmtree, home)
    (home / "conf").mkdir()
    (home / "conf/nodetool-log.xml").write_text(NODETOOL_LOG)
    words = jvm.nodetool(Node(home, "", "", ""), release)
    # An idle connection would outlive the server's process, and fail in another way than a new one.
    options = [*words[: words.index(jvm.NODETOOL)], "-Xmx512M", "-Dsun.rmi.transport.connectionTimeout=100"]
    with (home / "log").open("w") as log:
        command = [release.java, *options, HERE / "WarmNodetool.java"]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, start_new_session=True)
    atexit.register(server.kill)
    run(CASSANDRA_TESTS / "bin/prioritize", str(server.pid))
    port = server.stdout.readline()
    assert port, f"WarmNodetool does not start: {(home / 'log').read_text()}"
    return int(port)


def equip(node: Node, releases: list[Installation]) -> None:
    shutil.copy(HERE / "nodetool", node.directory / "bin")
    for release in releases:
        (node.directory / "releases" / release.version / "warm-nodetool").write_text(f"{port_of(release)} {node}\n")
