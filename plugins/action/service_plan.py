"""Plan an operation on one service for all hosts of the play. The rules are in plugin_utils/services/plan.py."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any, ClassVar

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes.pages import join_endpoint, split_endpoint
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services import plan
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.probes import to_service_member

#: Wildcard and loopback addresses. Other hosts cannot connect to these, so the server's cluster_address is used in their place.
LOCAL_ADDRESSES = ("", "0.0.0.0", "::", "::1", "localhost", "127.0.0.1")  # noqa: S104 - nothing is bound here


def zookeeper_endpoints(hostvars: Mapping[str, Any], host: str, endpoint: str, running: str = "") -> list[str]:
    """Return every address:port at which a ZooKeeper server may be listening.

    `running` is the endpoint that the server was started with. It can differ from the endpoint that the inventory now configures.
    """
    address, port = split_endpoint(endpoint)
    configured = hostvars[host].get("zookeeper_client_address")
    # `configured` is not a string if the variable refers to a fact and --limit prevented gathering the facts of this host.
    candidates = [*([split_endpoint(running)] if running else []), (configured if isinstance(configured, str) else "", port), ("", port)]
    return list(dict.fromkeys(join_endpoint(address if bound in LOCAL_ADDRESSES else bound, number) for bound, number in candidates))


class ActionModule(DocumentedAction):
    """Plan the operation. Run this action once per play, after service_probe has registered __service_state on every host.

    The result contains the ordered `steps`, and the step numbers of each host (`steps_by_host`).
    `interrupts` is true if a step stops a running service. `former` lists the hosts that the inventory no longer assigns to the service.
    `members` and `zookeeper` are the endpoints that the module service_turn queries before it stops a service.
    `disturbed` is true if this plan or an earlier plan had steps. Earlier probe results are then out of date.
    """

    _requires_connection = False
    EXTRA_SPEC: ClassVar = {"service": {"choices": list(plan.SERVICES)}}

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return the plan, or fail if the operation must not run."""
        result: dict[str, Any] = {}
        hosts, hostvars = list(variables["ansible_play_batch"]), variables["hostvars"]
        probes = {host: hostvars[host]["__service_state"] for host in hosts}
        states = {host: probe["units"][args["unit"]] for host, probe in probes.items()}
        members = [to_service_member(host, states[host], **probes[host]["assignment"]) for host in hosts]
        # `lost` contains the hosts of this play that have failed or become unreachable, whether in this play or in an earlier play.
        lost = set(variables["ansible_play_hosts_all"]) - set(variables["ansible_play_hosts"])
        request = plan.Request(args["service"], args["operation"], size=len(args["members"]), lost_hosts=lost, **args["request"])
        try:
            result["batch_size"] = plan.parse_batch_size(request.batch_size, request.size)
            steps = plan.plan_steps(request, members)
        except plan.PlanError as error:
            return {**result, "failed": True, "msg": str(error)}
        for master, message in plan.driver_loss_errors(request, members, steps):
            if not master.forecast:
                return {**result, "failed": True, "msg": message}

        # A real run first starts the stopped or broken services, but check mode leaves them down. The quorum check before a later step
        # would then report an outage that a real run would not have. Skip the quorum checks in that case.
        unchecked = self._task.check_mode and any(step.repair and step.state != "check" for step in steps)
        rows = [{**asdict(step), "hosts": list(step.hosts), "checked": step.checked and not unchecked} for step in steps]
        by_host: dict[str, list[int]] = {}
        for number, step in enumerate(steps):
            # Each host includes one task file per step, and Ansible runs the files in the order in which it first encounters them.
            # Assign every step to the first host as well, so that Ansible encounters the steps in the planned order.
            for host in dict.fromkeys((hosts[0], *step.hosts)):
                by_host.setdefault(host, []).append(number)
        return {
            **result,
            "steps": rows,
            "steps_by_host": by_host,
            "interrupts": any(step.interrupts_process for step in steps),
            "accept_driver_loss": request.accept_driver_loss,
            "former": [each.host for each in members if each.former],
            "disturbed": bool(steps) or bool(variables.get("__service_plan", {}).get("disturbed")),
            **(self._safety_check_endpoints(args, hostvars, states) if any(step.checked for step in steps) else {}),
        }

    def _safety_check_endpoints(self, args: Mapping[str, Any], hostvars: Mapping[str, Any], states: Mapping[str, Any]) -> dict[str, Any]:
        """Return the endpoints to query before a service is stopped: those of the service's members and of the ZooKeeper servers.

        The endpoints come from the inventory, so hosts that --limit excludes are included.
        """
        members: dict[str, Sequence[str]] = {}
        for host, endpoint in zip(args["members"], args["endpoints"], strict=False):
            running = states.get(host, {}).get("endpoint", "")
            members[host] = zookeeper_endpoints(hostvars, host, endpoint, running) if args["service"] == "zookeeper" else [endpoint]
        servers = [server.strip() for server in args["zookeeper"].partition("/")[0].split(",") if server.strip()]
        if args["ensemble"]:
            zookeeper = {host: zookeeper_endpoints(hostvars, host, server) for host, server in zip(args["ensemble"], servers, strict=False)}
        else:
            zookeeper = {server: [server if server.rpartition(":")[2].isdigit() else f"{server}:2181"] for server in servers}
        return {"members": members, "zookeeper": zookeeper}
