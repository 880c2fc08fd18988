"""The command `hello-restart`: a safe restart with one step of its own."""

from quorate import Args, Done, Node, Outcome, command


# quorate adds the flag `--service`.
@command(
    name="hello-restart",
    version="0.1.0",
    summary="Flush and restart a node",
    impact="down",
    gates=["new-process"],
    nodetool_commands=["flush"],
    roles=[],
)
def run(node: Node, args: Args) -> Outcome:
    # Your own step. An earlier attempt may have left the node stopped.
    if node.facts.is_up:
        node.nodetool("flush").check()
    node.stop_cassandra()
    node.start_cassandra()
    node.wait_healthy()
    return Done("restarted")
