"""Changes of running nodes over JMX with a login, and a report over many tables. The plugins need Rust."""

import itertools
import re
import shlex
from pathlib import Path

from cluster import Cluster, Shape
from install import VERSIONS
from logins import PASSWORD, USER, password_file
from node import Node
from own_plugins import install
from quorate import JOB_TIMEOUT, Quorate
from scenarios import Scenario

LEVELED = '{"class": "LeveledCompactionStrategy"}'
TABLE_COUNT = 200


def source(name: str) -> str:
    return Path(__file__).with_name(name).read_text()


def login(cluster: Cluster) -> list[str]:
    return ["--jmx-username", USER, "--jmx-password-file", password_file(cluster, PASSWORD)]


def create_tables(cluster: Cluster, keyspace: str, count: int) -> None:
    replication = {"class": "NetworkTopologyStrategy", "dc1": len(cluster.nodes)}
    tables = (f"CREATE TABLE {keyspace}.t{number} (id int PRIMARY KEY)" for number in range(count))
    cluster.execute(f"CREATE KEYSPACE {keyspace} WITH replication = {replication}")
    # A table takes about a second, and one call has a time limit.
    for statements in itertools.batched(tables, 20, strict=False):
        cluster.execute(*statements)


def has_levels(node: Node, table: str) -> bool:
    return "SSTables in each level" in node.tell("tablestats", table)


def count_leveled(cluster: Cluster, table: str) -> int:
    return sum(has_levels(node, table) for node in cluster.nodes)


def own_plugin_changes_compaction(cluster: Cluster, quorate: Quorate) -> None:
    text = source("set_compaction.rs")
    assert len(text.splitlines()) <= 30
    install(quorate, "set-compaction", "jmx-write", text)
    create_tables(cluster, "own", 1)
    flags = [*login(cluster), "--table", "own.t0", "--options", LEVELED]
    before = quorate.jobs()
    quorate.perform("set-compaction", *flags, "--canary", code=4)
    (job,) = quorate.jobs() - before
    assert count_leveled(cluster, "own.t0") == 1

    with quorate.spawn("continue", [str(quorate.binary), "continue", "-vv", job.name]) as run:
        run.until("about to replace", JOB_TIMEOUT)
        run.kill()
    with quorate.spawn("continue", [str(quorate.binary), "continue", "-v", job.name]) as run:
        was_lost = run.ended(JOB_TIMEOUT) != 0
    if was_lost:
        # The kill came between the journal's record and the write.
        assert run.matching("quorate was interrupted during `jmx set"), run.tail()
        quorate.call("continue", job.name, "--retry-failed")
    assert count_leveled(cluster, "own.t0") == len(cluster.nodes)
    for node in cluster.nodes:
        assert node.count_logged("Switching local compaction strategy") == 1, f"{node} was not set exactly once"

    (undo,) = quorate.ask("show", job.name)["undo"]
    quorate.call(*shlex.split(undo["line"])[1:])
    assert count_leveled(cluster, "own.t0") == 0


def bundled_command_changes_compaction(cluster: Cluster, quorate: Quorate) -> None:
    create_tables(cluster, "bundled", 1)
    flags = [*login(cluster), "--table", "bundled.t0", "--compaction-parameters-json"]
    run = quorate.perform("change-compaction", *flags, '{"class": "Leveled"}', code=1)
    assert run.matching("does not take the options: Unable to find compaction strategy class"), run.tail()
    run = quorate.perform("change-compaction", *flags, LEVELED)
    assert count_leveled(cluster, "bundled.t0") == len(cluster.nodes)

    (hint,) = set(re.findall("`quorate (cql .*?)`", "\n".join(run.lines)))
    quorate.look("cql", shlex.split(hint)[1], *login(cluster))
    node = cluster.nodes[-1]
    node.service("restart")
    cluster.wait_serving([node])
    cluster.wait_up()
    assert has_levels(node, "bundled.t0"), "the printed statement does not keep the options"


def saved_values_outlast_a_restart(cluster: Cluster, quorate: Quorate) -> None:
    install(quorate, "tune", "nodetool,jmx-write,settings-save", source("tune.rs"))
    node = cluster.nodes[-1]
    text = node.yaml.read_text()
    try:
        run = quorate.perform("tune", *login(cluster), "--host", node.address)
        assert run.matching("refused: no-attribute jmx not-applied not-applied"), run.tail()
        assert "4294967296" in node.tell("gettimeout", "truncate")
        node.service("restart")
        cluster.wait_serving([node])
        for words, expected in (
            (["getcompactionthroughput"], "17"),
            (["getstreamthroughput", "-m"], "12"),
            (["gettimeout", "range"], "12000"),
            (["statushandoff"], "not running"),
            (["getauditlog"], "true"),
        ):
            assert expected in node.tell(*words), f"{words} has lost its value"
        assert node.count_logged("phi_convict_threshold=9.5"), "the start has another threshold"
    finally:
        node.yaml.write_text(text)
        node.service("restart")
        cluster.wait_serving([node])
        cluster.wait_up()


def report_covers_all_tables(cluster: Cluster, quorate: Quorate) -> None:
    install(quorate, "compaction-report", "jmx", source("compaction_report.rs"))
    create_tables(cluster, "wide", TABLE_COUNT)
    flags = ["--table", "wide.t7", "--compaction-parameters-json", LEVELED, "--host", cluster.nodes[0].address]
    quorate.perform("change-compaction", *login(cluster), *flags)
    report = quorate.look("compaction-report", *login(cluster), code=6).stdout
    assert len(set(re.findall(r"wide\.t\d+", report))) == TABLE_COUNT, report
    findings = [line for line in report.splitlines() if line.startswith("finding")]
    assert len(findings) == 1 and "wide.t7" in findings[0], findings


SHAPES = [Shape(jmx_login=True, version=version) for version in VERSIONS[1:]]
LONG = [
    Scenario(f"attributes_{test.__name__}_on_{shape.version}", test, shape)
    for shape in SHAPES
    for test in (own_plugin_changes_compaction, bundled_command_changes_compaction, saved_values_outlast_a_restart)
]
LONG.append(Scenario("attributes_report_covers_200_tables", report_covers_all_tables, Shape(racks=2, jmx_login=True)))
