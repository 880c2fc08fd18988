"""Files on the current node: `node.files`.

Needs `import quorate:plugin/files@0.1.0;` in wit/world.wit. The operator must grant `files`.
"""

import json
from dataclasses import dataclass
from typing import Protocol

from .documents import from_document
from .sent import Failure, as_bytes, as_document, size_limit, words


@dataclass(frozen=True)
class FileFacts:
    """The metadata of a file or directory."""

    path: str
    """The path after following links."""
    sha256: str | None = None
    """The digest in lower-case hexadecimal. None for a directory."""
    size: int = 0
    mode: str = "644"
    """The permission bits in octal."""
    modified_ms: int = 0
    """The time of the last change, in milliseconds since 1970 on the node's clock."""
    replaceable: bool = True
    """Whether the account that runs remote commands can replace the file and keep its owner."""


@dataclass(frozen=True)
class Content:
    """A file that was read."""

    data: bytes
    facts: FileFacts

    @property
    def text(self) -> str:
        """The content as text. Raises a `Failure` with the code `invalid` if it is not UTF-8."""
        try:
            return self.data.decode()
        except UnicodeDecodeError:
            raise Failure("invalid", f"{self.facts.path} is not valid UTF-8") from None


@dataclass(frozen=True)
class Upload:
    """The value of an `upload` argument, which the operator types as `LOCAL` or `LOCAL:REST`."""

    name: str
    """The local file's name, without its directory."""
    sha256: str
    """The digest, which identifies the file for `Files.put`."""
    size: int
    rest: str | None = None
    """The text after the first colon."""


class FilesHost(Protocol):
    """The contract's interface `files`. Options and facts are JSON."""

    def stat(self, path: str) -> str: ...
    def read(self, path: str, max_bytes: int) -> tuple[bytes, str]: ...
    def write_atomic(self, path: str, data: bytes, options: str) -> str: ...
    def put(self, sha256: str, path: str, options: str) -> str: ...
    def copy(self, source: str, path: str, options: str) -> str: ...
    def remove(self, path: str, sha256: str) -> None: ...


class Files:
    """Reads and writes files on the node. Paths are absolute. Each call runs immediately.

    A `Failure` has a code of remote commands, or `absent`, `too-large`, `changed` (the file is not
    the expected one, and nothing was written) or `file` (any other error on the node).
    """

    def __init__(self, host: FilesHost) -> None:
        self._host = host

    def stat(self, path: str) -> FileFacts | None:
        """Returns the metadata, or None if the path does not exist."""
        words([path])
        document = json.loads(self._host.stat(path))
        return None if document is None else from_document(FileFacts, document)

    def read(self, path: str, max_bytes: int) -> Content:
        """Reads a whole file. Fails if it is longer than `max_bytes`."""
        words([path])
        data, facts = self._host.read(path, size_limit(max_bytes))
        return Content(data, _facts(facts))

    def write_atomic(
        self,
        path: str,
        data: bytes | str,
        *,
        replaces: str | None = None,
        mode: str | None = None,
        backup: str | None = None,
        dry_run: bool = False,
    ) -> FileFacts:
        """Creates or replaces a file atomically. A replaced file keeps its owner and group.

        `replaces` is the SHA-256 of the file to replace; without it, the file must not exist.
        `mode` is octal text such as "644"; the default is the replaced file's mode, or "600".
        `backup` is a path that receives the replaced file. `dry_run` only checks the write.
        """
        words([path])
        options = _options(replaces, mode, backup, dry_run)
        return _facts(self._host.write_atomic(path, as_bytes(data), options))

    def put(
        self,
        sha256: str,
        path: str,
        *,
        replaces: str | None = None,
        mode: str | None = None,
        backup: str | None = None,
        dry_run: bool = False,
        render: bool = False,
    ) -> FileFacts:
        """Like `write_atomic`, with the content of the `Upload` that has this digest.

        `render` replaces each `{{NAME}}` with the node's value from `--hosts-variables`.
        """
        words([sha256, path])
        options = _options(replaces, mode, backup, dry_run, render)
        return _facts(self._host.put(sha256, path, options))

    def copy(
        self,
        source: str,
        path: str,
        *,
        replaces: str | None = None,
        mode: str | None = None,
        backup: str | None = None,
        dry_run: bool = False,
    ) -> FileFacts:
        """Like `write_atomic`, with the content of another file on the node."""
        words([source, path])
        return _facts(self._host.copy(source, path, _options(replaces, mode, backup, dry_run)))

    def remove(self, path: str, sha256: str) -> None:
        """Removes a file, which must have this digest. A missing file is not an error."""
        words([path, sha256])
        self._host.remove(path, sha256)


def _facts(text: str) -> FileFacts:
    return from_document(FileFacts, json.loads(text))


def _options(
    replaces: str | None, mode: str | None, backup: str | None, dry_run: bool, render: bool = False
) -> str:
    """Returns the contract's `WriteOptions`."""
    if mode is not None and not isinstance(mode, str):
        raise Failure("invalid", 'mode must be a string of octal digits, such as "644"')
    texts = as_document(replaces=replaces, mode=mode, backup=backup)
    words(list(texts.values()))
    return json.dumps(texts | as_document(dry_run=dry_run or None, render=render or None))
