"""A real Prometheus scrapes the metrics, and accepts the alert rules and the board's queries."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

from tests.server.ground import Ground, add_idle_cluster, yearly
from tests.support.client import Client
from tests.support.network import reserve_port
from tests.support.paths import ROOT
from tests.support.processes import Process
from tests.support.tools import installed
from tests.support.waits import wait_for

MONITORING = ROOT / "host/server/monitoring"


def program(name: str) -> Path:
    return installed("prometheus") / "usr/bin" / name


def promtool(*words: str, text: str = "") -> None:
    line, env = [program("promtool"), *words], os.environ | {"GOGC": "400"}
    ended = subprocess.run(line, cwd=MONITORING, env=env, input=text, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, f"promtool {' '.join(words)}:\n{ended.stdout}{ended.stderr}"


def queries_in(part: Any) -> Iterator[str]:
    """Yields the queries of a Grafana board, with values for its variables."""
    if isinstance(part, dict):
        if "expr" in part:
            text = re.sub(r"\$\{?__(rate_interval|interval|range)\}?", "5m", part["expr"])
            yield re.sub(r"\$\{?\w+\}?", ".*", text)
        part = list(part.values())
    for item in part if isinstance(part, list) else []:
        yield from queries_in(item)


def test_rules_pass_their_tests() -> None:
    promtool("check", "rules", "alerts.yml")
    promtool("test", "rules", "alerts_test.yml", "alerts_days_test.yml")


def test_prometheus_scrapes_with_viewer_token(ground: Ground) -> None:
    directory = ground.directory
    with ground.server("--probe-interval", "1s") as server, Process(directory / "prometheus.log") as process:
        admin = server.admin
        viewer = admin.create_token("prometheus", "viewer")
        add_idle_cluster(admin, "idle")
        admin.submit("idle", "status")
        admin.request("PUT", "schedules/late", {**yearly("idle"), "deadline": "1s"}).expect(201)
        server.add_cluster(ground.prod)
        admin.request("PUT", "schedules/yearly", yearly("prod")).expect(201)
        admin.wait_for_task(admin.request("POST", "schedules/yearly/run").expect(202).json["tasks"][0]["id"])

        (directory / "token").write_text(f"{viewer.token}\n")
        job = {"job_name": "quorate", "static_configs": [{"targets": [server.url.removeprefix("http://")]}]}
        job |= {"scrape_interval": "1s", "authorization": {"credentials_file": "token"}}
        (directory / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        address = f"127.0.0.1:{reserve_port()}"
        words = [f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/data"]
        process.spawn([program("prometheus"), *words, f"--web.listen-address={address}"])
        process.wait_for_log("Server is ready to receive web requests")

        def values(query: str) -> list[float]:
            found = Client(f"http://{address}").get(f"query?query={quote(query)}")["data"]
            return [float(it["value"][1]) for it in found["result"]] if found["resultType"] == "vector" else []

        for query, expected in {
            'up{job="quorate"}': 1,
            'sum(quorate_node_state{cluster="prod",state="UP"})': 3,
            'count(quorate_node_latency_seconds{cluster="prod"} > 0)': 3,
            'quorate_cluster_suspended{cluster="idle"}': 1,
            'quorate_tasks{cluster="idle",state="queued"}': 1,
            'quorate_tasks_ended_total{cluster="prod",result="done"}': 1,
            'quorate_schedule_overdue{schedule="late"}': 1,
            'quorate_schedule_overdue{schedule="yearly"}': 0,
            "count(time() - quorate_schedule_last_success_timestamp_seconds < 600)": 1,
        }.items():
            wait_for(f"{query} to be {expected}", lambda query=query, expected=expected: values(query) == [expected])
        admin.request("DELETE", "schedules/yearly", headers={"If-Match": "*"}).expect(204)
        text = viewer.request("GET", "/metrics").expect(200).body.decode()
        admin.request("DELETE", "clusters/prod", headers={"If-Match": "*"}).expect(204)
        wait_for("the metrics of a removed cluster to end", lambda: not values('{cluster="prod"}'))

        promtool("check", "metrics", text=text)
        board = (MONITORING / "grafana.json").read_text()
        queries = list(queries_in(json.loads(board)))
        assert queries, "the board has no query"
        for query in queries:
            values(query)
        named = set(re.findall(r"\bquorate_\w+", board + (MONITORING / "alerts.yml").read_text()))
        missing = named - set(re.findall(r"^# TYPE (\w+)", text, re.MULTILINE))
        assert not missing, f"the server has no metric {missing}"
