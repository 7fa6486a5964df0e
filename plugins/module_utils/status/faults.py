"""Select the faults that would explain a service's problem. sparkd/shared/causes.py omits the problem if one of them is found."""

from __future__ import annotations

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions as catalogue
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import causes
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.ensemble import managed_ensemble
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.model import ZOOKEEPER, ClusterView, Host


def service_faults(host: Host, service: catalogue.Service, *other_faults: str) -> set[str]:
    """Return the faults that keep a service from working, including `other_faults`. No fault explains a stopped unit."""
    if not host.is_running(service.unit):
        return set()
    return {causes.own_name_fault(host.name), causes.restart_fault(host.name, service.unit), *other_faults}


def ensemble_faults(view: ClusterView) -> set[str]:
    """Return the faults that keep any ZooKeeper server out of the ensemble."""
    faults = {causes.ZOOKEEPER_BLOCKED}
    for host in view.members(ZOOKEEPER):
        faults |= {causes.own_name_fault(host.name), causes.restart_fault(host.name, catalogue.ZOOKEEPER.unit)}
    return faults


def quorum_faults(view: ClusterView) -> set[str]:
    """Return the faults that keep a service waiting for ZooKeeper. A failed server counts only if the quorum is lost."""
    ensemble = managed_ensemble(view)
    return ensemble_faults(view) if ensemble and not ensemble.has_quorum else {causes.ZOOKEEPER_BLOCKED}
