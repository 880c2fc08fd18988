"""Tests of the released quorate together with this one: the packaged server, its database and the command line."""

import importlib
import sys

from tests.support.paths import ROOT

# Two folders have modules of the same names. Containers need `install` from tests/cassandra, and
# the mock clusters need `ring` and `sshd` from tests/bench.
importlib.import_module("tests.machines.supplies")
sys.path.insert(0, str(ROOT / "tests/bench"))
