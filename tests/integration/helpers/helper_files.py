"""The location of the programs that the integration tests compile or submit."""

from pathlib import Path

HELPERS = Path(__file__).resolve().parent
