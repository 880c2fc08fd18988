"""The manual's table of command by release, which holds what the tests ran."""

import re
from collections.abc import Iterable

from tests.machines.releases import RELEASES
from tests.machines.testbed import Suite, Test
from tests.support.paths import ROOT

MANUAL = ROOT / "docs" / "reference" / "releases.md"
TABLE = re.compile(r"^\| command \| sudoers \|.*\n(?:\|.*\n)+", re.MULTILINE)

PASSED, FAILED, NOT_RUN = "yes", "**fails**", "-"

# Other suites run these on real nodes.
TESTED_ELSEWHERE = {
    # `tests/lifecycle` and `tests/ledger`; `add-dc` and `remove-dc` only within `move-dc`.
    "add-dc", "create", "delete", "move-dc", "remove-dc", "restore-cluster",
    # `tests/ledger`.
    "no-slowdown", "replication", "tls",
    # `tests/cassandra`.
    "advise", "drift", "list-snapshots", "node-start", "node-stop", "nodetool", "tables",
    # It calls nothing on a node, so the scenarios show all of it.
    "wait",
}

# The text of each cell, by command and release line.
Cells = dict[tuple[str, str], str]


def cells_of(suite: Suite, test: Test) -> list[tuple[str, str]]:
    return [(row, line) for row in test.rows for line in test.lines or (suite.release.line,)]


def read() -> Cells:
    _, _, *rows = (line.strip("|").split("|") for line in TABLE.search(MANUAL.read_text())[0].splitlines())
    return {
        (command.strip(" `"), line): cell.strip()
        for command, _, *cells in rows
        for line, cell in zip(RELEASES, cells, strict=True)
    }


def render(suites: Iterable[Suite], cells: Cells) -> str:
    """Leaves out cells that no test of these suites fills."""
    tests = [(suite, test) for suite in suites for test in suite.tests]
    tested = {cell: cells.get(cell, NOT_RUN) for suite, test in tests for cell in cells_of(suite, test)}
    sudoers = {row: test.sudoers.name for _, test in tests for row in test.rows}
    rows = [["command", "sudoers", *(release.version for release in RELEASES.values())], ["---"] * (len(RELEASES) + 2)]
    for command, name in sorted(sudoers.items()):
        rows.append([f"`{command}`", name, *(tested.get((command, line), NOT_RUN) for line in RELEASES)])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def updated_manual(suites: Iterable[Suite], results: list[tuple[Suite, Test, bool]]) -> str:
    """Returns the page with these results in it. The cells of tests that did not run stay."""
    cells = read()
    # Failures come last, so that they count where two tests share a cell.
    for suite, test, passed in sorted(results, key=lambda result: not result[2]):
        cells |= dict.fromkeys(cells_of(suite, test), PASSED if passed else FAILED)
    return TABLE.sub(render(suites, cells), MANUAL.read_text())


def untested_commands(suites: Iterable[Suite]) -> set[str]:
    """Returns the bundled commands and scripts that need a row, and have none."""
    plugins = ROOT / "plugins"
    bundled = {path.stem for path in [*plugins.glob("commands/*"), *plugins.glob("scripts/*.sh")]}
    tested = {row.split()[0] for suite in suites for test in suite.tests for row in test.rows}
    return bundled - tested - TESTED_ELSEWHERE
