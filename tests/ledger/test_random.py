"""A random sequence of operations and faults on one cluster, whose ledger keeps growing."""

import random
import time

from tests.ledger.campaign import NEWEST, NO_JOB, OPERATIONS, Case
from tests.ledger.faults import FAULTS


def test_random_sequence_loses_no_write(campaign, pytestconfig):
    dice, end = random.Random(campaign.seed), time.monotonic() + 60 * pytestconfig.getoption("minutes")
    while time.monotonic() < end:
        size = len(campaign.bed.nodes) if campaign.bed else 3
        # An upgrade needs a cluster of its own.
        names = [name for name, kind in OPERATIONS.items() if size in kind.sizes and name not in (NO_JOB, "upgrade")]
        name = dice.choice(names)
        campaign.run(Case(NEWEST, name, dice.choice(list(FAULTS)), dice.choice(OPERATIONS[name].moments).name.lower()))
