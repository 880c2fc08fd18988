"""Runs `drift` and `advise` on real nodes, whose settings table the simulator only resembles."""

import re

from cluster import Cluster, Shape
from emergencies import check_matches
from quorate import Quorate
from scenarios import Scenario

PASSWORD = "store-51c7e2"
# Values that Cassandra prints in another form or replaces at its start, and a password.
UNUSUAL_SETTINGS = f"""
authorizer: org.apache.cassandra.auth.AllowAllAuthorizer
counter_cache_save_period: 2h
counter_cache_size:
concurrent_validations: 0
hinted_handoff_throttle: 2MiB
stream_throughput_outbound_megabits_per_sec: 300
inter_dc_stream_throughput_outbound: 30MiB/s
phi_convict_threshold: 9
client_encryption_options:
  enabled: false
  keystore_password: {PASSWORD}
"""


def drift_shows_only_real_changes(cluster: Cluster, quorate: Quorate) -> None:
    node = cluster.nodes[-1]
    options = node.yaml.with_name("jvm-server.options")
    saved = {path: path.read_text() for path in (node.yaml, options)}
    assert quorate.look("drift").stdout == "no drift\n"
    try:
        node.yaml.write_text(saved[node.yaml] + UNUSUAL_SETTINGS)
        options.write_text(f"{saved[options]}-Dmy.password={PASSWORD}\n-Dcassandra.storagedir={node.directory}/s\n")
        # Cassandra then takes its default.
        node.yaml.write_text(re.sub(r"^hints_directory.*\n", "", node.yaml.read_text(), flags=re.MULTILINE))
        node.service("stop")
        cluster.restore()
        assert quorate.look("drift").stdout == "no drift\n"

        node.yaml.write_text(node.yaml.read_text().replace("concurrent_reads: 4", "concurrent_reads: 6"))
        options.write_text(options.read_text().replace("-Xss512k", "-Xss1m").replace("-Dcassandra.ring_", "#"))
        node.tell("setcompactionthroughput", "10")
        node.tell("settimeout", "read", "7000")
        changes = {
            "concurrent_reads": "4 to 6",
            "-Xss": "512KiB to 1MiB",
            "-Dcassandra.ring_delay_ms": "5000 to (unset)",
            "compaction_throughput": "10MiB/s to 64MiB/s (default)",
            "read_request_timeout": "7s to 8s",
        }
        found = re.findall(r"would change (\S+): from (.*) on ", quorate.look("drift", code=6).stdout)
        assert dict(found) == changes, found
        dry_run = quorate.look("restart", "--dry-run").stdout
        check_matches(dry_run, *(re.escape(f"change {name} from {change}") for name, change in changes.items()))
        shown = quorate.call("drift", "num_tokens", "-F", str(cluster.ssh_config), "--seed-host", node.address)
        check_matches(shown.stdout, rf"^{node} +num_tokens +4 +4$")
        removed = ("cluster_name", "num_tokens", "endpoint_snitch", "data_file_directories", "saved_caches_directory")
        lines = re.compile(rf"^({'|'.join(removed)}):.*\n( .*\n)*", re.MULTILINE)
        node.yaml.write_text(lines.sub("", node.yaml.read_text()))
        check_matches(quorate.look("drift", code=6).stdout, *(f"would change {key}: " for key in removed))
        for job in quorate.jobs():
            for path in job.rglob("*"):
                assert not path.is_file() or PASSWORD.encode() not in path.read_bytes(), f"{path} has the password"
    finally:
        for path, text in saved.items():
            path.write_text(text)
        node.service("stop")


def advise_checks_every_rule(cluster: Cluster, quorate: Quorate) -> None:
    cluster.execute(
        "CREATE KEYSPACE advised WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}"
        " AND durable_writes = false",
        "CREATE TABLE advised.queue (p int, c int, PRIMARY KEY (p, c)) WITH gc_grace_seconds = 3600",
        *(f"DELETE FROM advised.queue WHERE p = 0 AND c = {number}" for number in range(1200)),
        "SELECT * FROM advised.queue WHERE p = 0",
    )
    try:
        report = quorate.look("advise", code=6).stdout
    finally:
        cluster.execute("DROP KEYSPACE advised")
    assert "not checked" not in report, report
    rules = ("replicas-exceed-nodes", "durable-writes", "gc-grace", "tombstones", "auto-snapshot", "disk-failure-policy")
    check_matches(report, *(rf"^finding: {rule}\b" for rule in rules))
    for rule in ("clock", "seeds", "unknown-setting", "heap", "large-partitions", "hints-off"):
        assert f"finding: {rule}" not in report, report


LONG = [
    Scenario(f"report_{test.__name__}_on_{version}", test, Shape(racks=1, version=version))
    for version in ("4.1.9", "5.0.4")
    for test in (drift_shows_only_real_changes, advise_checks_every_rule)
]
