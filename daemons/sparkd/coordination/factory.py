"""Create the coordination engine that spark.deploy.recoveryMode selects."""

from __future__ import annotations

import importlib

from ..settings import RecoverySettings
from .api import Engine, Misconfigured


def make_engine(settings: RecoverySettings) -> Engine:
    """Create the configured engine without starting it. Only that engine's modules are imported. Raises Misconfigured."""
    match settings.mode:
        case "ZOOKEEPER":
            from .zookeeper.engine import ZookeeperEngine

            return ZookeeperEngine(settings)
        case "FILESYSTEM":
            from .filesystem.engine import FilesystemEngine

            return FilesystemEngine(settings)
        case "NONE":
            from .none import NoneEngine

            return NoneEngine(settings)
        case "CUSTOM":
            return _create_custom_engine(settings)


def _create_custom_engine(settings: RecoverySettings) -> Engine:
    """Create a custom engine by calling the factory in spark.deploy.recoveryMode.factory (module:attribute). Raises Misconfigured."""
    key = f"spark.deploy.recoveryMode.factory={settings.factory!r}"
    module, colon, attribute = settings.factory.partition(":")
    if not colon or not module or not attribute:
        raise Misconfigured(f"{key}: recoveryMode CUSTOM needs a Python import path, module:attribute")
    try:
        factory = getattr(importlib.import_module(module), attribute)
        engine = factory(settings)
    except Misconfigured:
        raise
    except Exception as error:
        raise Misconfigured(f"{key}: {type(error).__name__}: {error}") from error
    if not isinstance(engine, Engine):
        raise Misconfigured(f"{key} returned a {type(engine).__name__}, which is not a sparkd.coordination.api.Engine")
    return engine
