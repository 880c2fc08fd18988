"""Places in the checkout."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR") or ROOT / "target").absolute()
# The binary under test.
QUORATE = Path(os.environ.get("QUORATE_BIN") or TARGET / "debug/quorate").resolve()


def use_script_folders(*names: str) -> None:
    """Makes folders of `tests` importable that are no packages: their modules use bare names."""
    sys.path.extend(str(ROOT / "tests" / name) for name in names)
