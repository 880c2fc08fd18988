"""Tests of the Java program with which `tls` reads and writes stores on the nodes."""

from tests.support.paths import use_script_folders

use_script_folders("cassandra")
