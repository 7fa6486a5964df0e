"""Select the faults that would explain a service's problem. sparkd/shared/causes.py omits the problem if one of them is found."""

from ...module_utils import service_definitions
from ...module_utils.sparkd.shared import causes
from .ensemble import build_managed_ensemble
from .model import ZOOKEEPER, ClusterView, Host


def faults_explaining_service_outage(host: Host, service: service_definitions.Service, *other_faults: str) -> set[str]:
    """Return the faults that keep a service from working, including `other_faults`. No fault explains a stopped unit."""
    if not host.is_unit_running(service.main_unit):
        return set()
    return {causes.wrong_own_address_fault_id(host.name), causes.restart_loop_fault_id(host.name, service.main_unit), *other_faults}


def faults_explaining_zookeeper_absence(view: ClusterView) -> set[str]:
    """Return the faults that keep any ZooKeeper server out of the ensemble."""
    faults = {causes.ZOOKEEPER_BLOCKED}
    for host in view.hosts_in_group(ZOOKEEPER):
        faults |= {
            causes.wrong_own_address_fault_id(host.name),
            causes.restart_loop_fault_id(host.name, service_definitions.ZOOKEEPER.main_unit),
        }
    return faults


def faults_explaining_quorum_wait(view: ClusterView) -> set[str]:
    """Return the faults that keep a service waiting for ZooKeeper. A failed server counts only if the quorum is lost."""
    ensemble = build_managed_ensemble(view)
    return faults_explaining_zookeeper_absence(view) if ensemble and not ensemble.has_quorum else {causes.ZOOKEEPER_BLOCKED}
