"""The argument `--service`: the command line that stops and starts Cassandra."""

import shlex
from typing import TYPE_CHECKING, Any

from .manifest import Args, argument
from .sent import Failure

if TYPE_CHECKING:
    from . import Node

_DEFAULT = "service cassandra {verb}"
_VERB = "{verb}"
_STOP_MS = 120_000


class ServiceCommand:
    """The value of `--service`. A cluster's saved `service` fills it in."""

    def __init__(self, args: Args) -> None:
        """Reads `--service`. Fails with the code `usage` if it is no command line with `{verb}`."""
        given = args.text("service")
        line = _DEFAULT if given is None else given
        try:
            self._words = shlex.split(line)
        except ValueError:
            raise Failure("usage", f"--service '{line}' has an open quote or backslash") from None
        if not any(_VERB in word for word in self._words):
            raise Failure("usage", f"--service '{line}' must contain {_VERB}, which is replaced by stop or start")

    @staticmethod
    def argument() -> dict[str, Any]:
        """Describes `--service`. A manifest with `programs` must list `service`."""
        text = "Command to control Cassandra; {verb} becomes stop or start"
        return argument("service", "text", text, default=_DEFAULT, program=True, roles=["service"])

    def argv(self, verb: str) -> list[str]:
        """Returns the program and its arguments for a verb."""
        return [word.replace(_VERB, verb) for word in self._words]

    def check(self, node: Node) -> None:
        """Checks that the login can stop and start the service. Call it before a drain."""
        node.wait({"condition": "service-controllable"})

    def stop(self, node: Node) -> None:
        """Stops the service, and waits up to two minutes for Cassandra to end.

        A nodetool inside Cassandra's container cannot confirm that, so a timeout is only a warning:
        give the command the gate `new-process`.
        """
        node.shell(*self.argv("stop"), on_lost="again").check()
        try:
            node.wait({"condition": "stopped"}, _STOP_MS)
        except Failure as failure:
            if failure.code != "timed-out":
                raise
            node.log("cannot confirm that Cassandra has stopped", "warn")

    def start(self, node: Node) -> None:
        """Starts the service."""
        node.shell(*self.argv("start"), on_lost="again").check()
