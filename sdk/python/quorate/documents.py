"""Converts the contract's JSON objects to dataclasses."""

from dataclasses import fields
from typing import Any


def from_document[T](kind: type[T], document: dict[str, Any]) -> T:
    """Builds a dataclass from a JSON object, and ignores members that it does not know.

    A field that holds dataclasses itself names their type in `metadata={"kind": TYPE}`.
    """
    values = {}
    for field in fields(kind):  # type: ignore[arg-type]
        key = field.name.replace("_", "-")
        if key in document:
            values[field.name] = _nested(field.metadata.get("kind"), document[key])
    return kind(**values)


def _nested(kind: type[Any] | None, value: Any) -> Any:
    if kind is None or value is None:
        return value
    if isinstance(value, list):
        return [from_document(kind, one) for one in value]
    return from_document(kind, value)
