"""`quorate serve` on a real cluster: a scheduled restart outlives the server, and health is reported."""

import json
import os
import shlex
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

from cluster import Cluster
from node import Node
from quorate import Quorate
from scenarios import RESTART_TIMEOUT, RUN_TIMEOUT, Scenario, say
from traffic import Traffic
from watch import Watch

from tests.support.servers import Server
from tests.support.waits import wait_for

NAME = "prod"


def new_server(cluster: Cluster, quorate: Quorate, test: str) -> Server:
    return Server(quorate.binary, cluster.directory / f"server-{test}", "--probe-interval", "1s")


def add_cluster(server: Server, cluster: Cluster, more: dict[str, Any] | None = None) -> None:
    """Saves the cluster, and waits until the health monitor has seen all nodes up."""
    server.write_secret("ssh_config", cluster.ssh_config.read_text())
    settings = {"seed-host": [node.address for node in cluster.nodes], "ssh-config": "ssh_config", "stable": "2s"}
    server.admin.request("PUT", f"clusters/{NAME}", {"settings": settings | (more or {})}).expect(201)
    for node in cluster.nodes:
        wait_for_health(server, node, state="UP")


def wait_for_health(server: Server, node: Node, **wanted: object) -> dict[str, Any]:
    def find() -> dict[str, Any] | None:
        nodes = server.admin.get(f"clusters/{NAME}/health")["nodes"]
        return next((it for it in nodes if it["address"] == node.address and wanted.items() <= it.items()), None)

    return wait_for(f"{node} to have {wanted}; see {server.log_file}", find, RUN_TIMEOUT)


def events(server: Server, name: str) -> list[dict[str, Any]]:
    return [it["event"] for it in server.admin.items("audit?limit=1000") if it["event"]["event"] == name]


def schedule_restart(server: Server) -> None:
    """Saves a daily restart that is due in 20 to 80 s. Saving it compiles the command."""
    due = datetime.fromtimestamp(time.time() + 80, UTC)
    body = {"cluster": NAME, "request": {"command": "restart"}, "cron": f"{due.minute} {due.hour} * * *", "zone": "UTC"}
    server.admin.request("PUT", "schedules/nightly", body).expect(201)
    assert time.time() < due.replace(second=0, microsecond=0).timestamp(), "the schedule was saved too late"


def wait_for_stopped_node(server: Server, nodes: list[Node]) -> Node:
    """Polls fast, because the job starts the node again at once."""
    deadline = time.monotonic() + RESTART_TIMEOUT
    while not (stopped := [node for node in nodes if node.pid() is None]):
        assert server.is_running() and time.monotonic() < deadline, f"no node was stopped; see {server.log_file}"
        time.sleep(0.002)
    return stopped[0]


def scheduled_restart_outlives_server(cluster: Cluster, quorate: Quorate) -> None:
    with new_server(cluster, quorate, "restart") as server:
        with Traffic(cluster, "server-killed") as traffic, Watch(cluster.nodes) as watch:
            began = time.monotonic()
            add_cluster(server, cluster)
            schedule_restart(server)
            stopped = wait_for_stopped_node(server, cluster.nodes)
            server.kill()
            others = [node for node in cluster.nodes if node is not stopped]
            cluster.wait_shown({node.address: "UN" for node in others} | {stopped.address: "DN"}, others)
            assert stopped.pid() is None, f"the server was killed too late: {stopped} has been started"
            server.start()
            (task,) = server.admin.items("tasks")
            assert task["schedule"] == "nightly", task
            server.admin.wait_for_task(task["id"], seconds=RESTART_TIMEOUT)
            seconds = time.monotonic() - began
        say(f"killed the server while {stopped} was stopped: {watch}")
        watch.check_one_restart_each()
        traffic.check_goodbyes_alone(seconds)
        assert [it["task"] for it in events(server, "task-interrupted")] == [task["id"]]
        assert server.admin.get("schedules/nightly")["last_result"] == "done"
        for node in cluster.nodes:
            wait_for_health(server, node, state="UP", alarm=False)
        expected = {it["node"] for it in events(server, "health") if it["state"] == "DOWN" and it["expected"]}
        assert expected == {node.address for node in cluster.nodes}, f"only {expected} were DOWN as expected"
        # A busy machine can make any node time out, and `stopped` was down without a running job.
        states: dict[str, str] = {}
        for event in (it["event"] for it in server.admin.items("audit?limit=1000")):
            if event["event"] == "health":
                states[event["node"]] = event["state"]
            elif event["event"] == "alarm":
                down = [node for node in event["nodes"] if states[node] == "DOWN" and node != stopped.address]
                assert not down, f"the restart raised an alarm: {event}"
    cluster.wait_up()


