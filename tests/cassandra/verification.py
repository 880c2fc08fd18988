"""`configure` and `upgrade` compare their changes with the running Cassandra, without false failures."""

import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from cluster import Cluster, Shape
from install import HERE, VERSIONS
from quorate import Quorate
from scenarios import Scenario, say

KEY_TABLE = HERE.parents[1] / "plugins/lib/lifecycle/src/settings.txt"
ONE_NODE = ("--accept-outage", "system_auth")

# Keys that `configure` refuses, that Cassandra checks against others, or that lock the test out.
LEFT_ALONE = re.compile(
    r"num_tokens|_port|auto_bootstrap|start_native|uuid_sstable|ipv6|listen_on|scripted|insecure_udfs|functions_threads"
    r"|commitlog_segment|max_mutation|max_tree_depth|rate_limiting|default_keyspace_rf|cdc_enabled|max_message_size"
    r"|_threshold_in_bytes|count_warn_threshold|simplestrategy|replication_factor|older_protocols|dump_heap"
)
# Values that no arithmetic gives, for each release whose settings table has the key.
OTHER_VALUES = {
    "authorizer": "org.apache.cassandra.auth.AllowAllAuthorizer",
    "disk_failure_policy": "stop_paranoid",
    "internode_compression": "dc",
    "ideal_consistency_level": "EACH_QUORUM",
    "hinted_handoff_disabled_datacenters": "[far, Away]",
    "read_consistency_levels_warned": "[ONE, ALL]",
    "table_properties_warned": "[Comment, caching]",
    "auto_snapshot_ttl": "720h",
    "memtable_cleanup_threshold": "0.3333333333",
    "phi_convict_threshold": "12",
    "dynamic_snitch_badness_threshold": "0.50",
    "disk_access_mode": "mmap",
    "commitlog_disk_access_mode": "mmap",
    "paxos_variant": "v2",
    "tables_warn_threshold": "500",
    "entire_sstable_stream_throughput_outbound": "1500KiB/s",
    "local_read_size_warn_threshold": "1GiB",
    "replica_filtering_protection.cached_rows_warn_threshold": "1000",
}
OPTIONS = [
    "-Xmx320m", "-Xms327680k", "-Xss1M", "-XX:MaxGCPauseMillis=300", "-XX:+HeapDumpOnOutOfMemoryError", "-XX:-UseNUMA",
    "-XX:HeapDumpPath=/dev/null", "-XX:MaxMetaspaceSize=1g", "-XX:CompileCommand=dontinline,a.B::c", "-Xlog:gc=off",
    "-da:net.openhft...", "-Dempty=", "-Dflag", "-Dvendor.url=a:b=c", "-Dcassandra.ring_delay_ms=4000",
    "-Djava.net.preferIPv4Stack=true", "--add-opens=java.base/java.text=ALL-UNNAMED",
]


@contextlib.contextmanager
def restored_files(cluster: Cluster) -> Iterator[Path]:
    """Gives the only node's configuration directory, and puts its files back afterwards."""
    (node,) = cluster.nodes
    saved = {path: path.read_bytes() for path in node.yaml.parent.iterdir()}
    try:
        yield node.yaml.parent
    finally:
        node.service("stop")
        for path in set(node.yaml.parent.iterdir()) - set(saved):
            path.unlink()
        for path, content in saved.items():
            path.write_bytes(content)


def running_settings(cluster: Cluster) -> dict[str, str]:
    words = [cluster.installation.python, HERE / "select_rows.py", cluster.cql_access, cluster.nodes[0].address]
    query = "ONE: SELECT name, value FROM system_views.settings"
    rows = subprocess.run([*words, query], check=True, capture_output=True, text=True, timeout=180).stdout
    return dict(row.split(" ", 1) for row in rows.splitlines())


def another_value(value: str) -> str | None:
    """Returns the opposite of a switch, or a larger amount in another unit than Cassandra prints."""
    if value in ("true", "false"):
        return "off" if value == "true" else "yes"
    found = re.fullmatch(r"([1-9]\d{0,8})([a-zA-Z/]*)", value)
    if not found:
        return None
    number, unit = int(found[1]) + 1, found[2]
    if unit == "ms" and number > 1000:
        return f"{number // 1000 + 1}s"
    if unit == "KiB" and number > 1024:
        return f"{number // 1024 + 1}MiB"
    return f"{number}{unit}"


def changes(cluster: Cluster, old_names: bool) -> dict[str, str]:
    """Returns a new value for nearly every key, under its names from before 4.1 or since."""
    rows = [line.split() for line in KEY_TABLE.read_text().splitlines() if not line.startswith("#")]
    newest = {row[0]: row[2] if len(row) > 2 else row[0] for row in rows}
    running, chosen = running_settings(cluster), {}
    for key in sorted(newest.keys() & running.keys(), key=lambda key: (newest[key] == key) == old_names):
        if not LEFT_ALONE.search(key) and (value := another_value(running[key])):
            chosen.setdefault(newest[key], (key, value))
    return dict(chosen.values()) | {key: value for key, value in OTHER_VALUES.items() if key in running}


