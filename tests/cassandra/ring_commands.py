"""Changes of the ring by quorate, with the methods of `by_hand.Operator`, and the states in which they begin."""

import dataclasses
import time

from cluster import Cluster, Shape
from install import VERSIONS
from node import Node
from quorate import INSTEAD_OF_JMX, JOB_TIMEOUT, Quorate
from scenarios import kill_until_seen

SHAPES = {version: Shape(version=version, own_reads=True, leaving_seconds=5) for version in VERSIONS[1:]}


@dataclasses.dataclass
class Commands:
    """Runs quorate's commands, which have to succeed."""

    quorate: Quorate
    stable: str = "2s"
    kill_at: tuple[Node, str] | None = None
    """When this node logs this text, quorate is killed and the job is continued."""
    removal_flags: tuple[str, ...] = ()
    """Further flags for `shrink`, `remove-node` and `assassinate`."""

    def run(self, command: str, *args: str) -> None:
        quorate, jobs = self.quorate, self.quorate.jobs()
        seed_host = quorate.cluster.nodes[0].address
        with quorate.start(command, "--seed-host", seed_host, "--stable", self.stable, *args) as run:
            if self.kill_at is None:
                run.succeeds(JOB_TIMEOUT)
                run.check_no_fallback(INSTEAD_OF_JMX)
                return
            node, text = self.kill_at
            while not node.count_logged(text):
                assert run.process.poll() is None and time.monotonic() < run.began + JOB_TIMEOUT, run.tail()
                time.sleep(0.1)
            run.kill()
        (job,) = quorate.jobs() - jobs
        quorate.go_on(job).check_no_fallback(INSTEAD_OF_JMX)

    def new_hosts(self, line: str) -> tuple[str, str]:
        path = self.quorate.cluster.directory / "new-hosts"
        path.write_text(f"{line}\n")
        return "--new-hosts", str(path)

    def grow(self, new: Node) -> None:
        self.run("grow", *self.new_hosts(f"{new} rack={new.rack}"), "--settle", "0s")

    def shrink(self, leaver: Node) -> None:
        self.run("shrink", "--node", leaver.address, "--yes-through", "leave", *self.removal_flags)

    def replace(self, dead: Node, new: Node) -> None:
        hosts = () if new is dead else self.new_hosts(new.address)
        self.run("replace", "--node", dead.address, *hosts, "--yes-through", "join")

    def remove_node(self, dead: Node) -> None:
        self.run("remove-node", "--node", dead.address, "--yes-through", "remove", *self.removal_flags)

    def assassinate(self, dead: Node, host_id: str) -> None:
        consent = ("--accept-data-loss", host_id, "--yes-through", "assassinate")
        self.run("assassinate", "--node", dead.address, *consent, *self.removal_flags)


def fresh_host(cluster: Cluster, neighbour: Node) -> Node:
    """Returns a new host for the neighbour's rack, with Cassandra installed but not configured."""
    host = cluster.add_spare(neighbour)
    host.reinstall()
    return host


def fourth_node(cluster: Cluster) -> Node:
    """Returns the fourth member. If there is none, one joins the quickest way: without the rows written so far."""
    if len(cluster.nodes) == 3:
        cluster.nodes.append(cluster.add_spare(cluster.nodes[0], bootstrap=False))
        cluster.restore()
    return cluster.nodes[3]


def destroy(cluster: Cluster, node: Node) -> None:
    """Kills a member and reinstalls its host. Returns when all others show it down."""
    kill_until_seen(cluster, node)
    cluster.nodes.remove(node)
    node.reinstall()
