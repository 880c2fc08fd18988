"""Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls."""

from quorate import (
    NODETOOL_CALL,
    RANDOM_PASSWORD,
    Args,
    CqlLogin,
    CqlOptions,
    Done,
    Failure,
    Node,
    Outcome,
    Skipped,
    argument,
    bean_property,
    command,
    quote_name,
    quote_string,
)
from quorate.contract import PlanContext, RingChange, Stage


def plan(_args: Args, context: PlanContext) -> list[Stage]:
    if context["cluster"] == "cloud":
        return [
            {"name": "machines", "new-machines": [{"data-center": "dc2", "rack": "a"}], "needs-provider": True},
            {"name": "leave", "change": {"kind": "leave", "whole-data-center": True}, "without-clients": True},
            {"name": "delete", "cluster-change": "delete"},
        ]
    if keys := context["new-hosts"]:
        change: RingChange = {"kind": "join", "stall-ms": 5}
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
    permissions=["report-repairs", "report-backups", "remote-secrets"],
    beans=["d:*"],
    jmx_operations=["count-repairs"],
    writable_attributes=[("org.apache.cassandra.db:*", "Value")],
    saved_settings=["concurrent_reads", "concurrent_writes"],
    settings=["concurrent_reads", "concurrent_writes"],
    help={"group": "data", "suggest-for": ["any"]},
    arguments=[
        argument("jar", "upload", "Any"),
        argument("rest", "duration", "Any", tunable=True),
        argument("add", "file", "Any", new_hosts=True),
        argument("password", "text", "Any", secret=True),
        argument("mode", "text", "Any", choices=["a", "b"], value_name="MODE", heading="More"),
    ],
    plan=plan,
    cluster_change="delete",
)
def run(node: Node, args: Args) -> Outcome:
    if node.context["stage"] == "cql":
        return lock_role(node, args)
    if node.context["stage"] == "jmx":
        return read_beans(node)
    if node.context["stage"] == "jmx-change":
        return Done(str(node.jmx.invoke("count-repairs")))
    if node.context["stage"] == "jmx-write":
        return set_attributes(node)
    if node.context["stage"] == "settings-save":
        has_changed = node.settings.save({"concurrent_reads": "64", "concurrent_writes": "8"})
        return Done("saved") if has_changed else Skipped("unchanged")
    if node.context["stage"] == "machines":
        return swap_machine(node)
    if node.context["stage"] == "repairs":
        return add_remaining(node)
    if node.context["stage"] == "backups":
        return report_backups(node)
    if node.context["stage"] == "service":
        return restart(node)
    if node.context["stage"] == "settings":
        return edit_settings(node)
    if node.context["stage"] == "results":
        return report(node)
    if node.context["stage"] == "secrets":
        return send_secret(node, args)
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


def lock_role(node: Node, args: Args) -> Outcome:
    result = node.cql.query("SELECT * FROM " + quote_name('A"b'))
    role, factors, token = result.rows[0]
    login = CqlLogin("admin", args.text("password") or "")
    options = CqlOptions(node="n2", consistency="ALL", login=login, loopback=True, timeout_ms=5)
    node.cql.execute(f"ALTER ROLE {quote_string(role)} WITH PASSWORD = {RANDOM_PASSWORD}", options)
    return Done(f"{result.columns[0]} {factors['eu-west']} {token} {result.warnings[0]}")


def read_beans(node: Node) -> Outcome:
    beans = node.jmx.names("d:*")
    failed, found = node.jmx.read([(bean, "Value") for bean in beans], node="n2", timeout_ms=5)
    assert failed.error
    return Done(f"{bean_property(beans[0], 'k')} {failed.error.code} {failed.error} {found.check()['eu-west']}")


def set_attributes(node: Node) -> Outcome:
    values: list[str | bool | int | float] = ["zä", True, -(2**63), -0.5]
    changes = [node.jmx.set("org.apache.cassandra.db:k=a", "Value", value) for value in values]
    return Done(" ".join(f"{change.before}>{change.after}" for change in changes).lower())


def swap_machine(node: Node) -> Outcome:
    new, old = node.machines.create(), node.machines.find("n2")
    if old is None:
        return Skipped("no machine")
    node.machines.stop("n2")
    node.machines.delete("n2")
    return Done(f"{new.name} {new.address} {old.id}")


def report_backups(node: Node) -> Outcome:
    context = node.backups.context()
    groups = node.backups.group_rings([context.ring])
    node.backups.report_made(complete=node.backups.job_state("j1") == "closed" and context.has_approvals)
    node.backups.report_changed([1767225600000], "removed")
    return Done(str(groups[0]))


def add_remaining(node: Node) -> Outcome:
    ring = node.repairs.ring(refresh=True)
    left = node.repairs.remaining("shop", data_center="dc1", since_ms=5)
    node.repairs.add("shop", left.ranges, 7, excluded_tables=["log"])
    return Done(f"{ring.id} {len(left.stranded)}")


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


def restart(node: Node) -> Outcome:
    node.check_may_start()
    node.stop_cassandra(drain=False)
    node.start_cassandra()
    return Done("restarted")


def edit_settings(node: Node) -> Outcome:
    paths = node.settings.paths()
    values = node.settings.read("concurrent_reads", "data_file_directories", "num_tokens", "client_encryption_options")
    has_changed = node.settings.edit({"concurrent_reads": "64", "concurrent_writes": None})
    if has_changed:
        restart(node)
    found = [paths.conf_dir, paths.yaml, paths.home, paths.log, paths.commitlog, paths.hints, paths.saved_caches]
    summary = "|".join(str(part or "") for part in [*found, *(paths.data or []), *values])
    return Done(summary) if has_changed else Skipped(summary)


def report(node: Node) -> Outcome:
    results = node.results
    results.print(" ".join(results.targets()))
    rows = [(row.node, row.status, row.value and row.value["free-bytes"]) for row in results.values("read")]
    results.print_table(["NODE", "STATUS", "FREE"], rows)
    results.set_value(results.value_of("read", "n1").value)
    results.add_finding("low")
    return Done(results.value_of("read", "n0").node)


def send_secret(node: Node, args: Args) -> Outcome:
    handle = args.text("password") or ""
    node.shell("login", secret_env={"MY_KEY": handle}, secret_stdin=handle).check()
    raise Failure("login", "no", {"remedy": "new-job", "argument": "password"})
