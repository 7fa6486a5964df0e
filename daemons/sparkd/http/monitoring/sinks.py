"""Sets up the Spark-compatible metrics sinks of a daemon: HTTP endpoints and periodic pushes."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from aiohttp import web

from ...settings import Sink, SinkKind
from ...util.tasks import Tasks
from . import metrics_push as metrics_sinks
from .dropwizard import Gauges, add_json_routes

#: Default path prefix of each metrics instance. Source: Spark's MetricsConfig and metrics.properties.template.
_PATH_PREFIXES: Final = {"master": "/metrics/master/", "applications": "/metrics/applications/", "worker": "/metrics/"}
_NAMES: Final[Mapping[SinkKind, str]] = {"servlet": "json", "prometheus": "prometheus"}


class Sinks:
    """A daemon's metrics sinks. `gauges` maps each instance name, such as "master", to a function that returns its gauges."""

    def __init__(self, sinks: Sequence[Sink], gauges: Mapping[str, Callable[[], Gauges]]) -> None:
        self._sinks, self._gauges = sinks, gauges

    def http_paths(self, kind: SinkKind, instance: str = "") -> list[str]:
        """Return the HTTP paths for a sink kind: Spark's default paths, and any paths set in metrics.properties."""
        of = (instance,) if instance else tuple(self._gauges)
        given = [sink.path for sink in self._sinks if sink.kind == kind and sink.instance in of and sink.path]
        return list(dict.fromkeys((*(_PATH_PREFIXES[one] + _NAMES[kind] for one in of), *given)))

    def add_json_endpoints(self, app: web.Application) -> None:
        """Add the JSON endpoint of each metrics instance."""
        for instance, gauges in self._gauges.items():
            add_json_routes(app, self.http_paths("servlet", instance), gauges)

    def start_push_tasks(self, tasks: Tasks) -> None:
        """Start a background task for each push sink."""
        for sink in self._sinks:
            if sink.kind not in _NAMES:
                tasks.spawn(metrics_sinks.push_periodically(sink, self._gauges[sink.instance]))
