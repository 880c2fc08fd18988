"""The replicas of each partition, from `nodetool describering`."""

import bisect
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor

from node import Node
from ranges import Ranges, describering

from tests.ledger.tables import Table

MIN_TOKEN, MAX_TOKEN, MASK = -(2**63), 2**63 - 1, 2**64 - 1
FIRST_FACTOR, SECOND_FACTOR = 0x87C37B91114253D5, 0x4CF5AD432745937F


def token(key: bytes) -> int:
    """Returns the Murmur3 token of a key of less than 16 bytes. Cassandra reads those bytes as signed."""

    def scramble(part: bytes, before: int, bits: int, after: int) -> int:
        word = 0
        for index, byte in enumerate(memoryview(part).cast("b")):
            word ^= byte << 8 * index
        word = word * before & MASK
        return (word << bits | word >> 64 - bits) * after & MASK ^ len(key)

    def finish(word: int) -> int:
        for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53):
            word = (word ^ word >> 33) * factor & MASK
        return word ^ word >> 33

    assert len(key) < 16
    low, high = scramble(key[:8], FIRST_FACTOR, 31, SECOND_FACTOR), scramble(key[8:], SECOND_FACTOR, 33, FIRST_FACTOR)
    return (finish(low + high & MASK) + finish(low + 2 * high & MASK) - MIN_TOKEN & MASK) + MIN_TOKEN


class Placement:
    def __init__(self, keyspaces: Mapping[str, Ranges]) -> None:
        # The last token of each range with its replicas. The range around the ring's end is split.
        self.rings: dict[str, list[tuple[int, frozenset[str]]]] = {}
        for keyspace, ranges in keyspaces.items():
            ring = sorted((int(end), replicas) for (_, end), replicas in ranges.items())
            self.rings[keyspace] = [*ring, (MAX_TOKEN, ring[0][1])]

    @classmethod
    def read(cls, node: Node, tables: list[Table]) -> Placement:
        keyspaces = sorted({table.keyspace for table in tables})
        with ThreadPoolExecutor() as pool:
            return cls(dict(zip(keyspaces, pool.map(lambda name: describering(node, name), keyspaces), strict=True)))

    def replicas(self, table: Table, partition: int) -> frozenset[str]:
        ring = self.rings[table.keyspace]
        return ring[bisect.bisect_left(ring, token(table.key_bytes(partition)), key=lambda entry: entry[0])][1]

    def nodes(self, table: Table) -> set[str]:
        return {address for _, replicas in self.rings[table.keyspace] for address in replicas}

    def conditions(self, table: Table, address: str) -> Iterator[str]:
        """Yields a `WHERE` clause for each range of which the node is a replica."""
        start, key = MIN_TOKEN, f"token({table.key_column})"
        for end, replicas in self.rings[table.keyspace]:
            if address in replicas:
                yield f"WHERE {key} > {start} AND {key} <= {end}"
            start = end
