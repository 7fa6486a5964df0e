"""Make the helpers of the integration tests importable."""

import sys
from pathlib import Path

INTEGRATION = Path(__file__).resolve().parents[1] / "integration"
sys.path += [str(INTEGRATION), str(INTEGRATION / "sparkd")]
