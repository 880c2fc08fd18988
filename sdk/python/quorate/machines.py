"""The machines of the cluster's provider: `node.machines`.

Needs the permission `import quorate:plugin/machines@0.1.0;` in wit/world.wit.
"""

import json
from dataclasses import dataclass
from typing import Protocol

from .documents import from_document
from .sent import words


@dataclass(frozen=True)
class Machine:
    """A machine that the cluster owns."""

    name: str
    id: str
    """The provider's id of the machine."""
    address: str


class MachinesHost(Protocol):
    """The contract's interface `machines`. Results are JSON."""

    def create_machine(self) -> str: ...
    def find_machine(self, key: str) -> str: ...
    def stop_machine(self, key: str) -> None: ...
    def delete_machine(self, key: str) -> None: ...


class Machines:
    """Idempotent calls to the provider. A `Failure` has the code `quota`, `provider` or `refused`."""

    def __init__(self, host: MachinesHost) -> None:
        self._host = host

    def create(self) -> Machine:
        """Creates the machine of the current node, and waits until its SSH server answers."""
        return from_document(Machine, json.loads(self._host.create_machine()))

    def find(self, key: str) -> Machine | None:
        """Returns the machine of the node with this key, or None if the cluster owns none.

        Call it in an early stage: `stop` and `delete` then act only on the machine found here.
        """
        words([key])
        machine = json.loads(self._host.find_machine(key))
        return None if machine is None else from_document(Machine, machine)

    def stop(self, key: str) -> None:
        """Powers off the machine of a dead node that the job replaces or removes."""
        words([key])
        self._host.stop_machine(key)

    def delete(self, key: str) -> None:
        """Deletes the machine of a node that the job has taken out of the ring."""
        words([key])
        self._host.delete_machine(key)
