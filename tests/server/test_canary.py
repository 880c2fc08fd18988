"""A request for several clusters, of which the first goes first."""

import pytest

from tests.server.ground import Ground, add_idle_cluster
from tests.support.waits import wait_for


@pytest.mark.parametrize(("impact", "state"), [("down", "stopped"), ("load", "done")])
def test_skipped_node_holds_back_other_clusters_if_nodes_stop(ground: Ground, impact: str, state: str) -> None:
    (hold := ground.directory / "hold").touch()
    request = {
        "command": "run",
        "arguments": {"command": f"while [ -e {hold} ]; do sleep 0.1; done"},
        "impact": impact,
        "strategy": "one",
    }
    with ground.server() as server:
        admin = server.admin
        for cluster in (ground.prod, ground.test):
            server.add_cluster(cluster, {"team": "shop"}, {"stable": "0s", "round-pause": "100ms"})
        queued = admin.request("POST", "tasks", {"labels": {"team": "shop"}, "request": request}).expect(202)
        first, second = (task["id"] for task in queued.json["tasks"])

        def waiting_nodes() -> list[str]:
            nodes = admin.request("GET", f"tasks/{first}/job").json.get("nodes", [])
            waiting = [node["node"] for node in nodes if node["state"] != "running"]
            return waiting if len(waiting) == 2 else []

        login = {"QUORATE_SERVER": server.url, "QUORATE_TOKEN": str(admin.token)}
        assert server.run("skip", first, wait_for("the first node", waiting_nodes)[0], **login).returncode == 0
        hold.unlink()
        admin.wait_for_task(first)
        follower = admin.wait_for_task(second, state)
        if state == "stopped":
            assert follower["started"] is None and "skipped nodes" in follower["error"]["text"], follower
            words = follower["error"]["hints"][0].split(": quorate ")[1].split()
            assert server.run(*words, **login).returncode == 0
            admin.wait_for_task(second)


@pytest.mark.parametrize(("words", "reason"), [("purge --tag old", "canary"), ("list", "suspended")])
def test_what_cannot_be_undone_has_a_canary_without_affecting_clients(ground: Ground, words: str, reason: str) -> None:
    with ground.server() as server:
        for name in ("one", "two"):
            add_idle_cluster(server.admin, name, team="shop")
        login = {"QUORATE_SERVER": server.url, "QUORATE_TOKEN": str(server.admin.token)}
        queued = server.run("backups", *words.split(), "-c", "team=shop", "--store", "s3://a/b", "--detach", **login)
        assert queued.returncode == 0, queued
        [follower] = server.admin.items("tasks?cluster=two")
        assert follower["reason"]["kind"] == reason, follower
