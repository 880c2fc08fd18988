"""A server repairs the cluster by itself, under load."""

import contextlib
import re
import shutil
from collections.abc import Iterator
from datetime import datetime

from tests.lifecycle.cluster_tests import create, under_load
from tests.lifecycle.lab import JOB_TIMEOUT, NAME, Host, Lab
from tests.lifecycle.ledger import Ledger
from tests.lifecycle.provider import Machine
from tests.lifecycle.ring_checks import check_ring, local
from tests.lifecycle.servers import Server, database
from tests.support.waits import wait_for

WAITS = ["start-stopped=10s", "restart-wedged=2m", "replace-dead=20s", "seeds-drift=0s", "quiet=10s"]

# A `service` that returns from a stop only once /tmp/hold is gone.
SLOW_STOP = """#!/bin/sh
/usr/local/bin/service "$@" || exit
[ "$2" = stop ] || exit 0
touch /tmp/stopped
while [ -e /tmp/hold ]; do sleep 0.2; done
"""


def machine_of(lab: Lab, host: Host) -> Machine:
    (record,) = (it for it in lab.provider.records() if it["address"] == host.address)
    return lab.provider.call("create", **record)


def starts(host: Host) -> int:
    return host.log.read_text().count("Cassandra version:")


@contextlib.contextmanager
def no_row_is_lost(lab: Lab, name: str, server: Server) -> Iterator[None]:
    """Runs the load and adds rows. At the end, each node must have all of them."""
    data_center = local(lab, lab.nodes[0])["data_center"]
    ledger = Ledger(lab, data_center)

    # Requests that wait for a dead node time out until gossip and the driver have noticed it.
    def precedes_task(failure: dict) -> bool:
        return failure["at"] < datetime.fromisoformat(server.admin.items("tasks")[-1]["created"]).timestamp()

    with under_load(lab, name, data_center, stops_nodes=True, is_excused=precedes_task), ledger.growing():
        yield

    def have_all_rows() -> bool:
        with contextlib.suppress(AssertionError):
            return not any(ledger.check(host) for host in lab.nodes)
        return False

    # A node that was down gets its rows as hints, a little later.
    with contextlib.suppress(AssertionError):
        wait_for("the hints", have_all_rows)
    for host in lab.nodes:
        ledger.check(host)
    print(f"    each node has all {len(ledger.acknowledged)} rows")


def heal_killed_node(lab: Lab) -> None:
    server, hosts = Server(lab, "killed"), lab.nodes
    before = [starts(host) for host in hosts]
    with server.running():
        server.add_cluster(WAITS)
        with no_row_is_lost(lab, "killed", server):
            lab.provider.ssh(machine_of(lab, hosts[1]), "kill -KILL $(cat /run/cassandra.pid)")
            assert server.wait_for_repair("start-stopped")["node"] == hosts[1].address
        assert len(server.admin.items("tasks")) == 1
    assert [starts(host) - count for host, count in zip(hosts, before, strict=True)] == [0, 1, 0]


def heal_stale_seed(lab: Lab) -> None:
    server, yaml = Server(lab, "seeds"), lab.nodes[0].home / "conf/cassandra.yaml"
    yaml.write_text(re.sub(r'(?m)^([ -]*seeds: *"?)', r"\g<1>198.51.100.99,", yaml.read_text()))
    with server.running():
        server.add_cluster(WAITS)
        server.wait_for_repair("seeds-drift")
    assert "198.51.100.99" not in yaml.read_text()


