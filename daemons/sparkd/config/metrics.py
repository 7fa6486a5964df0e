"""Read the metrics sinks from metrics.properties, as Spark's daemons do. An unusable sink causes a warning, not a startup failure.

Source: org.apache.spark.metrics.MetricsConfig, conf/metrics.properties.template.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TypeVar

from ..settings import Sink, SinkKind
from . import files
from .sources import ParsedConfig
from .values import port

T = TypeVar("T")

FILE = "metrics.properties"
PREFIX = "spark.metrics.conf."
#: The instance names in metrics.properties that apply to each daemon, such as "master" in master.sink.csv.class.
INSTANCES: Mapping[str, tuple[str, ...]] = {"master": ("master", "applications"), "worker": ("worker",)}
_PACKAGE = "org.apache.spark.metrics.sink."
_KINDS: Mapping[str, SinkKind] = {
    "ConsoleSink": "console",
    "CsvSink": "csv",
    "GraphiteSink": "graphite",
    "MetricsServlet": "servlet",
    "PrometheusServlet": "prometheus",
    "Slf4jSink": "log",
    "StatsdSink": "statsd",
}
_ELSEWHERE = "/metrics serves the same metrics for Prometheus, and /metrics/{} serves them as JSON"
_UNITS = {"MILLISECONDS": 0.001, "SECONDS": 1.0, "MINUTES": 60.0, "HOURS": 3600.0, "DAYS": 86400.0}
PERIOD_S = 10.0
#: Spark has the same minimum (MetricsSystem.checkMinimalPollingPeriod).
LEAST_PERIOD_S = 1.0


def read_sinks(found: ParsedConfig) -> tuple[Sink, ...]:
    """Return a daemon's metrics sinks. Each unusable sink adds a warning to `found.notes`."""
    properties, source = _read_metrics_properties(found)
    sinks = []
    for instance in INSTANCES[found.role]:
        options: dict[str, dict[str, str]] = {}
        for prefix in ("*", instance):  # Instance-specific options override the wildcard options.
            for key, value in properties.items():
                section, _, rest = key.partition(".")
                kind, _, named = rest.partition(".")
                name, _, option = named.partition(".")
                if section == prefix and kind == "sink" and option:
                    options.setdefault(name, {})[option] = value
        for name, given in options.items():
            if "class" not in given and any(key.endswith(f".sink.{name}.class") for key in properties):
                continue  # The sink is defined only for another instance.
            try:
                sinks.append(_build_sink(instance, name, given))
            except ValueError as error:
                found.notes.append(f"{instance}.sink.{name} of {source}: {error}")
    return tuple(sinks)


def _read_metrics_properties(found: ParsedConfig) -> tuple[dict[str, str], str]:
    """Return the merged metrics properties, without the spark.metrics.conf. prefix, and the name of their source."""
    given = found.settings["spark.metrics.conf"].text
    folder = files.conf_dir(found.environ)
    path = Path(given) if given else folder / FILE if folder else None
    properties: dict[str, str] = {}
    if path is not None and (given or path.is_file()):
        try:
            properties = files.parse_properties(files.read_config_text(path))
        except (files.FileProblem, ValueError) as error:
            found.notes.append(f"{error}; all sinks in {path} are ignored")
    own = {name.removeprefix(PREFIX): setting.text for name, setting in found.settings.items() if name.startswith(PREFIX)}
    return {**properties, **own}, str(path) if properties else PREFIX + "*"


def _build_sink(instance: str, name: str, given: Mapping[str, str]) -> Sink:
    """Build a sink from its options. Raises ValueError if the sink is unsupported or an option is invalid."""
    java = given.get("class", _PACKAGE + "MetricsServlet" if name == "servlet" else "")
    short = java.removeprefix(_PACKAGE)
    kind = next((kind for known, kind in _KINDS.items() if known.lower() == short.lower()), None)
    if kind is None:
        what = "JMX needs a JVM" if short == "JmxSink" else f"{java!r} is a Java class" if java else "no class is set"
        raise ValueError(f"not supported, because {what}; {_ELSEWHERE.format('json' if instance == 'worker' else instance + '/json')}")
    if kind in ("servlet", "prometheus"):
        path = given.get("path", "")
        if path and not re.fullmatch(r"(/[A-Za-z0-9_.~-]+)+/?", path):
            raise ValueError(f"path {path!r}: expected a path such as /metrics/prometheus")
        return Sink(instance, name, kind, path=path.rstrip("/"))
    sink = Sink(
        instance,
        name,
        kind,
        period_s=_parse_period_s(given),
        host=given.get("host", "" if kind == "graphite" else "127.0.0.1"),
        port=_parse_sink_option(given, "port", port, 0 if kind == "graphite" else 8125),
        prefix=given.get("prefix", ""),
        directory=Path(given.get("directory", "/tmp")),  # noqa: S108 Spark's default
        udp=given.get("protocol", "tcp").lower() == "udp",
        only=_parse_sink_option(given, "regex", _validate_regex, ""),
    )
    if kind == "graphite" and not (sink.host and sink.port):
        raise ValueError("a Graphite sink needs a host and a port")
    return sink


def _validate_regex(text: str) -> str:
    try:
        return re.compile(text).pattern
    except re.error as error:
        raise ValueError(f"invalid regular expression ({error})") from None


def _parse_sink_option(given: Mapping[str, str], name: str, parse: Callable[[str], T], default: T) -> T:
    if name not in given:
        return default
    try:
        return parse(given[name])
    except ValueError as error:
        raise ValueError(f"{name} {given[name]!r}: {error}") from None


def _parse_period_s(given: Mapping[str, str]) -> float:
    text, unit = given.get("period", ""), given.get("unit", "SECONDS").upper()
    if unit not in _UNITS or (text and not (text.isascii() and text.isdigit())):
        raise ValueError(f"period {text!r}, unit {unit!r}: expected a whole number and one of {', '.join(_UNITS)}")
    period_s = int(text) * _UNITS[unit] if text else PERIOD_S * _UNITS[unit]
    if period_s < LEAST_PERIOD_S:
        raise ValueError(f"the period is {period_s:g} s, but must be at least {LEAST_PERIOD_S:g} s")
    return period_s
