"""Build a daemon's environment, and collect its configuration problems."""

from __future__ import annotations

import pytest

from sparkd.config.loader import ConfigError, load_master_settings, load_worker_settings

LOCAL = ["-h", "127.0.0.1"]
URL = "spark://127.0.0.1:7077,127.0.0.1:7078"


def problems(role: str, argv: list[str], environ: dict[str, str]) -> tuple[str, ...]:
    with pytest.raises(ConfigError) as caught:
        load_master_settings(argv, environ) if role == "master" else load_worker_settings(argv, environ)
    return caught.value.problems


def opts(**properties: object) -> dict[str, str]:
    return {"SPARK_DAEMON_JAVA_OPTS": " ".join(f"'-Dspark.{name.replace('__', '.')}={value}'" for name, value in properties.items())}
