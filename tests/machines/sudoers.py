"""The sudoers files that the manual recommends, read from the manual."""

import re
import shlex
from typing import NamedTuple

from tests.support import paths

MANUAL = paths.ROOT / "docs" / "production-setup.md"


class Sudoers(NamedTuple):
    name: str
    text: str

    @property
    def flags(self) -> list[str]:
        """The flags of quorate that the file's first line names."""
        return shlex.split(self.text.splitlines()[0].removeprefix("#"))


def from_manual(name: str) -> Sudoers:
    pattern = rf"^The file \*\*{name}\*\*.*?^```sudoers\n(.*?)^```"
    found = re.search(pattern, MANUAL.read_text(), re.MULTILINE | re.DOTALL)
    assert found, f"{MANUAL} has no sudoers file named {name}"
    return Sudoers(name, found[1])


ROOT, DATA, SERVICE = map(from_manual, ("root", "data", "service"))
