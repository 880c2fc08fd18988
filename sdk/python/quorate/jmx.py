"""MBeans: `node.jmx`. wit/world.wit must import `jmx` to read, `jmx-write` to set, and `jmx-change` to invoke."""

import json
import math
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Protocol

from .sent import Failure, as_document, limit_ms, words

JMX_UNAVAILABLE = "jmx-unavailable"
"""The code of a `Failure` after which nodetool may still be able to read the node."""

WritableValue = str | bool | int | float


def bean_property(name: str, key: str) -> str | None:
    """Returns the value of a key in a bean's name. As in Java, a quoted value keeps its quotes."""
    pairs: list[tuple[str, str]] = re.findall(r'([^,=]+)=("(?:[^"\\]|\\.)*"|[^,]*)', name.partition(":")[2])
    return dict(pairs).get(key)


@dataclass(frozen=True)
class AttributeValue:
    """The result for one attribute."""

    value: Any = None
    """A JSON value. NaN and the infinities are None."""
    error: Failure | None = None
    """The code is `no-bean`, `no-attribute`, `jmx-denied`, `withheld`, or `jmx` if the getter failed."""

    def check(self) -> Any:
        """Returns the value, or raises the error."""
        if self.error:
            raise self.error
        return self.value


@dataclass(frozen=True)
class AttributeChange:
    """The values of an attribute that was set."""

    before: WritableValue
    after: WritableValue
    """The value that Cassandra shows afterwards. It may spell a text in its own way."""


class JmxHost(Protocol):
    """The contract's interfaces `jmx`, `jmx-change` and `jmx-write`. Options and read values are JSON."""

    def read_attributes(self, attributes: list[tuple[str, str]], options: str) -> list[str | Failure]: ...
    def bean_names(self, pattern: str, options: str) -> list[str]: ...
    def invoke_jmx(self, operation: str, options: str) -> str: ...
    def set_attribute(self, bean: str, attribute: str, value: WritableValue) -> AttributeChange: ...


class Jmx:
    """Reads the beans that the manifest lists. The journal keeps the answers.

    `node` is the key of another node. The default of `timeout_ms` is one minute for a read.
    """

    def __init__(self, host: JmxHost) -> None:
        self._host = host

    def read(
        self, attributes: Iterable[tuple[str, str]], *, node: str | None = None, timeout_ms: float | None = None
    ) -> list[AttributeValue]:
        """Returns one result for each pair of a bean's name and an attribute's name, in order."""
        pairs = [(bean, attribute) for bean, attribute in map(words, attributes)]
        return [
            AttributeValue(error=result) if isinstance(result, Failure) else AttributeValue(json.loads(result))
            for result in self._host.read_attributes(pairs, _options(node, timeout_ms))
        ]

    def read_attribute(self, bean: str, attribute: str) -> Any:
        """Returns the value of one attribute on the current node, or raises its error."""
        return self.read([(bean, attribute)])[0].check()

    def names(self, pattern: str, *, node: str | None = None, timeout_ms: float | None = None) -> list[str]:
        """Returns the sorted names of the listed beans that match a pattern."""
        return self._host.bean_names(words([pattern])[0], _options(node, timeout_ms))

    def invoke(
        self, operation: str, *, node: str | None = None, timeout_ms: float | None = None, **members: str | bool
    ) -> Any:
        """Invokes a listed operation at most once. After the `Failure` `lost`, it may still be running."""
        document = json.dumps(as_document(operation=operation, **members))
        return json.loads(self._host.invoke_jmx(document, _options(node, timeout_ms)))

    def set(self, bean: str, attribute: str, value: WritableValue) -> AttributeChange:
        """Sets an attribute on the current node at most once. The manifest's `writable_attributes` must list it."""
        words([bean, attribute])
        if isinstance(value, str):
            words([value])
        elif not _is_bool_or_number(value):
            expected = "a str, a bool, an int of 64 bits or a finite float"
            raise Failure("invalid", f"cannot set {attribute}: expected {expected}, got {value!r}")
        return self._host.set_attribute(bean, attribute, value)


def _is_bool_or_number(value: object) -> bool:
    if isinstance(value, int):
        return -(2**63) <= value < 2**63
    return isinstance(value, float) and math.isfinite(value)


def _options(node: str | None, timeout_ms: float | None) -> str:
    words([node or ""])
    return json.dumps(as_document(node=node, timeout_ms=limit_ms(timeout_ms)))
