"""Webhooks are signed, and arrive in order and at least once."""

import base64
import hmac
import time
from pathlib import Path

from tests.server.ground import NO_NODE, Ground, add_idle_cluster, suspend
from tests.server.mocks import Receiver, webhook_options
from tests.support.waits import wait_for


def test_url_in_place_of_its_file_is_not_repeated(ground: Ground) -> None:
    options = ["--webhook-url-file", "https://hooks.invalid/s3cret", "--webhook-secret-file", "key"]
    done = ground.server_in(ground.directory).run("serve", "--listen", "127.0.0.1:0", *options)
    assert done.returncode == 2 and "takes a file, not a URL" in done.stderr, done
    assert "s3cret" not in done.stdout + done.stderr


def test_delivery_survives_failures_and_restart(ground: Ground) -> None:
    key, began = bytes(range(32)), int(time.time())
    with Receiver(status=500) as receiver:
        options = webhook_options(ground.directory, f"http://127.0.0.1:{receiver.port}/hook", key)

        def accepted() -> list[str]:
            return [it.json["event"] for it in receiver.posts if it.status == 200 and "pool" not in it.json]

        with ground.server(*options) as server:
            add_idle_cluster(server.admin, "idle")
            wait_for("a second try", lambda: len(receiver.posts) >= 2)
            receiver.status = 200
            wait_for("both events", lambda: "suspended" in accepted())
            receiver.status = 503
            server.admin.request("DELETE", "clusters/idle/suspension").expect(204)
            wait_for("a failed try", lambda: receiver.posts[-1].status == 503)
            server.kill()
            receiver.status = 200
            server.start()
            wait_for("the event of the second start", lambda: accepted().count("server-started") == 2)
            assert accepted() == ["server-started", "suspended", "suspension-ended", "server-started"]
            hashes = {it["seq"]: it["hash"] for it in server.admin.items("audit")}
    for post in receiver.posts:
        name, seconds, seq = post.headers["webhook-id"], post.headers["webhook-timestamp"], post.json["seq"]
        tag = hmac.digest(key, f"{name}.{seconds}.".encode() + post.body, "sha256")
        assert post.headers["webhook-signature"] == f"v1,{base64.b64encode(tag).decode()}"
        assert post.path == "/hook" and began <= int(seconds) <= time.time()
        assert post.json["audit_head"] == f"{seq}:{hashes[seq]}"
    # A repeat has the id and the body of the first try.
    tries = {(it.headers["webhook-id"], it.body) for it in receiver.posts if "pool" not in it.json}
    assert len(tries) == len(dict(tries)) == 4, tries


def team_webhooks(directory: Path, **receivers: Receiver) -> Path:
    """Writes a webhook for each team's label, as an editor on Windows would."""
    entries = ""
    for team, receiver in receivers.items():
        (directory / f"{team}.url").write_text(f"\ufeffhttp://127.0.0.1:{receiver.port}/ \r\n")
        (directory / f"{team}.key").write_text(team * 32)
        entries += f"[[webhook]] \r\nurl-file = '{team}.url'\r\nsecret-file = '{team}.key'\r\n"
        entries += f"labels = {{ team = '{team}' }}\r\nevents = ['suspended']\r\n"
    (directory / "webhooks.toml").write_text(f"\ufeff{entries}")
    return directory / "webhooks.toml"


def test_each_team_gets_its_own_events_and_their_ends(ground: Ground) -> None:
    def accepted(receiver: Receiver) -> list[str]:
        events = {it.json["seq"]: it.json for it in receiver.posts if it.status == 200}
        return [f"{it['cluster']} {it['event']}" for it in events.values()]

    with (
        Receiver(status=503) as late,
        Receiver() as prompt,
        ground.server("--webhooks", team_webhooks(ground.directory, a=late, b=prompt)) as server,
    ):
        add_idle_cluster(server.admin, "moved", team="a")
        add_idle_cluster(server.admin, "gone", team="b")
        wait_for("one team's event while the other is down", lambda: late.posts and accepted(prompt))
        relabelled = {"settings": {"seed-host": NO_NODE}, "labels": {"team": "b"}}
        server.admin.request("PUT", "clusters/moved?check=false", relabelled, {"If-Match": "*"}).expect(200)
        server.kill()
        late.status = 200
        server.start()
        server.admin.request("DELETE", "clusters/moved/suspension").expect(204)
        suspend(server.admin, "moved")
        server.admin.request("DELETE", "clusters/gone", headers={"If-Match": "*"}).expect(204)
        add_idle_cluster(server.admin, "last", team="a")
        wait_for("all events", lambda: len(accepted(late)) >= 3 and len(accepted(prompt)) >= 3)
        assert accepted(late) == ["moved suspended", "moved suspension-ended", "last suspended"]
        assert accepted(prompt) == ["gone suspended", "moved suspended", "gone cluster-removed"]


def test_bad_list_of_webhooks_is_refused_at_the_start(ground: Ground) -> None:
    path = ground.directory / "webhooks.toml"
    path.write_text("[[webhook]]\nurl-file = 'url'\nsecret-file = 'key'\nevents = ['alarms']\n")
    for value, cause in [(path, '"alarms" is unknown'), ("https://hooks.invalid/s3cret", "not a URL")]:
        done = ground.server_in(ground.directory).run("serve", "--listen", "127.0.0.1:0", "--webhooks", value)
        assert done.returncode == 2 and cause in done.stderr, done
        assert "s3cret" not in done.stdout + done.stderr
