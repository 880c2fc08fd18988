"""A named cluster with sudo, a jump host, and logins for JMX and CQL: `-c` alone is enough."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import cql_logins
import logins
from cluster import Cluster, Shape, free_addresses
from node import Node
from quorate import JOB_TIMEOUT, Quorate
from scenarios import Scenario, say
from sshd import Sshd, write_client_config

SHAPE = Shape(jmx_login=True, cql_login=True)

# The nodes share one machine and differ by these variables, which sudo would reset.
NODE_VARIABLES = "PATH,HOME,CASSANDRA_HOME,CASSANDRA_CONF,CASSANDRA_LOG_DIR,JMX_HOST,QUORATE_LEASE_DIR"

SERVICE_NEEDING_SUDO = """#!/bin/sh
[ -n "$SUDO_USER" ] || { echo "only through sudo" >&2; exit 1; }
exec service cassandra "$1"
"""


@contextlib.contextmanager
def jump_host(cluster: Cluster) -> Iterator[tuple[Sshd, Path]]:
    """Runs an sshd on a host without Cassandra. Yields it, and an ssh_config that knows it."""
    host = Node(cluster.directory / "bastion", free_addresses(1)[0], "", "")
    host.directory.mkdir()
    sshd, config = Sshd(host, cluster.directory / "login"), host.directory / "ssh_config"
    try:
        sshd.start()
        write_client_config(config, cluster.directory / "login", [*cluster.sshds, sshd])
        yield sshd, config
    finally:
        sshd.stop()


def name_alone_is_enough(cluster: Cluster, quorate: Quorate) -> None:
    service = cluster.directory / "service-needing-sudo"
    service.write_text(SERVICE_NEEDING_SUDO)
    service.chmod(0o755)
    cluster.execute(
        "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
        "CREATE TABLE shop.orders (id int PRIMARY KEY)",
        "INSERT INTO shop.orders (id) VALUES (1)",
        *(f"GRANT SELECT ON system_views.{view} TO {cql_logins.ROLE}" for view in cql_logins.VIEWS),
    )
    jmx_password = logins.password_file(cluster, logins.PASSWORD)
    cql_password = cql_logins.login(cluster)[-1]
    with jump_host(cluster) as (bastion, config):
        quorate.call(
            *("cluster", "add", "prod", "--seed-host", cluster.nodes[0].address),
            *("-F", str(config), "-J", bastion.node.address, "--stable", "2s"),
            *("--sudo", "--sudo-args", f"--preserve-env={NODE_VARIABLES}", "--service", f"{service} {{verb}}"),
            *("--jmx-username", logins.USER, "--jmx-password-from", f"exec:cat {jmx_password}"),
            *("--cql-username", cql_logins.ROLE, "--cql-password-from", f"file:{cql_password}"),
            *("--arg", "repair.keyspace-name=shop", "--arg", "repair.segments=1"),
        )
        before = [node.pid() for node in cluster.nodes]
        for verb in ("doctor", "health", "restart", "repair"):
            with quorate.spawn(verb, [str(quorate.binary), verb, "-c", "prod"]) as run:
                say(f"{verb} -c prod took {run.succeeds(JOB_TIMEOUT):.1f} s")
                run.check_no_fallback()
        for node, pid in zip(cluster.nodes, before, strict=True):
            assert node.pid() not in (None, pid), f"{node} has no new process"
            assert "Starting repair command" in node.log.read_text(), f"{node} repaired nothing"
    # The jump host is the only way in.
    quorate.call("health", "-c", "prod", code=3)
    for place in (quorate.home, quorate.logs):
        assert not logins.seen_in(place), f"the JMX password is in {logins.seen_in(place)}"
        cql_logins.check_not_in(place, "**/*")


LONG = [Scenario("a_named_cluster_needs_no_other_flag", name_alone_is_enough, SHAPE)]
