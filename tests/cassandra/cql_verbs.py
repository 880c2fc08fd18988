"""`quorate cql` and `quorate stress`: every type, paging, errors, and the keyspace of the load."""

import json
from typing import Any

from cluster import Cluster
from events import JSON
from quorate import Quorate
from scenarios import Scenario, kill_until_seen

UUID = "123e4567-e89b-12d3-a456-426614174000"

# The type of a column, a literal, and the JSON that must come back. The table shows each literal
# as it is written here, without the quotes around a single value.
VALUES: list[tuple[str, str, Any]] = [
    ("ascii", "'plain'", "plain"),
    ("text", "'größer <b>'", "größer <b>"),
    ("bigint", "-9223372036854775808", -(2**63)),
    ("int", "-7", -7),
    ("smallint", "-32768", -32768),
    ("tinyint", "127", 127),
    ("varint", "-123456789012345678901234567890", "-123456789012345678901234567890"),
    ("decimal", "-0.0012300", "-0.0012300"),
    ("float", "0.1", 0.1),
    ("double", "-Infinity", "-Infinity"),
    ("boolean", "true", True),
    ("blob", "0x00ff", "0x00ff"),
    ("uuid", UUID, UUID),
    ("timeuuid", UUID, UUID),
    ("inet", "'2001:db8::1'", "2001:db8::1"),
    ("timestamp", "'1969-07-20T20:17:40.123Z'", "1969-07-20T20:17:40.123Z"),
    ("date", "'1900-02-28'", "1900-02-28"),
    ("time", "'23:59:59.123456789'", "23:59:59.123456789"),
    ("duration", "-1y2mo3d4h5m6s7ms8us9ns", "-1y2mo3d4h5m6s7ms8us9ns"),
    ("list<duration>", "[1d, 2h]", ["1d", "2h"]),
    ("set<text>", "{'a', 'it''s'}", ["a", "it's"]),
    ("map<int, frozen<list<date>>>", "{1: ['2020-02-29']}", {"1": ["2020-02-29"]}),
    ("tuple<int, text, boolean>", "(1, null, false)", [1, None, False]),
    ("frozen<point>", "{x: 1, tags: ['a']}", {"x": 1, "tags": ["a"]}),
    ("vector<float, 3>", "[1.5, -2.0, 0.0]", [1.5, -2.0, 0.0]),
    ("vector<text, 2>", "['a', 'bc']", ["a", "bc"]),
    ("vector<smallint, 2>", "[1, 2]", [1, 2]),
    ("vector<time, 1>", "['01:02:03.000000000']", ["01:02:03.000000000"]),
    ("vector<frozen<point>, 1>", "[{x: 2, tags: null}]", [{"x": 2, "tags": None}]),
]

ROWS = 250


def results(quorate: Quorate, *args: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in quorate.look("cql", *args, *JSON).stdout.splitlines()]


def check_types(quorate: Quorate) -> None:
    names = ", ".join(f"c{index}" for index in range(len(VALUES)))
    columns = ", ".join(f"c{index} {kind}" for index, (kind, _, _) in enumerate(VALUES))
    select = f"SELECT {names} FROM verbs.types"
    script = f"""
        CREATE KEYSPACE verbs WITH replication = {{'class': 'NetworkTopologyStrategy', 'dc1': 3}};
        USE verbs; -- a comment; with a semicolon
        CREATE TYPE point (x int, tags list<text>);
        CREATE TABLE types (id int PRIMARY KEY, {columns});
        CREATE TABLE counts (id int PRIMARY KEY, n counter);
        INSERT INTO types (id, {names}) VALUES (0, {", ".join(literal for _, literal, _ in VALUES)});
        UPDATE counts SET n = n + 5 WHERE id = 0;
        INSERT INTO types (id) VALUES (0) IF NOT EXISTS;
        SELECT n FROM counts;
        {select}"""
    *_, conditional, counted, selected = results(quorate, script)
    assert conditional["rows"][0][0] is False and counted["rows"] == [[5]], (conditional, counted)
    assert selected["rows"] == [[value for _, _, value in VALUES]], selected
    text = quorate.look("cql", f"{select}; DESCRIBE TYPE verbs.point").stdout
    cells = [cell.strip() for cell in text.splitlines()[2].split("|")]
    assert cells == [literal.strip("'") for _, literal, _ in VALUES], cells
    assert "CREATE TYPE verbs.point (\n" in text, text


def check_paging(quorate: Quorate) -> None:
    inserts = "".join(f"INSERT INTO types (id) VALUES ({row});" for row in range(1, ROWS))
    script = f"BEGIN UNLOGGED BATCH {inserts} APPLY BATCH; SELECT id FROM types"
    batch, whole = results(quorate, script, "-k", "verbs", "--page-size", "7", "--limit", str(ROWS))
    assert any("Unlogged batch covering" in warning for warning in batch["warnings"]), batch
    assert sorted(whole["rows"]) == [[row] for row in range(ROWS)] and not whole["truncated"], whole
    (cut,) = results(quorate, "SELECT id FROM verbs.types", "--limit", str(ROWS - 1))
    assert cut["rows"] == whole["rows"][:-1] and cut["truncated"], cut


def check_errors(cluster: Cluster, quorate: Quorate) -> None:
    said = quorate.look("cql", "USE verbs; SELECT nothing FROM types; DROP TABLE types", code=1).stderr
    assert "statement 2 of 3 failed: invalid request: Undefined column name nothing" in said, said
    file = cluster.directory / "role.cql"
    file.write_text("CREATE ROLE bob WITH PASSWORD 'Mn7secret'")
    said = quorate.look("cql", "-vvvv", "-f", str(file), code=1).stderr
    assert "syntax error" in said and "Mn7secret" not in said, said


def statements_round_trip(cluster: Cluster, quorate: Quorate) -> None:
    check_types(quorate)
    check_paging(quorate)
    check_errors(cluster, quorate)


def stress_counts_failures(cluster: Cluster, quorate: Quorate) -> None:
    """Without this, a stress that never fails proves nothing."""
    quorate.look("stress", "--duration", "1s")
    kill_until_seen(cluster, cluster.nodes[-1])
    lines = quorate.look("stress", "--duration", "1s", "--consistency", "ALL", *JSON, code=1).stdout.splitlines()
    summary = json.loads(lines[-1])
    assert summary["failed"] == summary["requests"] == 100, summary
    assert "replicas needed: 3, up: 2" in summary["failure_causes"][0]["text"], summary
    assert "is DN" in quorate.look("stress", "--remove", code=3).stderr
    cluster.restore()
    # These nodes have no auto_snapshot. The advice on snapshots must work all the same.
    node = cluster.nodes[0]
    node.tell("snapshot", "-t", "of-stress", "quorate_stress")
    said = quorate.look("stress", "--remove").stdout
    assert "dropped keyspace" in said and "of-stress" in node.snapshots(), said
    node.tell(*said.split("nodetool ")[1].split())
    assert "of-stress" not in node.snapshots()


LONG = [
    Scenario("cql_statements_return_every_type", statements_round_trip),
    Scenario("stress_counts_failures_and_removes_its_keyspace", stress_counts_failures),
]
