"""Tests on machines with systemd."""

from tests.support.paths import ROOT, use_script_folders

FILES = ROOT / "tests/machines/files"

use_script_folders("cassandra")
