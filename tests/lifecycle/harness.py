"""Makes the modules of the other real-node tests importable. Import this module before any of them."""
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent

sys.path += [str(HERE.parent / name) for name in ("cassandra", "machines", "server")]
