"""A random sequence of operations and faults on one cluster, whose ledger keeps growing."""

import collections
import random
import time

from tests.ledger.campaign import NEWEST, NO_JOB, OPERATIONS, Case
from tests.ledger.faults import FAULTS


def test_random_sequence_loses_no_write(campaign, pytestconfig):
    dice, end = random.Random(campaign.seed), time.monotonic() + 60 * pytestconfig.getoption("minutes")
    runs = collections.Counter()
    while time.monotonic() < end:
        size = len(campaign.bed.nodes) if campaign.bed else 3
        # An upgrade needs a cluster of its own.
        names = [name for name, kind in OPERATIONS.items() if size in kind.sizes and name not in (NO_JOB, "upgrade")]
        # A sequence has only some dozen trials, so those operations go first that have run least.
        name = min(dice.sample(names, len(names)), key=runs.__getitem__)
        runs[name] += 1
        campaign.run(Case(NEWEST, name, dice.choice(list(FAULTS)), dice.choice(OPERATIONS[name].moments).name.lower()))
