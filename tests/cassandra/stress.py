"""`quorate stress`, running beside something else."""

import contextlib
from collections.abc import Iterator

from cluster import Cluster
from events import JSON, events, pattern
from quorate import Quorate

RATE = 50


@contextlib.contextmanager
def stress_without_failure(cluster: Cluster, quorate: Quorate) -> Iterator[None]:
    """Runs the load during a rolling restart. It must notice the restart, and no request may fail."""
    words = [str(quorate.binary), "stress", "-F", str(cluster.ssh_config), "--seed-host", cluster.nodes[0].address]
    words += ["--rate", str(RATE), "--duration", "1h", "--interval", "1s", *JSON]
    with quorate.spawn("stress", words) as run:
        run.until(pattern("stress-interval"), 300)
        yield
        run.interrupt()
        run.succeeds(60)
    (summary,) = events(run, "stress-summary")
    figures = ("requests", "elapsed_ms", "p50_ms", "p99_ms", "max_ms", "retried", "failed", "skipped")
    print(f"    FIGURES stress: {', '.join(f'{key} {summary[key]}' for key in figures)}", flush=True)
    assert summary["failed"] == 0 and summary["requests"] > RATE, summary
    connected = [it["connected"] for it in events(run, "stress-interval")]
    assert min(connected) < len(cluster.nodes) == connected[-1], f"connected nodes: {connected}"