def applied_changes_pass(cluster: Cluster, quorate: Quorate) -> None:
    with restored_files(cluster):
        for old_names, options in ((True, OPTIONS), (False, [])):
            keys = changes(cluster, old_names)
            args = [*(f"--set={key}={value}" for key, value in keys.items()), *(f"--jvm={it}" for it in options)]
            run = quorate.perform("configure", *ONE_NODE, *args)
            unverified = run.matching("not verified")
            say(f"FIGURES {len(keys)} keys and {len(options)} options; {unverified}")
            assert len(keys) > 100 and not run.matching(r"not verified.*(-X|-D|read_request|more \()"), unverified
            assert quorate.perform("configure", *ONE_NODE, *args).matching("already up to date")
            assert quorate.look("drift").stdout == "no drift\n"
        removed = ("concurrent_reads", "compaction_throughput_mb_per_sec", "-Xss", "-Dflag")
        assert not quorate.perform("configure", *ONE_NODE, *(f"--unset={it}" for it in removed)).matching("not verified")
        live = ("concurrent_compactors=3", "hinted_handoff_throttle_in_kb=77", "compaction_throughput_mb_per_sec=9")
        live += ("stream_throughput_outbound_megabits_per_sec=5",)
        assert not quorate.perform("configure", "--apply=jmx", *(f"--set={it}" for it in live)).matching("not verified")


def overridden_changes_fail(cluster: Cluster, quorate: Quorate) -> None:
    (node,) = cluster.nodes
    with restored_files(cluster) as conf:
        script, second = conf / "cassandra-env.sh", conf / "second.yaml"
        plain, yaml = script.read_text(), node.yaml.read_text()
        second.write_text(yaml)
        option = 'JVM_OPTS="$JVM_OPTS {}"'.format
        override = "-Dcassandra.config.allow_system_properties=true -Dcassandra.settings.concurrent_reads=4"
        for line, change, cause in (
            (option("-Xmx280M"), "--jvm=-Xmx300M", "-Xmx is 280MiB, not 300MiB, because cassandra-env.sh sets it"),
            (option(override), "--set=concurrent_reads=5", "is 4, not 5, because cassandra-env.sh sets -Dcassandra"),
            (f"cp {second} {node.yaml}", "--set=concurrent_reads=6", "not 6, because .* a configuration manager"),
            (option(f"-Dcassandra.config=file://{second}"), "--set=concurrent_reads=7", f"reads {second} instead"),
        ):
            script.write_text(f"{plain}{line}\n")
            before = quorate.jobs()
            run = quorate.perform("configure", *ONE_NODE, change, code=1)
            assert run.matching(cause) and node.serves(), run.tail()
            (job,) = quorate.jobs() - before
            script.write_text(plain)
            if "config=" in line:
                # The job edits the file of the running process.
                node.service("restart")
                cluster.wait_up()
            quorate.call("continue", job.name, "--retry-failed")
        assert running_settings(cluster)["concurrent_reads"] == "7"

        upload = cluster.directory / "upload.yaml"
        upload.write_text(f"concurrent_writes: 9\n{node.yaml.read_text()}")
        run = quorate.perform("configure", *ONE_NODE, "--file", f"{upload}:cassandra.yaml", code=1)
        assert run.matching("concurrent_writes is unchanged, because line .* wins over line 1"), run.tail()
        assert running_settings(cluster)["concurrent_writes"] == "4"


def upgrade_is_verified(cluster: Cluster, quorate: Quorate) -> None:
    (node,) = cluster.nodes
    install, config = cluster.directory / "install.sh", cluster.directory / "config.sh"
    install.write_text('install-cassandra "$VERSION"\n')
    config.write_text(
        'cd "$CONF_DIR"\nsed -i s/-Xmx256M/-Xmx300M/ jvm-server.options\n'
        "sed -i 's/^read_request_timeout_in_ms.*/read_request_timeout: 9s/; s/_in_mb: 32/: 32MiB/' cassandra.yaml\n"
    )
    script = node.yaml.with_name("cassandra-env.sh")
    plain = script.read_text()
    script.write_text(f'{plain}JVM_OPTS="$JVM_OPTS -Xmx256M"\n')
    args = ("--to", VERSIONS[-1], "--install-script", str(install), "--config-script", str(config), "--any-java")
    args += (*ONE_NODE, "--storage-mode", "NONE", "--soak-time", "0s", "--yes-through", "scm-2")
    run = quorate.perform("upgrade", *args, code=1)
    assert run.matching("the change: -Xmx is 256MiB, not 300MiB, because cassandra-env.sh sets it. "), run.tail()
    script.write_text(plain)
    assert not quorate.perform("upgrade", *args).matching("not verified.*(-X|timeout|memtable|mode)")
    assert "-Xmx256M" not in Path(f"/proc/{node.pid()}/cmdline").read_text()
    assert running_settings(cluster)["storage_compatibility_mode"] == "NONE"


LONG = [
    Scenario(f"verification_{test.__name__}_on_{version}", test, Shape(racks=1, version=version, name="verification"))
    for version in VERSIONS
    for test in (applied_changes_pass, overridden_changes_fail)
    # 4.0 has no options that override a key.
    if (version, test) != (VERSIONS[0], overridden_changes_fail)
]
LONG.append(
    Scenario("verification_of_an_upgrade", upgrade_is_verified, Shape(racks=1, version=VERSIONS[1], upgrades=VERSIONS[2:]))
)
