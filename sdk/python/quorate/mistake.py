"""What an exception of the author's is told as: where it was, and what a component doesn't have."""

from __future__ import annotations

import inspect
import os
import traceback

from .sent import told

_LIBRARY = os.path.dirname(os.path.abspath(__file__))
_PROJECT = os.path.dirname(_LIBRARY)

_LACKS = {
    "socket.py": "a plugin has no network access",
    "subprocess.py": "a plugin cannot run local programs: use node.shell",
    "threading.py": "a plugin cannot use threads",
}
"""Why modules of Python's own fail."""

_PROGRAMS = ("system", "fork", "posix_spawn", "execv", "execve")


def blame(function: object, error: Exception) -> Exception:
    """Returns the error, whose place is now the definition of this function."""
    vars(error)["_quorate_place"] = _definition(function)
    return error


def in_words(error: BaseException, function: object = None) -> str:
    """Returns `ValueError: … (plugin.py line 9)`, with the reason if the plugin lacks something.

    If the traceback has no line of the author's, the place is the definition of `function`.
    """
    text = f"{type(error).__name__}: {error}"
    if isinstance(error, SyntaxError):
        text = f"{type(error).__name__}: {error.msg}"
    if why := _why(error):
        text += f"; {why}"
    place = vars(error).get("_quorate_place") or _place(error) or _definition(function)
    return told(f"{text} ({place})" if place else text)


def _why(error: BaseException) -> str | None:
    cause: BaseException | None = error
    while cause:  # `urlopen` puts its own exception over that of `socket`
        for frame in traceback.extract_tb(cause.__traceback__):
            if why := _LACKS.get(os.path.basename(frame.filename)):
                return why
        cause = cause.__context__
    if isinstance(error, AttributeError) and error.obj is os and error.name in _PROGRAMS:
        return _LACKS["subprocess.py"]
    if isinstance(error, OSError) and error.filename is not None:
        return "a plugin cannot open local files"
    return None


def _place(error: BaseException) -> str | None:
    """The last line that is the author's: neither this library's nor Python's own."""
    if isinstance(error, SyntaxError) and error.filename:
        return f"{os.path.basename(error.filename)} line {error.lineno}"
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        directory = os.path.dirname(frame.filename)
        if (directory + "/").startswith(_PROJECT + "/") and directory != _LIBRARY:
            return f"{os.path.basename(frame.filename)} line {frame.lineno}"
    return None


def _definition(function: object) -> str | None:
    if not inspect.isfunction(function):
        return None
    return f"{os.path.basename(function.__code__.co_filename)} line {function.__code__.co_firstlineno}"
