"""The command `hello-restart`."""

from quorate import Args, Done, Node, Outcome, ServiceCommand, Skipped, argument, command


@command(
    name="hello-restart",
    version="0.1.0",
    summary="Drain a node, restart Cassandra on it, wait until the node is healthy",
    impact="down",
    gates=["new-process"],
    programs=["service"],
    arguments=[
        argument("unless-version", "text", "Skip nodes that run this Cassandra version"),
        ServiceCommand.argument(),
        argument(
            "wait-timeout",
            "duration",
            "Fail if the node is not healthy after this time",
            default="10m",
        ),
    ],
)
def run(node: Node, args: Args) -> Outcome:
    if node.version is not None and node.version == args.text("unless-version"):
        return Skipped(f"it runs {node.version} already")

    service = ServiceCommand(args)
    service.check(node)
    # An earlier attempt may have left the node stopped.
    if node.facts.is_up:
        node.progress("draining")
        node.nodetool("drain").check()

    node.progress("restarting")
    service.stop(node)
    service.start(node)

    node.progress("waiting until healthy")
    now = node.wait_healthy(args.duration_ms("wait-timeout"))
    return Done(f"restarted, it runs {now.version or 'an unknown version'} now")
