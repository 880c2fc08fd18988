"""Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls."""

from typing import Any

from quorate import NODETOOL_CALL, Args, Done, Failure, Node, Outcome, Skipped, argument, command


def plan(_args: Args, context: dict[str, Any]) -> list[dict[str, Any]]:
    if keys := context["new-hosts"]:
        change = {"kind": "join", "stall-ms": 5}
        return [
            {"name": "join", "select": {"keys": keys}, "change": change, "if-stopped": "shrink"},
            {"name": "cleanup", "needs-stable-ring": True},
        ]
    return [{"name": "work", "claims": True}]


@command(
    name="interfaces",
    version="0.1.0",
    summary="Any",
    impact="none",
    arguments=[
        argument("jar", "upload", "Any"),
        argument("rest", "duration", "Any", tunable=True),
        argument("add", "file", "Any", new_hosts=True),
    ],
    plan=plan,
)
def run(node: Node, args: Args) -> Outcome:
    if peers := node.new_hosts:
        text = node.read_peer(peers[0], "/conf", 2**32).decode()
        call = node.peer_script(peers[0], "df", text, NODETOOL_CALL, timeout_ms=5)
        return Done(call.check().stdout.text)
    jar = args.upload("jar")
    if jar is None:
        return lock_ranges(node, args)
    files = node.files
    if files.stat("/conf") is None:
        return Skipped("no file")
    old = files.read("/conf", 2**32)
    new = files.write_atomic("/conf", old.data + b"\xff", replaces=old.facts.sha256, backup="/old")
    files.put(jar.sha256, f"{jar.rest}/{jar.name}", mode="644", render=True)
    files.copy("/conf", "/copy", dry_run=True)
    files.remove("/old", old.facts.sha256 or "")
    return Done(f"{old.text} {new.size} {new.mode} {new.modified_ms}")


def lock_ranges(node: Node, args: Args) -> Outcome:
    replicas = node.replicas
    for keyspace in replicas.keyspaces():
        for one in replicas.ranges(keyspace.name):
            claimed = replicas.claim(one.replicas, gates=["no-repair"], patience_ms=5)
            if claimed.down:
                raise Failure("down", claimed.down[0])
            for unmet in claimed.unmet:
                node.log(f"{one.start} {one.end} {unmet.node} {unmet.value}")
            replicas.release(node.tuned(args).duration_ms("rest") or 0)
    live = node.refresh().live
    return Done(f"boot {live and live.boot}")
