"""The command `hello-restart`."""

from quorate import Args, Done, Node, Outcome, Skipped, argument, command


@command(
    name="hello-restart",
    version="0.1.0",
    summary="Drain a node, restart a service on it, wait until the node is healthy",
    impact="down",
    programs=["service"],
    arguments=[
        argument("unless-version", "text", "Skip nodes that run this Cassandra version"),
        argument("service", "text", "The service to restart", default="cassandra"),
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

    node.progress("draining")
    node.nodetool("drain").check()

    service = args.text("service") or "cassandra"
    node.progress(f"restarting {service}")
    node.shell("service", service, "restart").check()

    node.progress("waiting until healthy")
    now = node.wait_healthy(args.duration_ms("wait-timeout"))
    return Done(f"restarted, it runs {now.version or 'an unknown version'} now")
