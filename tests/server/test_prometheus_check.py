"""A job's health check asks a real Prometheus, whose targets are scraped at different times."""

import http.server
import json
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.client import Client
from tests.support.homes import environment, make_home
from tests.support.network import reserve_port
from tests.support.paths import QUORATE
from tests.support.processes import Process
from tests.support.servers import SimulatedCluster
from tests.support.tools import installed
from tests.support.waits import wait_for

TARGETS = 4


class Exporter(http.server.BaseHTTPRequestHandler):
    """Serves /0, /1, …. The first of them shows a backlog once the server's `marker` exists, or fails if told to."""

    def do_GET(self) -> None:
        if self.path == "/0" and self.server.marker.with_name("down").exists():
            self.send_error(503)
            return
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"backlog 500\n" if self.path == "/0" and self.server.marker.exists() else b"backlog 1\n")

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def prometheus(directory: Path) -> Iterator[str]:
    """Yields the URL of a Prometheus that has scraped all targets."""
    with http.server.HTTPServer(("127.0.0.1", 0), Exporter) as exporter, Process(directory / "prometheus.log") as process:
        exporter.marker = directory / "changed"
        threading.Thread(target=exporter.serve_forever, daemon=True).start()
        address = f"127.0.0.1:{reserve_port()}"
        labels = [{"__metrics_path__": f"/{number}", "instance": str(number)} for number in range(TARGETS)]
        targets = [{"targets": [f"127.0.0.1:{exporter.server_port}"], "labels": own} for own in labels]
        job = {"job_name": "nodes", "scrape_interval": "8s", "static_configs": targets}
        (directory / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        words = [f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/data"]
        process.spawn([installed("prometheus") / "usr/bin/prometheus", *words, f"--web.listen-address={address}"])
        process.wait_for_log("Server is ready to receive web requests")
        client = Client(f"http://{address}")
        wait_for("all targets", lambda: len(client.get("query?query=backlog")["data"]["result"]) == TARGETS)
        yield f"http://{address}"
        exporter.shutdown()


@pytest.mark.parametrize("query", ["max(backlog) < 50", "count(backlog > 50) or vector(0) < 1"])
def test_failing_series_holds_the_next_node(directory: Path, prometheus: str, query: str) -> None:
    marker = directory / "changed"
    with SimulatedCluster(QUORATE, directory, "checked") as cluster, Process(directory / "job.log") as job:
        cluster.wait_until_ready()
        words = ["run", "--plain", "--seed-host", cluster.seed, "-F", cluster.ssh_config, "--stable", "1s"]
        words += ["--prometheus-url", prometheus, "--health-check", f"backlog=prometheus {query}"]
        job.spawn([QUORATE, *words, "--command", f"echo >>{marker}"], environment(make_home(directory / "home")))
        job.wait_for_log(r"the health check backlog fails.*the value is (500|1),")
        assert marker.read_text() == "\n", job.log()


@pytest.mark.parametrize("query", ["max(backlog) < 50", "max(max_over_time(backlog[9s])) < 50"])
def test_target_that_is_down_holds_the_next_node(directory: Path, prometheus: str, query: str) -> None:
    marker = directory / "down"
    with SimulatedCluster(QUORATE, directory, "scraped") as cluster, Process(directory / "job.log") as job:
        cluster.wait_until_ready()
        words = ["run", "--plain", "--seed-host", cluster.seed, "-F", cluster.ssh_config, "--stable", "1s"]
        words += ["--prometheus-url", prometheus, "--health-check", f"backlog=prometheus {query}"]
        job.spawn([QUORATE, *words, "--command", f"echo >>{marker}"], environment(make_home(directory / "home")))
        job.wait_for_log(r'lacks samples of its target "0" in "nodes"')
        assert marker.read_text() == "\n", job.log()


def test_healthy_series_let_the_job_end(directory: Path, prometheus: str) -> None:
    with SimulatedCluster(QUORATE, directory, "passed") as cluster, Process(directory / "job.log") as job:
        cluster.wait_until_ready()
        words = ["run", "--plain", "--host", cluster.seed, "-F", cluster.ssh_config, "--stable", "1s"]
        check = "backlog=prometheus max(max_over_time(backlog[2s:1s])) < 50"
        words += ["--prometheus-url", prometheus, "--health-check", check, "--command", "true"]
        job.spawn([QUORATE, *words], environment(make_home(directory / "home")))
        job.wait_for_log(r"(?s)health checks passed.*health checks passed")
