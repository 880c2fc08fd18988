"""Plugins of an outside author, made with `plugin new` and installed without `shell`. They need Rust."""

import os
import re
import subprocess
from pathlib import Path

from cluster import Cluster
from quorate import Quorate
from scenarios import Scenario, make_guarded_keyspace
from watch import Watch

REPOSITORY = Path(__file__).resolve().parents[2]


def install(quorate: Quorate, name: str, grants: str, source: str | None = None) -> None:
    """Builds the template or this source, and installs it. One project serves all, so the SDK compiles once."""
    project = quorate.cluster.directory / "own-restart"
    if not project.exists():
        quorate.call("plugin", "new", str(project), "--lang", "rust")
    if source:
        (project / "src/lib.rs").write_text(source)
    # Cargo needs the real home directory.
    variables = {**os.environ, "QUORATE_HOME": str(quorate.home)}
    words = [str(quorate.binary), "plugin", "build", str(project)]
    built = subprocess.run(words, env=variables, capture_output=True, text=True, timeout=1200, check=False)
    assert built.returncode == 0, built.stdout + built.stderr
    quorate.call("plugin", "add", str(project / "plugin.wasm"), "--as", name, "--grant", grants, "--yes")


def template_restarts(cluster: Cluster, quorate: Quorate) -> None:
    install(quorate, "own-restart", "nodetool,service")
    make_guarded_keyspace(cluster)
    targets = cluster.nodes[1:]
    drains = [node.count_logged("DRAINED") for node in targets]
    with Watch(cluster.nodes) as watch:
        quorate.perform("own-restart", *(word for node in targets for word in ("--host", node.address)))
    watch.check_out_in_turn(len(targets))
    for node, before in zip(targets, drains, strict=True):
        assert node.serves() and node.count_logged("DRAINED") > before, f"{node} is down, or was not drained"


def edit_is_tried_and_reported(cluster: Cluster, quorate: Quorate) -> None:
    """Cassandra needs at least two concurrent reads, which only a start shows."""
    guide = (REPOSITORY / "docs/how-to/write-a-report.md").read_text()
    install(quorate, "drift", "settings,operator-arguments", guide.split("```rust\n")[1].split("```")[0])
    install(quorate, "set-reads", "service,settings-change", Path(__file__).with_name("set_reads.rs").read_text())
    node = cluster.nodes[-1]
    text, files = node.yaml.read_text(), set(node.yaml.parent.iterdir())
    try:
        run = quorate.perform("set-reads", "--host", node.address, "--reads", "1", code=1)
        assert run.matching("rolled back, healthy.*concurrent_reads must be at least 2"), run.tail()
        assert node.serves() and node.yaml.read_text() == text, f"{node} was not rolled back"

        quorate.perform("set-reads", "--host", node.address, "--reads", "5")
        assert node.count_logged("concurrent_reads=5;"), f"{node} has not started with the new value"
        assert set(node.yaml.parent.iterdir()) == files, "a copy of cassandra.yaml was left"

        report = quorate.look("drift", "--setting", "concurrent_reads", code=6).stdout
        assert re.search(rf"{re.escape(node.address)}\S* +5\b", report) and "2 different values" in report, report
        typo = quorate.look("drift", "--setting", "concurent_reads", code=1)
        assert "did you mean concurrent_reads?" in typo.stdout + typo.stderr, typo.stderr
    finally:
        node.yaml.write_text(text)


# The first builds the template's source, which the second replaces.
LONG = [
    Scenario("own_plugin_restarts_without_a_shell", template_restarts),
    Scenario("own_plugin_edits_rolls_back_and_reports", edit_is_tried_and_reported),
]
