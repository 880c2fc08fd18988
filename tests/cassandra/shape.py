"""What a test may ask of its cluster."""
from __future__ import annotations

from typing import NamedTuple

from install import DEFAULT_VERSION
from tls import Certificate


class Shape(NamedTuple):
    """What a cluster consists of: in each data center one node in each of its racks."""

    racks: int = 3
    data_centers: int = 1
    tokens: int = 4
    jmx_login: bool = False
    """Whether JMX wants a user and a password: those of `node.JMX_LOGIN`."""
    stock_jmx: bool = False
    """Whether the first node serves JMX as a stock node does, on 127.0.0.1. Needs a network namespace."""
    version: str = DEFAULT_VERSION
    cql_login: bool = False
    """Whether CQL wants a role and a password: `node.CQL_LOGIN` or `node.CQL_SUPERUSER`."""
    tls: tuple[Certificate, ...] = ()
    """With any, CQL wants TLS: the certificates of the first nodes. The rest get good ones."""
    client_certificate: bool = False
    """Whether TLS wants a certificate of the client too."""
    forwarding: bool = True
    """Whether the sshds forward TCP connections at first."""
    leaving_seconds: int = 30
    """How long a node that is decommissioned stays UL at least."""
    upgrades: tuple[str, ...] = ()
    """Further releases, which `install-cassandra VERSION` puts in the place of `version`."""
    own_reads: bool = False
    """Whether a replica always answers a read at ONE from its own data: no dynamic snitch."""
    second_disk: bool = False
    """Whether nodes have a data directory `data2` beside `data`."""
    waits_for_peers: bool = True
    """Whether a starting node waits up to 10 s for its peers, including those that have left."""
    counts_detached: bool = False
    """Whether `cpu.spent` counts processes that detached themselves from a login, as quorate's actions do."""
    even_tokens: bool = False
    """Whether the first nodes, with `tokens=1`, own equal parts of the ring."""
    slow_streams: bool = False
    """Whether a node streams 1 Mbit/s."""
    views: bool = False
    """Whether materialized views are enabled; needs 4.1 or later."""
    name: str = "quorate test"
    """The `cluster_name`. Tests with a name of their own share their cluster with no others."""

    def places(self) -> list[tuple[str, str]]:
        """The data center and rack of each node."""
        return [
            (f"dc{center}", f"rack{rack}")
            for center in range(1, self.data_centers + 1)
            for rack in range(1, self.racks + 1)
        ]

    def __str__(self) -> str:
        unusual = "".join(
            f", {name}={value}"
            for name, value in self._asdict().items()
            if name not in ("racks", "data_centers", "tokens") and value != self._field_defaults[name]
        )
        return f"{self.data_centers} x {self.racks} nodes of {self.tokens} tokens{unusual}"
