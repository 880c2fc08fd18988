"""Prints the manual's table from the last result of each case: `python3 -m tests.ledger.report`."""

import collections
import json

from tests.ledger.campaign import OPERATIONS, RESULTS, Case

FIGURES = {
    "writes_checked": "writes checked",
    "writes_lost": "writes lost",
    "stale_reads": "stale reads with a warning",
    "accepted_losses": "given up at RF 1",
}


def main() -> None:
    results = map(json.loads, RESULTS.read_text().splitlines())
    latest = {Case(*(result[key] for key in Case._fields)): result for result in results}
    groups = collections.defaultdict(list)
    for case in sorted(latest, key=lambda case: (list(OPERATIONS).index(case.operation), case.version)):
        groups[case.operation, case.version].append(latest[case])
    rows = [["operation", "Cassandra", "faults", *FIGURES.values()], ["---"] * (3 + len(FIGURES))]
    for (operation, version), group in groups.items():
        faults = ", ".join(sorted({result["fault"] or "none" for result in group}))
        rows.append([operation, version, faults, *(f"{sum(result[key] for result in group):,}" for key in FIGURES)])
    for row in rows:
        print(f"| {' | '.join(row)} |")


if __name__ == "__main__":
    main()
