"""Issue, renew or remove a host's certificates."""

import base64
import json
import shlex
from datetime import UTC, datetime
from urllib.parse import urlsplit

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import cluster_peers
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import etc_hosts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import authority, layout, names, plan, provided
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction

MODULE = "spark_ha.standalone.certificate_files"


class ActionModule(HostAction):
    """See the documentation of the host_certificates module."""

    def run_steps(self) -> None:
        """Write or remove the files."""
        arguments = validate_task_arguments(self)
        if arguments["state"] == "pruned":
            self._remove_existing_paths(layout.unused_paths(self.variables))
        elif files := [file for file in layout.all_possible_certificate_files(self.variables) if file.needed]:
            texts = self.variables["__certificates_selected"]["authorities"]
            authorities = {kind: authority.parse_ca(str(text), f"certificates_{kind}_ca") for kind, text in texts.items()}
            if arguments["state"] == "valid":
                plan.plan_certificate_files(files, {}, authorities, self._build_certificate_request(), "")
            else:
                self._install_certificates(files, authorities)

    def _install_certificates(self, files: list[layout.File], authorities: dict[str, authority.Authority]) -> None:
        variables = self.variables
        found = self.run_module(MODULE, {"read": [path for file in files for path in (file.path, file.store) if path]})["files"]
        installed = {path: plan.Installed(**content) for path, content in found.items()}
        planned = plan.plan_certificate_files(
            files, installed, authorities, self._build_certificate_request(), f"{variables['cluster_tls_dir']}/expiry.json"
        )
        directories = {variables["cluster_tls_dir"]: "0755", variables["cluster_access_dir"]: "0700"}
        generated = [kind for kind in authorities if authorities[kind].is_generated and variables["cluster_is_master"]]
        if generated:
            directories[variables["cluster_ca_dir"]] = "0700"
        stored = [
            plan.Entry(
                layout.stored_ca_path(variables, kind), "0600", content=authorities[kind].pem_text.encode(), summary=f"the {kind} CA"
            )
            for kind in generated
        ]
        entries = [
            {"path": entry.path, "mode": entry.mode, "group": entry.group, "readers": list(entry.readers), "summary": entry.summary}
            | ({} if entry.content is None else {"content": base64.b64encode(entry.content).decode()})
            for entry in (*stored, *planned.entries)
        ]
        self.result["paths"] = self.run_module(MODULE, {"directories": directories, "write": entries})["rewritten"]
        if variables["cluster_is_master"]:
            # A backup must not contain a generated CA that the user's own CA has replaced.
            self._remove_existing_paths([layout.stored_ca_path(variables, kind) for kind in authorities if kind not in generated])
        for warning in planned.warnings:
            Display().warning(warning)

    def _build_certificate_request(self) -> plan.Request:
        variables = self.variables
        host = str(variables["inventory_hostname"])
        addresses = {name: self._variable_or_empty(name) for name in ("cluster_address", "cluster_ip", "ansible_host")}
        facts = {name: self.task_vars.get("ansible_facts", {}).get(name) for name in ("default_ipv4", "hostname")}
        (peer,) = cluster_peers({"all": [host], "spark_workers": [host]}, {host: {**addresses, "ansible_facts": facts}})
        optional = [*peer["names"], peer["ip"], self._variable_or_empty("spark_public_dns"), "localhost", "127.0.0.1"]
        # Behind NAT, peer["ip"] is the public address, and the hosts use the address that preflight selected.
        optional.append(json.loads(variables["cluster_layout"].get("addresses", "{}")).get(host, ""))
        local = []
        if variables["cluster_is_zookeeper"]:
            optional.append(self._variable_or_empty("zookeeper_client_address"))
            local = etc_hosts.names_on_own_line(self.run_read_only_command("cat /etc/hosts")[1], peer, [facts["hostname"] or ""])
        if variables["cluster_is_history"]:
            optional.append(urlsplit(self._variable_or_empty("spark_history_url")).hostname or "")
        balancer = [variables["spark_connect_balancer"]] if variables["cluster_is_connect"] else []
        return plan.Request(
            host=host,
            names=[
                *names.parse_x509_names([peer["address"]], "cluster_address"),
                *names.parse_x509_names(filter(None, balancer), "spark_connect_balancer"),
            ],
            extra_names=names.parse_x509_names(variables["certificates_extra_names"], "certificates_extra_names"),
            optional_names=[name for text in optional if (name := names.to_x509_name(text))],
            local_names=[name for text in local if (name := names.to_x509_name(text))],
            lifetime=plan.Lifetime(variables["certificates_validity_days"], variables["certificates_renew_days"]),
            now=datetime.now(UTC),
            store_password=variables["cluster_store_password"],
            provided=provided.parse_provided_certificates(variables["certificates_provided"]),
            renew_all="hosts" in variables["certificates_rotate"],
        )

    def _variable_or_empty(self, name: str) -> str:
        """Return a variable whose role may not be loaded in this play."""
        return str(self.variables.get(name) or "")

    def _remove_existing_paths(self, paths: list[str]) -> None:
        # A shell command is much faster than a module, and there is rarely anything to remove.
        if paths and (existing := set(paths) & set(self.run_read_only_command(f"ls -1d {shlex.join(paths)} 2>/dev/null")[1].splitlines())):
            self.run_module("spark_ha.standalone.host_files", {"files": [{"path": path, "state": "absent"} for path in sorted(existing)]})
