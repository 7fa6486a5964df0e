"""Neither the controller's settings nor a host's automation restart the services."""

import re
import subprocess

import jinja2
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import UNITS


def test_no_template_depends_on_the_controller() -> None:
    dependent = re.compile(r"\b(ansible_managed|template_(host|uid|path|fullpath|mtime|run_date))\b")
    assert [path.name for path in (ROOT / "templates").rglob("*.j2") if dependent.search(path.read_text())] == []


def test_needrestart_skips_exactly_the_clusters_units() -> None:
    conf = jinja2.Template((ROOT / "templates/needrestart.conf.j2").read_text()).render(computed={"units": UNITS})
    skipped = 'for $unit (@ARGV) { print "$unit\n" if grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} }'
    others = ("ssh.service", "kafka-zookeeper.service", "spark-master-service")
    assert subprocess.check_output(["perl", "-e", conf + skipped, *UNITS, *others], text=True).split() == list(UNITS)


def test_needrestart_skips_the_instances_of_a_template() -> None:
    conf = jinja2.Template((ROOT / "templates/needrestart.conf.j2").read_text()).render(computed={"units": ["spark-launcher@.service"]})
    matches = 'print scalar grep { "spark-launcher\\@1-2-999.service" =~ /$_/ } keys %{$nrconf{override_rc}}'
    assert subprocess.check_output(["perl", "-e", conf + matches], text=True) == "1"
