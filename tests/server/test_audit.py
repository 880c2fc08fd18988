"""Archives of the audit log, and a database that an older release still uses."""

import json
import signal
import subprocess
from pathlib import Path

import pytest

from tests.server.ground import Ground
from tests.support.client import Client
from tests.support.homes import environment
from tests.support.paths import ROOT
from tests.support.servers import Server
from tests.support.waits import wait_for


def audit(server: Server, *words: str | Path, code: int = 0) -> subprocess.CompletedProcess[str]:
    done = server.run("audit", *words, QUORATE_SERVER=server.url, QUORATE_TOKEN=str(server.admin.token))
    assert done.returncode == code, done
    return done


def head_of(server: Server) -> str:
    return "{seq}:{hash}".format(**server.admin.get("audit?tail=true&limit=1")["items"][0])


def test_archives_verify_with_and_without_the_server(ground: Ground) -> None:
    first, second = ground.directory / "first", ground.directory / "second"
    with ground.server() as server:
        head = head_of(server)
        assert "no file was written" in audit(server, "archive", first).stdout
        audit(server, "archive", first, "--head", f"1:{'0' * 64}", code=3)
        assert not first.exists()
        assert "moved entries 1 to" in audit(server, "archive", first, "--head", head).stdout
        assert "finished archive" in audit(server, "archive", first, code=3).stderr

        # This is the file of a command that was killed before it told the server.
        after = server.admin.get("audit/archive")
        entry = server.admin.get("audit?cursor=0")["items"][0]
        end = {"seq": entry["seq"], "hash": entry["hash"]}
        lines = [{"quorate-audit": {"format": 1, "after": after}}, {"entry": end | {"body": entry["body"]}}]
        second.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        assert "cut off" in audit(server, "archive", second, "--until", "2999-01-01", code=3).stderr
        second.write_text(f"{second.read_text()}{json.dumps({'end': end})}\n")
        audit(server, "archive", second, "--until", "2999-01-01")
        assert server.admin.get("audit/archive") == end

        assert "name their archives" in audit(server, "verify").stdout
        audit(server, "verify", "--head", head, code=2)
        audit(server, "verify", first, code=2)
        assert "verified entries 1 to" in audit(server, "verify", second, first, "--head", head).stdout
    assert server.run("audit", "verify", first, second).returncode == 0
    first.write_text(first.read_text().replace("admin", "other"))
    broken = server.run("audit", "verify", first, second)
    assert broken.returncode == 1 and f"failed in {first}" in broken.stderr, broken


def test_pause_tells_a_typo_from_a_token_without_work(ground: Ground) -> None:
    with ground.server() as server:
        login = {"QUORATE_SERVER": server.url, "QUORATE_TOKEN_FILE": str(server.home / "server/admin-token")}
        server.admin.request("POST", "tokens", {"name": "gone", "role": "viewer", "person": "ann@x"}).expect(201)
        server.admin.request("DELETE", "tokens/gone").expect(204)
        for name in ("admin", "gone", "Ann@x"):
            done = server.run("token", "pause", name, **login)
            assert done.returncode == 0 and "has no schedule" in done.stdout, done
        typo = server.run("token", "pause", "ann", **login)
        assert typo.returncode == 3 and "no token or person" in typo.stderr, typo


def test_late_standbys_take_an_archive_for_no_rollback(ground: Ground) -> None:
    postgres, name = ground.postgres, ground.database
    leader, frozen, stopped = (
        ground.server_in(ground.directory / own, *postgres.options(name), "--name", own) for own in "abc"
    )
    with leader, frozen, stopped:
        assert stopped.stop() == 0
        frozen.send_signal(signal.SIGSTOP)
        token = leader.admin.create_token("new", "admin").token
        head = head_of(leader)
        audit(leader, "archive", ground.directory / "archive", "--head", head)
        wait_for("the deletion", lambda: postgres.sql("SELECT min(seq) FROM record", name) == head.split(":")[:1])
        frozen.send_signal(signal.SIGCONT)
        frozen.wait_for_log("archived before this server saw them")
        stopped.start()
        for server in (frozen, stopped):
            assert Client(server.url, token).get("audit/state")["differences"] == []
            assert "rolled back" not in server.log()
    assert postgres.sql("SELECT has_table_privilege('quorate', 'record', 'UPDATE, DELETE')", name) == ["f"]


@pytest.mark.parametrize(
    ("release", "entry"),
    [("1d9d2f63", "1000, '', '', NULL"), ("93571e54", "1000, '', '', NULL, 'refused', 1, NULL, NULL")],
    ids=["schema_1", "schema_2"],
)
def test_upgrade_waits_for_an_older_server_and_then_shuts_it_out(ground: Ground, release: str, entry: str) -> None:
    def sql(statements: str) -> list[str]:
        return ground.postgres.sql(f"SET ROLE quorate; {statements}", ground.database)

    def start_waiting() -> None:
        server.spawn([server.quorate, "serve", "--listen", server.listen, *server.options], environment(server.home))
        server.wait_for_log("waiting for the servers of an older quorate to stop: old;")

    sql((ROOT / "tests/golden" / release / "postgres.sql").read_text())
    sql("DELETE FROM server")
    entries = sql("SELECT seq, hash, body FROM record ORDER BY seq")
    sql("INSERT INTO server VALUES ('old', 7, now(), now() + interval '1 hour', '{}')")
    sql("INSERT INTO pool VALUES ('far', 7, 1)")
    state = "SELECT version, (SELECT max(seq) FROM record), name, check_leader('far', 7, 1) FROM quorate, server"
    before = sql(state)
    # In a pool of its own, it leaves the sample's cluster alone.
    server = ground.server_in(ground.directory, *ground.postgres.options(ground.database), "--pool", "own")
    missing = str(ground.directory / "missing")
    refused = server.run("serve", *server.options, "--webhook-url-file", missing, "--webhook-secret-file", missing)
    assert refused.returncode != 0 and f"cannot use {missing}" in refused.stderr, refused
    try:
        start_waiting()
        assert server.stop() == 0
        start_waiting()
        assert sql(state) == before
        sql("UPDATE server SET until = now()")
        server.wait_for_log("leads pool own")
    finally:
        server.kill()
    assert sql("SELECT version FROM quorate") == ["3"]
    assert sql("SELECT seq, hash, body FROM record WHERE version = 0 ORDER BY seq") == entries
    assert sql("SELECT DISTINCT version FROM record ORDER BY 1") == ["0", "3"]
    # These are the statements with which that release writes a change, and a job.
    with pytest.raises(AssertionError, match="not-null"):
        sql(f"INSERT INTO record VALUES ({entry})")
    with pytest.raises(AssertionError, match="no longer leads"):
        sql("SELECT check_leader('far', 7, 1)")
