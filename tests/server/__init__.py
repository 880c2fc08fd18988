"""Tests of `quorate serve` with the real binary."""

from tests.support.paths import use_script_folders

# They have the rings, the sshd and the nodes of the mock clusters.
use_script_folders("bench", "killed")
