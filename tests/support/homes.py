"""Home directories of quorate, which all use one cache of compiled components."""

import os
from pathlib import Path

from tests.support.paths import TARGET

# The scenarios use it too. Each new home would compile for seconds.
COMPILED = TARGET / "tmp/compiled"


def make_home(home: Path) -> Path:
    """Creates a home with the shared cache, unless it exists. Returns it."""
    for directory in (home, COMPILED):
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not (home / "cache").exists():
        # A kept home may still link to a removed target directory.
        (home / "cache").unlink(missing_ok=True)
        (home / "cache").symlink_to(COMPILED)
    return home


def environment(home: Path) -> dict[str, str]:
    """Returns this environment with another QUORATE_HOME, and no other setting of quorate."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("QUORATE_")}
    return {**inherited, "QUORATE_HOME": str(home)}
