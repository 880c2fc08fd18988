"""Tests that every acknowledged write survives every operation, on real Cassandra and with faults."""

from tests.support.paths import use_script_folders

use_script_folders("cassandra")
