"""Starts WarmNodetool.java once for each release, and lets nodes use it."""

import atexit
import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

import jvm
from install import HERE, Installation
from node import NODETOOL_LOG, Node

from tests.support.processes import run


@functools.cache
def port_of(release: Installation, *jmx_options: str) -> int:
    home = Path(tempfile.mkdtemp(prefix="quorate-nodetool-"))
    atexit.register(shutil.rmtree, home)
    (home / "conf").mkdir()
    (home / "conf/nodetool-log.xml").write_text(NODETOOL_LOG)
    words = jvm.nodetool(Node(home, "", "", ""), release)
    # An idle connection would outlive the server's process, and fail in another way than a new one.
    options = [*words[: words.index(jvm.NODETOOL)], "-Xmx512M", "-Dsun.rmi.transport.connectionTimeout=100"]
    class_path = ":".join(map(str, (*release.jars, home)))
    compiler = (release.java.with_name("javac"), "-J-XX:TieredStopAtLevel=1", "-proc:none")
    run(*compiler, "-cp", class_path, "-d", home, HERE / "WarmNodetool.java")
    with (home / "log").open("w") as log:
        command = [release.java, *options, *jmx_options, "-cp", class_path, "WarmNodetool"]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, start_new_session=True)
    atexit.register(server.kill)
    run(HERE / "bin/prioritize", str(server.pid))
    port = server.stdout.readline()
    assert port, f"WarmNodetool does not start: {(home / 'log').read_text()}"
    return int(port)


def equip(node: Node, releases: list[Installation]) -> None:
    shutil.copy(HERE / "bin/warm-nodetool", node.directory / "bin/nodetool")
    for release in releases:
        line = f"{port_of(release, *node.jmx.client_options())} {node.jmx.host(node.address)} {node.jmx.port}\n"
        (node.directory / "releases" / release.version / "warm-nodetool").write_text(line)
