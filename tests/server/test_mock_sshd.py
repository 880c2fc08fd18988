"""The sshd of the mock clusters never mistakes another program's port for its own."""

import socket
from pathlib import Path

import pytest

from tests.server.mock_clusters import MockClusters


def test_foreign_listener_is_not_taken_for_sshd(directory: Path) -> None:
    with MockClusters(directory, 1, 3) as sshd:
        pass
    with socket.create_server(("", sshd.port)):
        assert not sshd.listen()


def test_stopped_sshd_keeps_its_port(directory: Path) -> None:
    with MockClusters(directory, 1, 3) as sshd:
        sshd.__exit__()
        with socket.socket() as other, pytest.raises(OSError, match="in use"):
            other.bind(("127.0.0.1", sshd.port))
        assert sshd.listen()