def frozen_node_times_out(cluster: Cluster, quorate: Quorate) -> None:
    """The kernel still accepts connections for a frozen process, so only `OPTIONS` shows it."""
    *others, victim = cluster.nodes
    with new_server(cluster, quorate, "frozen") as server:
        add_cluster(server, cluster)
        pid, began = victim.pid(), time.monotonic()
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for_health(server, victim, state="TIMEOUT", expected=False)
            say(f"{victim} was TIMEOUT after {time.monotonic() - began:.1f} s, with a probe every second")
            wait_for_health(server, victim, state="TIMEOUT", alarm=True)
            for node in others:
                wait_for_health(server, node, state="UP", alarm=False)
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_for_health(server, victim, state="UP", alarm=False)
    cluster.wait_up()


@contextmanager
def own_processes_only(node: Node) -> Iterator[None]:
    """Hides the other nodes from a login's search for Cassandra. Healing starts none beside a running one."""
    wrapper, grep, own = node.directory / "bin/grep", shutil.which("grep"), shlex.quote(f"{node.directory}/")
    wrapper.write_text(f'#!/bin/sh\n[ "$1" = -Els ] || exec {grep} "$@"\n{grep} "$@" | xargs -r {grep} -Fls {own}\n')
    wrapper.chmod(0o755)
    try:
        yield
    finally:
        wrapper.unlink()


def healing_leaves_a_marked_node_alone(cluster: Cluster, quorate: Quorate) -> None:
    """The jobs run without the server, which learns of the mark only from the nodes."""
    seed, neighbour, node = cluster.nodes[:3]
    # Without a user keyspace, there is no quorum that the neighbour's restart could cost.
    replication = {"class": "NetworkTopologyStrategy", "dc1": 3}
    cluster.execute(f"CREATE KEYSPACE IF NOT EXISTS marked WITH replication = {replication}")
    login = ("-F", str(cluster.ssh_config), "--seed-host", seed.address)

    def on_node(verb: str, *args: str, code: int = 0) -> str:
        return quorate.call("node", verb, node.address, *login, *args, code=code).stdout

    def show(code: int = 0) -> dict[str, Any]:
        return json.loads(on_node("show", "--output", "json", code=code))["nodes"][0]

    with new_server(cluster, quorate, "maintenance") as server, own_processes_only(node):
        add_cluster(server, cluster, {"heal": ["start-stopped=act"], "heal-wait": ["start-stopped=2s", "quiet=0s"]})
        shown = show()
        assert (shown["state"], shown["mode"], shown["streams"]) == ("up", "NORMAL", []), shown
        assert shown["load_bytes"] > 0 and "data" in shown["disks"][0]["holds"] and shown["snapshots"] is not None

        on_node("stop", "--reason", "new fan")
        assert node.pid() is None and seed.statuses()[node.address] == "DN"
        assert "new fan" in wait_for_health(server, node, state="DOWN", expected=True)["problem"]
        shown = show(code=1)
        assert (shown["state"], shown["cause"]["kind"]) == ("down", "clean-stop"), shown
        assert shown["maintenance"]["reason"] == "new fan" and "node start" in shown["next"][0]["command"], shown
        assert "Announcing shutdown" in on_node("log", "--lines", "500")

        pid = neighbour.pid()
        refusal = quorate.look("restart", "--node", neighbour.address, code=3).stderr
        assert "in maintenance" in refusal and f"node start {node.address}" in refusal, refusal
        assert neighbour.pid() == pid
        assert not [alarm for alarm in events(server, "alarm") if node.address in alarm["nodes"]]

        def is_held_by_mark_alone() -> bool:
            holds = [hold["text"] for finding in server.admin.items("findings") for hold in finding["holds"]]
            return len(holds) == 1 and "in maintenance" in holds[0]

        on_node("stop", "--for", "1s")
        wait_for_health(server, node, state="DOWN", alarm=True)
        wait_for(f"a finding that only the mark holds; see {server.log_file}", is_held_by_mark_alone, RUN_TIMEOUT)
        assert node.pid() is None and not server.admin.items("tasks")

        assert "its maintenance has ended" in on_node("start", "--stable", "2s")
        wait_for_health(server, node, state="UP", alarm=False)
        shown = show()
        assert shown["cause"] is None and shown["maintenance"] is None and not server.admin.items("tasks"), shown

        # The same stop without a mark is healed.
        node.tell("drain")
        node.service("stop")
        (task,) = wait_for(f"self-healing; see {server.log_file}", lambda: server.admin.items("tasks"), RUN_TIMEOUT)
        assert task["by"] == "heal:start-stopped", task
        server.admin.wait_for_task(task["id"], seconds=RESTART_TIMEOUT)
    cluster.wait_up()


LONG = [
    Scenario("server_leaves_a_node_in_maintenance_alone", healing_leaves_a_marked_node_alone),
    Scenario("server_finishes_a_scheduled_restart_after_sigkill", scheduled_restart_outlives_server),
    Scenario("server_shows_a_frozen_node_as_timeout", frozen_node_times_out),
]
