"""Counts the calls of nodetool on the nodes themselves. On a user's node, each call starts a JVM."""

import contextlib
import re
from collections import Counter
from collections.abc import Iterator

from cluster import Cluster

# The verb follows the options, each of which has a value.
VERB = re.compile(r"^(?:-\S+ \S+ )*(\S+)", re.MULTILINE)


class Calls(Counter[str]):
    """The number of calls of each verb."""

    def __str__(self) -> str:
        verbs = ", ".join(f"{count} {verb}" for verb, count in self.most_common())
        return f"{self.total()} JVMs ({verbs})" if self else "no JVM"

    def other_than(self, *verbs: str) -> int:
        return sum(count for verb, count in self.items() if verb not in verbs)


@contextlib.contextmanager
def counted(cluster: Cluster, only_ssh: bool = True) -> Iterator[Calls]:
    """Yields a counter that has the block's calls once it ends. The harness's own do not come by SSH."""

    def so_far() -> Counter[str]:
        logs = cluster.directory.glob(f"node*/log/nodetool-calls{'-by-ssh' if only_ssh else '*'}")
        return Counter(verb for log in logs for verb in VERB.findall(log.read_text()))

    calls, before = Calls(), so_far()
    yield calls
    calls.update(so_far() - before)