def check_in_spare(lab: Lab, server: Server, dead: Machine, data_center: str) -> tuple[Host, str]:
    """Does what an autoscaling group and cloud-init would. Returns the machine, and its answer."""
    machine = lab.provider.call("create", name=f"after-{dead['id']}", tag=dead["tag"], zone=dead["zone"])
    (host,) = (it for it in lab.nodes if it.address == machine["address"])
    shutil.copy(lab.tarball, host.root / "tmp")
    (host.root / "tmp/check-in").write_text(server.cli("check-in", "script"))
    token = server.cli("check-in", "token", "create", "spare", "-c", NAME, "--dc", data_center)
    (host.root / "tmp/token").write_text(token)
    script = f"""set -e
        tar -xzf /tmp/{lab.tarball.name} -C /opt
        chown -R cassandra: /opt/apache-cassandra
        ln -s apache-cassandra /opt/cassandra
        QUORATE_RACK={host.zone} QUORATE_JOIN_TOKEN_FILE=/tmp/token sh /tmp/check-in"""
    return host, lab.provider.ssh(machine, script).strip()


def heal_destroyed_machine(lab: Lab) -> None:
    server, old = Server(lab, "destroyed"), lab.nodes[-2]
    dead, before = machine_of(lab, old), local(lab, old)
    with server.running():
        server.add_cluster(WAITS)
        with no_row_is_lost(lab, "destroyed", server):
            lab.provider.call("delete", **dead)
            (finding,) = wait_for("a finding", lambda: server.admin.items("findings"), 300)
            assert finding["line"] is None and not server.admin.items("tasks"), finding
            # Only its check-in tells the server this machine's host key.
            new, answer = check_in_spare(lab, server, dead, before["data_center"])
            assert answer == "replacement", answer
            server.wait_for_repair("replace-dead")
        wait_for("the machine to be a member", lambda: server.admin.items("check-ins")[0]["state"] == "known")
    assert local(lab, new) == before, f"{new.address} lacks the tokens of its predecessor"
    # Later tests need its host key too.
    machine = machine_of(lab, new)
    with open(lab.home / "machines" / dead["tag"] / "known_hosts", "a") as known_hosts:
        known_hosts.write(f'{new.address} {machine["host-keys"][0]} {machine["id"]}\n')
    check_ring(lab, before["data_center"], len(before["tokens"]))


def heal_after_leader_dies(lab: Lab) -> None:
    hosts, leader, standby = lab.nodes, Server(lab, "leader"), Server(lab, "standby")
    before, standby.token_file = [starts(host) for host in hosts], leader.token_file
    with contextlib.ExitStack() as stack:
        options = ("--database", stack.enter_context(database()), "--name")
        process = stack.enter_context(leader.running(*options, "leader", listen="127.0.0.1"))
        leader.add_cluster(WAITS)
        stack.enter_context(standby.running(*options, "standby", listen="127.0.0.1"))

        def pool() -> tuple[str, list[str]]:
            (found,) = standby.admin.get("servers")["pools"]
            return found["leader"], found["standbys"]

        wait_for("the standby", lambda: pool() == ("leader", ["standby"]))
        for host in hosts:
            stack.callback((host.home / "bin/service").unlink)
            (host.home / "bin/service").write_text(SLOW_STOP)
            (host.home / "bin/service").chmod(0o755)
            (host.root / "tmp/stopped").unlink(missing_ok=True)
            (host.root / "tmp/hold").touch()
        with no_row_is_lost(lab, "leader", standby):
            task = leader.admin.submit(NAME, "restart")
            (stopped,) = wait_for("a stop", lambda: [it for it in hosts if (it.root / "tmp/stopped").exists()], 300)
            process.kill()
            for host in hosts:
                (host.root / "tmp/hold").unlink()
            wait_for("the take-over", lambda: pool()[0] == "standby")
            print(f"    the leader died while {stopped.address} was stopped")
            standby.admin.wait_for_task(task, seconds=JOB_TIMEOUT)
            standby.wait_until_healthy()
        assert [it["id"] for it in standby.admin.items("tasks")] == [task], "a rule has acted beside the job"
    assert [starts(host) - count for host, count in zip(hosts, before, strict=True)] == [1, 1, 1]


TESTS = {it.__name__: it for it in (heal_killed_node, heal_stale_seed, heal_destroyed_machine, heal_after_leader_dies)}


def run(name: str, lab: Lab) -> None:
    if not lab.nodes:
        create(lab)
    TESTS[name](lab)
