"""Webhooks are signed, and arrive in order and at least once."""

import base64
import hmac
import time

from tests.server.ground import Ground, add_idle_cluster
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
