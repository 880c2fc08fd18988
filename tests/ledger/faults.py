"""The faults. Each returns when its cause is mended; whatever else is needed, quorate has to say."""

import os
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass

from node import Node
from quorate import Running

from tests.ledger.fault_cluster import disk_full, link_cut
from tests.support.waits import wait_for

# Long enough for the other nodes to mark a node as down.
OUTAGE_SECONDS = 25
STOPPED_BY_POLICY = "Stopping transports as disk_failure_policy"
CANCEL = "cancel"


@dataclass
class Scene:
    mover: Node
    peer: Node | None
    # Whether it is the job's task to start the moving node.
    is_mover_managed: bool
    job: Running | None

    def start_again(self, node: Node) -> None:
        """Starts a node that has died, unless that is up to the job."""
        if node is not self.mover or not self.is_mover_managed:
            start(node)


def start(node: Node) -> None:
    starts = node.count_logged("Startup complete")
    node.service("start")
    wait_for(f"{node} to start", lambda: node.count_logged("Startup complete") > starts or not node.pid())


def kill(scene: Scene, node: Node) -> None:
    node.kill()
    time.sleep(OUTAGE_SECONDS)
    if not node.pid():
        scene.start_again(node)


def restart(scene: Scene, node: Node) -> None:
    """As systemd does after the kernel has killed Cassandra for its memory."""
    node.kill()
    start(node)


def freeze(scene: Scene, node: Node) -> None:
    pid = wait_for(f"{node} to have a process", node.pid)
    os.kill(pid, signal.SIGSTOP)
    try:
        time.sleep(OUTAGE_SECONDS)
    finally:
        if node.pid() == pid:
            os.kill(pid, signal.SIGCONT)


def fill(scene: Scene, node: Node) -> None:
    stops = node.count_logged(STOPPED_BY_POLICY)
    with disk_full(node):
        time.sleep(OUTAGE_SECONDS)
    # Such a process does no work until its restart.
    if node.count_logged(STOPPED_BY_POLICY) > stops:
        node.kill()
    if not node.pid():
        scene.start_again(node)


def cut(scene: Scene) -> None:
    with link_cut(scene.mover, scene.peer):
        time.sleep(OUTAGE_SECONDS)


def kill_quorate(scene: Scene) -> None:
    scene.job.kill()


NODE_FAULTS: dict[str, Callable[[Scene], None]] = {
    **{
        f"{fault.__name__}-{role}": lambda scene, fault=fault, role=role: fault(scene, getattr(scene, role))
        for fault in (kill, restart, freeze, fill)
        for role in ("mover", "peer")
    },
    "cut": cut,
}
# The trial cancels the job after the kill: `quorate cancel` alone would let a running node finish.
FAULTS = NODE_FAULTS | {"kill-quorate": kill_quorate, CANCEL: kill_quorate}


def needs_peer(fault: str) -> bool:
    return fault == "cut" or fault.endswith("-peer")
