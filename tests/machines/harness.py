"""Makes the modules of `tests/cassandra` importable. Import this module before any of them."""
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
FILES = HERE / "files"
REPOSITORY = HERE.parent.parent

sys.path.append(str(HERE.parent / "cassandra"))
