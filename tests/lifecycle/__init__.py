"""Tests of a real cluster from `create` to `delete`."""

from tests.support.paths import use_script_folders

use_script_folders("cassandra")
