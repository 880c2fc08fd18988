"""What crosses the boundary: texts, times and numbers as the contract has them."""

from __future__ import annotations

import math
import re
from typing import Any, Sequence

from .contract import ErrorExtra

_HALF = re.compile("[\ud800-\udfff]")
"""Half a character, which UTF-8 can't tell: a text that was cut elsewhere may have it."""

_MOST = 2**53 - 1
"""The largest number that every language holds exactly."""


class Failure(Exception):
    """A run that failed: a short word for programs (`exit`, `usage`, …) and a message for people.

    One that the host tells has members of the contract's `ErrorExtra` besides: the end of what an
    action had printed (`stdout`, `stderr`), and after how long the host gave up (`timeout-ms`).
    A command's own may have a `remedy`, and the `argument` and `value` that are at fault.
    """

    def __init__(self, code: str, message: str, extra: ErrorExtra | dict[str, Any] | None = None) -> None:
        self.code, self.message = told(code), told(message)
        self.extra: dict[str, Any] = dict(extra or {})
        super().__init__(self.message)


def told(value: Any) -> str:
    """A value as people are told it: None is an empty text, and half a character is `\ufffd`."""
    return _HALF.sub("\ufffd", "" if value is None else str(value))


def known_level(name: Any) -> Any:
    """One of the contract's levels. What isn't known is `info`: a line ends no run."""
    name = str(name).lower()
    name = "warn" if name == "warning" else name
    return name if name in ("debug", "info", "warn", "error") else "info"


def part(done: Any, total: Any) -> tuple[int, int]:
    """How far a node is, in whole numbers: thousandths where one isn't whole. What makes no sense
    is (0, 0), not known: progress ends no run."""
    try:
        scale = 1 if done == int(done) and total == int(total) else 1000
        done, total = round(done * scale), round(total * scale)
    except (TypeError, ValueError, OverflowError):
        return 0, 0
    return (done, total) if 0 <= done <= _MOST and 0 <= total <= _MOST else (0, 0)


def whole_ms(time: float) -> int:
    """The next whole millisecond."""
    if not 0 <= time <= _MOST:
        raise ValueError(f"a time must be from 0 to {_MOST} ms, got {time}")
    return math.ceil(time)


def limit_ms(time: float | None) -> int | None:
    """A time limit: 0 is one, and None is none."""
    return None if time is None else whole_ms(time)


def size_limit(max_bytes: int) -> int:
    """Checks the size limit of a file that is read."""
    if type(max_bytes) is not int or not 0 <= max_bytes < 2**64:
        raise ValueError(f"max_bytes must be a non-negative integer, got {max_bytes!r}")
    return max_bytes


def words(given: Sequence[Any]) -> list[str]:
    """Texts that have to arrive as they are: one that would be changed on the way is refused."""
    for word in given:
        if isinstance(word, (int, float)) and not isinstance(word, bool):
            raise Failure("invalid", f"{word!r} is a number: use str({word!r})")
        if not isinstance(word, str) or _HALF.search(word):
            raise Failure("invalid", f"{word!r} is not a valid UTF-8 string")
    return list(given)


def as_bytes(text: str | bytes) -> bytes:
    """A text, or bytes as they are."""
    return words([text])[0].encode() if isinstance(text, str) else bytes(memoryview(text))


def as_document(**members: Any) -> dict[str, Any]:
    """The contract's JSON: dashes in names, and None is absent."""
    return {name.replace("_", "-"): value for name, value in members.items() if value is not None}
