"""The options of the ledger's tests, and their cluster."""

import contextlib
import os
from collections.abc import Iterator

import pytest
from archive import make_archives
from install import DEFAULT_CACHE, install

from tests.ledger.campaign import NEWEST, OLDER, Campaign
from tests.support.network import enter_mount_namespace, enter_network_namespace


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--seed", type=int, default=1, help="chooses tokens, nodes, and what a case leaves open")
    parser.addoption("--case", action="append", help="VERSION/OPERATION[/FAULT[/MOMENT]], instead of the list")
    parser.addoption("--minutes", type=float, default=120, help="the length of the random sequence")


@pytest.fixture(scope="session")
def campaign(request: pytest.FixtureRequest) -> Iterator[Campaign]:
    assert os.geteuid() == 0, "the faults need root"
    installations = {version: install(DEFAULT_CACHE, version) for version in (OLDER, NEWEST)}
    for installation in installations.values():
        make_archives(installation)
    enter_network_namespace()
    enter_mount_namespace()
    with contextlib.closing(Campaign(installations, request.config.getoption("seed"))) as campaign:
        yield campaign
