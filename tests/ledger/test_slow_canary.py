"""A `configure` that makes its canary slow, but leaves it up, is held by each kind of health check."""

import collections
import contextlib
import functools
import http.server
import subprocess
import threading
import time
import urllib.request

from tests.ledger.tables import KEYSPACE
from tests.support import native, tools
from tests.support.network import reserve_port
from tests.support.waits import repeating, wait_for

# Every write on the node then waits for the end of this window.
SLOW = ["--set", "commitlog_sync=group", "--set", "commitlog_sync_group_window=400ms"]
MEAN = 'rate(probe_seconds_total{node="$address"}[4s]) / rate(probe_writes_total{node="$address"}[4s])'
CHECKS = {
    "shipped": "no-slowdown --window 5s --min-requests 10 --min-rise 100ms",
    "query": f"prometheus {MEAN} < 0.15",
}


class Writer:
    """Writes through one node to all replicas, and counts the time."""

    def __init__(self, bed, node, counters):
        self.bed, self.node, self.counters = bed, node, counters

    def write(self):
        with contextlib.suppress(OSError, native.CqlError), self.bed.ledger.connect(self.node.address) as connection:
            for _ in range(10):
                began = time.monotonic()
                connection.execute(f"INSERT INTO {KEYSPACE}.timed (p) VALUES (1)", native.ALL)
                self.counters[f'probe_seconds_total{{node="{self.node.address}"}}'] += time.monotonic() - began
                self.counters[f'probe_writes_total{{node="{self.node.address}"}}'] += 1


@contextlib.contextmanager
def prometheus(directory, counters):
    """Yields the URL of a Prometheus that scrapes these counters each second."""

    class Exporter(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write("".join(f"{name} {value}\n" for name, value in list(counters.items())).encode())

        def log_message(self, *_):
            pass

    def is_ready():
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/-/ready"):
            return True
        return False

    exporter, address = http.server.HTTPServer(("127.0.0.1", 0), Exporter), f"127.0.0.1:{reserve_port()}"
    threading.Thread(target=exporter.serve_forever, daemon=True).start()
    job = f"{{job_name: probe, scrape_interval: 1s, static_configs: [targets: ['127.0.0.1:{exporter.server_port}']]}}"
    (directory / "prometheus.yml").write_text(f"scrape_configs: [{job}]\n")
    program = [tools.install("prometheus") / "usr/bin/prometheus", "--config.file=prometheus.yml", "--log.level=error"]
    process = subprocess.Popen([*program, "--storage.tsdb.path=tsdb", f"--web.listen-address={address}"], cwd=directory)
    try:
        wait_for("Prometheus", is_ready)
        yield f"http://{address}"
    finally:
        process.terminate()
        process.wait()
        exporter.shutdown()


def cancel_once_held(bed, name, run):
    """Cancels after half a minute of failures, which is no longer the cold start of a JVM."""
    if run.matching(f"the health check {name} fails.* (take|value)") and not run.matching("cancel"):
        time.sleep(30)
        bed.console.call("cancel", "last")


def test_slow_canary_is_held(fresh_bed):
    bed, counters = fresh_bed, collections.Counter()
    bed.execute(f"CREATE TABLE {KEYSPACE}.timed (p int PRIMARY KEY)")
    with contextlib.ExitStack() as stack:
        for node in bed.nodes:
            stack.enter_context(repeating(Writer(bed, node, counters).write, 0.5))
        url = stack.enter_context(prometheus(bed.cluster.directory, counters))
        for name, check in CHECKS.items():
            flags = ["--health-check", f"{name}={check}", "--prometheus-url", url, "--stable", "1s"]
            run = bed.console.run(["configure", *SLOW, *flags], functools.partial(cancel_once_held, bed, name))
            changed = [node for node in bed.nodes if "group_window" in node.yaml.read_text()]
            assert run.process.returncode != 0 and len(changed) == 1, run.tail()
            bed.cluster.wait_serving(bed.nodes, timeout=5)

            undo = ["--set", "commitlog_sync=batch", "--unset", "commitlog_sync_group_window"]
            bed.console.succeed("configure", *undo, "--node", changed[0].address, "--stable", "1s")
        # A restart that does no harm passes both, also at the job's end.
        flags = [word for name, check in CHECKS.items() for word in ("--health-check", f"{name}={check}")]
        run = bed.console.succeed("restart", "--node", changed[0].address, "--prometheus-url", url, *flags)
        assert len(run.matching("health checks passed")) >= 2, run.tail()
    bed.is_intact = True
