"""Changes of the ring with plain ssh and nodetool, as a careful operator makes them: the baseline for timing.

This operator types in no time, asks all nodes at once, and sees at once when a node opens its CQL port. The node that
changes is not a seed. `cluster.nodes` holds the live members before the change; the caller updates it.
"""

import concurrent.futures
import re
import subprocess
import time

from cluster import Cluster
from node import Node, NodeFault

TIMEOUT_S = 600
ENVIRONMENT_FILE = '"$CASSANDRA_CONF/cassandra-env.sh"'


class Operator:
    """Runs the procedures on one cluster."""

    def __init__(self, cluster: Cluster):
        self.cluster = cluster

    def ssh(self, node: Node, command: str, stdin: str = "") -> str:
        """Runs a command that has to succeed, and returns its output."""
        words = ["ssh", "-F", str(self.cluster.ssh_config), node.address, command]
        answer = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        if answer.returncode != 0:
            raise NodeFault(f"{node}: {command}: {(answer.stdout + answer.stderr).strip()[:500]}")
        return answer.stdout

    def on_all(self, nodes: list[Node], command: str) -> list[str]:
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            return list(pool.map(lambda node: self.ssh(node, command), nodes))

    def wait_for_ring(self, live: list[Node], dead: Node | None = None) -> str:
        """Waits until every live node lists just these nodes. Returns one output of `status`."""
        wanted = {("UN", node.address) for node in live} | ({("DN", dead.address)} if dead else set())
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            views = self.on_all(live, "nodetool status")
            if all(set(re.findall(r"^([UD?][NJLM]) +(\S+)", view, re.MULTILINE)) == wanted for view in views):
                return views[0]
            if time.monotonic() > deadline:
                raise NodeFault(f"the nodes do not show {wanted}: {views}")

    def check_cluster(self, dead: Node | None = None) -> str:
        """Checks all views and the schema. Returns one output of `status`."""
        status = self.wait_for_ring(self.cluster.nodes, dead)
        description = self.ssh(self.cluster.nodes[0], "nodetool describecluster")
        assert len(re.findall(r"[0-9a-f-]{36}: \[", description)) == 1, description
        return status

    def check_no_seed(self, node: Node) -> None:
        lists = self.on_all(self.cluster.nodes, 'grep seeds: "$CASSANDRA_CONF/cassandra.yaml"')
        assert not re.search(rf"{re.escape(node.address)}\b", "".join(lists)), f"{node} is a seed: {lists}"

    def edit_seeds(self, substitution: str) -> None:
        edit = f"sed -i '/seeds:/{substitution}' \"$CASSANDRA_CONF/cassandra.yaml\""
        self.on_all(self.cluster.nodes, f"{edit} && nodetool reloadseeds")

    def configure(self, new: Node) -> None:
        """Checks a fresh installation and gives it the configuration of the first node."""
        donor = self.cluster.nodes[0]
        jar = f"lib/apache-cassandra-{self.cluster.shape.version}.jar"
        self.ssh(new, f'cd "$CASSANDRA_HOME" && ! service cassandra status && test ! -e data && test -e {jar}')
        for name in ("cassandra.yaml", "jvm-server.options", "cassandra-env.sh", "cassandra-rackdc.properties"):
            text = self.ssh(donor, f'cat "$CASSANDRA_CONF/{name}"').replace(str(donor.directory), str(new.directory))
            text = re.sub(r"(?m)^(listen|rpc)_address:.*", rf"\1_address: {new}", text)
            text = re.sub(r"(?m)^auto_bootstrap:.*\n", "", text)
            text = re.sub(r"(?m)^rack=.*", f"rack={new.rack}", text)
            self.ssh(new, f'cat >"$CASSANDRA_CONF/{name}"', text)
        self.ssh(new, 'rm "$CASSANDRA_CONF/cassandra-topology.properties"')

    def join(self, new: Node) -> None:
        self.ssh(new, "service cassandra start")
        self.cluster.wait_serving([new])
        self.wait_for_ring([*self.cluster.nodes, new])
        assert "Mode: NORMAL" in self.ssh(new, "nodetool netstats")

    def grow(self, new: Node) -> None:
        self.check_cluster()
        self.configure(new)
        self.join(new)
        for node in self.cluster.nodes:
            self.ssh(node, "nodetool cleanup")

    def shrink(self, leaver: Node) -> None:
        others = [node for node in self.cluster.nodes if node is not leaver]
        self.check_cluster()
        self.check_no_seed(leaver)
        self.on_all(others, 'df -Pk "$CASSANDRA_HOME/data"')
        self.ssh(leaver, "nodetool decommission")
        assert "Mode: DECOMMISSIONED" in self.ssh(leaver, "nodetool netstats")
        self.wait_for_ring(others)
        self.ssh(leaver, "service cassandra stop && systemctl disable cassandra")

    def replace(self, dead: Node, new: Node) -> None:
        self.check_cluster(dead)
        self.check_no_seed(dead)
        self.configure(new)
        flag = f'JVM_OPTS="$JVM_OPTS -Dcassandra.replace_address_first_boot={dead}"\n'
        self.ssh(new, f"cat >>{ENVIRONMENT_FILE}", flag)
        if new is dead:
            # Members gossip to such a replacement only if it is one of their seeds.
            self.edit_seeds(f's/"$/,{new}"/')
        self.join(new)
        self.ssh(new, f"sed -i /replace_address_first_boot/d {ENVIRONMENT_FILE}")
        self.ssh(new, "nodetool repair --full")
        if new is dead:
            self.edit_seeds(f"s/,{new}//")

    def remove_node(self, dead: Node) -> None:
        (host_id,) = re.findall(r"(?m)^DN .* ([0-9a-f-]{36}) ", self.check_cluster(dead))
        self.check_no_seed(dead)
        self.ssh(self.cluster.nodes[0], f"nodetool removenode {host_id}")
        self.wait_for_ring(self.cluster.nodes)
        for node in self.cluster.nodes:
            self.ssh(node, "nodetool repair --full -pr")

    def assassinate(self, dead: Node, host_id: str) -> None:
        assert re.search(rf"(?m)^DN .* {host_id} ", self.check_cluster(dead)), f"{host_id} is not the dead node"
        self.ssh(self.cluster.nodes[0], f"nodetool assassinate {dead}")
        self.wait_for_ring(self.cluster.nodes)
        for gossip in self.on_all(self.cluster.nodes, "nodetool gossipinfo"):
            assert re.search(rf"/{re.escape(dead.address)}\n(  .*\n)*  STATUS\w*:\d+:LEFT", gossip), gossip
