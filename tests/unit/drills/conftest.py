"""Make the helper modules in this directory importable from its subdirectories."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent))
