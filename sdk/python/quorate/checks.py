"""Checks a plugin's manifest and functions, so that a mistake is reported with its line."""

import inspect
from collections.abc import Iterable, Mapping
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict

from .mistake import blame


def check_parameters(role: str, function: object, *expected: str) -> None:
    """Raises `TypeError` if the function cannot be called with the expected parameters."""
    wanted = f"({', '.join(expected)})"
    if not callable(function):
        raise TypeError(f"{role} must be a function of {wanted}, got {function!r}")
    if not inspect.isfunction(function):
        return
    # `inspect.signature` would evaluate annotations, whose names may exist only for a type checker.
    code = function.__code__
    has_too_few = code.co_argcount < len(expected) and not code.co_flags & inspect.CO_VARARGS
    has_too_many = code.co_argcount - len(function.__defaults__ or ()) > len(expected)
    if has_too_few or has_too_many or code.co_kwonlyargcount > len(function.__kwdefaults__ or {}):
        taken = ", ".join(code.co_varnames[: code.co_argcount + code.co_kwonlyargcount])
        raise blame(function, TypeError(f"{role} must take {wanted}, but takes ({taken})"))


def plan_document(planned: object) -> dict[str, Any]:
    """Returns the contract's `PlanDocument` for the result of a plan: its stages, or that document."""
    document: dict[str, Any] = {"stages": planned}
    if isinstance(planned, Mapping) and ("stages" in planned or not planned):
        document = dict(planned)
    stages = document.get("stages", [])
    if isinstance(stages, Iterable) and not isinstance(stages, (str, Mapping)):
        document["stages"] = stages = list(stages)
        if all(isinstance(stage, dict) for stage in stages):
            return document
    raise TypeError(f'plan returned {planned!r}, not a list of stages such as [{{"name": "main"}}]')


def check_value(path: str, value: object, kind: Any) -> None:
    """Raises `ValueError` if the value does not have this type of the module `contract`."""
    origin, members = get_origin(kind), get_args(kind)
    if origin in (Union, UnionType):
        if value is not None:
            check_value(path, value, next(member for member in members if member is not NoneType))
    elif origin is Literal and value not in members:
        raise _mismatch(path, f"one of {', '.join(members)}", value)
    elif origin is list:
        if not isinstance(value, (list, tuple)):
            raise _mismatch(path, "a list", value)
        for index, element in enumerate(value):
            check_value(f"{path}[{index}]", element, members[0])
    elif is_typeddict(kind):
        _check_members(path, value, kind)
    elif kind in (str, int, bool) and not isinstance(value, kind):
        raise _mismatch(path, f"of the type {kind.__name__}", value)


def _check_members(path: str, value: object, kind: Any) -> None:
    if not isinstance(value, dict):
        raise _mismatch(path, "a dict", value)
    kinds = get_type_hints(kind)
    for key, member in value.items():
        if key in kinds:
            check_value(f"{path}.{key}", member, kinds[key])
        elif key != "optional":
            raise ValueError(f"{path} has the unknown key {key!r}; the keys are {', '.join(kinds)}")
    if missing := kind.__required_keys__ - value.keys():
        raise ValueError(f"{path} lacks the key {min(missing)!r}")


def _mismatch(path: str, expected: str, value: object) -> ValueError:
    return ValueError(f"{path} must be {expected}, got {value!r}")
