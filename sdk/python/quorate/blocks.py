"""The building blocks: procedures that quorate runs for a command, each with a narrow permission."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

from .sent import words


@dataclass(frozen=True)
class CassandraPaths:
    """The absolute paths of a node's Cassandra. None means that a path cannot be determined."""

    conf_dir: str
    yaml: str
    """cassandra.yaml, which may be outside `conf_dir`."""
    home: str | None = None
    """The directory that holds `bin` and `lib`."""
    log: str | None = None
    """system.log."""
    data: Sequence[str] | None = None
    """All directories with SSTables."""
    commitlog: str | None = None
    hints: str | None = None
    saved_caches: str | None = None


@dataclass(frozen=True)
class SettingValue:
    """The value of a key in cassandra.yaml. `str` formats it for a report."""

    kind: Literal["unset", "text", "items", "withheld"]
    """With `unset`, Cassandra's default applies. A map or a possible secret is `withheld`."""
    text: str = ""
    items: tuple[str, ...] = ()

    def __str__(self) -> str:
        if self.kind == "items":
            return f"[{', '.join(self.items)}]"
        return self.text if self.kind == "text" else f"({self.kind})"


class ServiceHost(Protocol):
    """The contract's interface `service`."""

    def check_may_start(self) -> None: ...
    def stop_cassandra(self, drain: bool) -> None: ...
    def start_cassandra(self) -> None: ...


class SettingsHost(Protocol):
    """The contract's interfaces `settings`, `settings-change` and `settings-save`."""

    def cassandra_paths(self) -> CassandraPaths: ...
    def read_settings(self, keys: list[str]) -> list[SettingValue]: ...
    def edit_settings(self, edits: Mapping[str, str | None]) -> bool: ...
    def save_settings(self, settings: Mapping[str, str]) -> bool: ...


class Settings:
    """Cassandra's paths and cassandra.yaml on the current node. A key is `name` or `name.child`."""

    def __init__(self, host: SettingsHost) -> None:
        self._host = host

    def paths(self) -> CassandraPaths:
        """Finds the paths. Cassandra need not run."""
        return self._host.cassandra_paths()

    def read(self, *keys: str) -> list[SettingValue]:
        """Returns one value for each key."""
        return self._host.read_settings(words(keys))

    def edit(self, edits: Mapping[str, str | None]) -> bool:
        """Gives each key one line of YAML as its value, or removes it for None.

        Makes all edits or none, and returns whether the run must now stop and start Cassandra. That start
        writes the file, and rolls it back if the node fails. The manifest's `settings` must list the keys.
        """
        words([*edits, *(value for value in edits.values() if value is not None)])
        return self._host.edit_settings(edits)

    def save(self, settings: Mapping[str, str]) -> bool:
        """Saves values that Cassandra already runs with, without a restart. Returns whether the file has changed.

        Saves all if Cassandra shows each value, and otherwise none. wit/world.wit must import
        `settings-save`, and the manifest's `saved_settings` must list the keys.
        """
        words([*settings, *settings.values()])
        return self._host.save_settings(settings)
