"""Issue, renew or remove a host's certificates."""

from __future__ import annotations

import base64
import json
import shlex
from datetime import UTC, datetime
from urllib.parse import urlsplit

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import cluster_peers
from ansible_collections.spark_ha.standalone.plugins.module_utils.certificates import authority, layout, names, plan, provided
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import etc_hosts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import documented_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction

MODULE = "spark_ha.standalone.certificate_files"


class ActionModule(HostAction):
    """See the documentation of the host_certificates module."""

    def steps(self) -> None:
        """Write or remove the files."""
        arguments = documented_arguments(self)
        if arguments["state"] == "pruned":
            self._remove(layout.unused_paths(self.variables))
        elif files := [file for file in layout.files(self.variables) if file.needed]:
            texts = self.variables["__certificates_selected"]["authorities"]
            authorities = {kind: authority.load(str(text), f"certificates_{kind}_ca") for kind, text in texts.items()}
            if arguments["state"] == "valid":
                plan.plan(files, {}, authorities, self._request(), "")
            else:
                self._install(files, authorities)

    def _install(self, files: list[layout.File], authorities: dict[str, authority.Authority]) -> None:
        variables = self.variables
        found = self.module(MODULE, {"read": [path for file in files for path in (file.path, file.store) if path]})["files"]
        installed = {path: plan.Installed(**content) for path, content in found.items()}
        planned = plan.plan(files, installed, authorities, self._request(), f"{variables['cluster_tls_dir']}/expiry.json")
        directories = {variables["cluster_tls_dir"]: "0755", variables["cluster_access_dir"]: "0700"}
        generated = [kind for kind in authorities if authorities[kind].is_generated and variables["cluster_is_master"]]
        if generated:
            directories[variables["cluster_ca_dir"]] = "0700"
        stored = [
            plan.Entry(layout.stored_authority(variables, kind), "0600", content=authorities[kind].pem.encode(), summary=f"the {kind} CA")
            for kind in generated
        ]
        entries = [
            {"path": entry.path, "mode": entry.mode, "group": entry.group, "readers": list(entry.readers), "summary": entry.summary}
            | ({} if entry.content is None else {"content": base64.b64encode(entry.content).decode()})
            for entry in (*stored, *planned.entries)
        ]
        self.result["paths"] = self.module(MODULE, {"directories": directories, "write": entries})["rewritten"]
        if variables["cluster_is_master"]:
            # A backup must not contain a generated CA that the user's own CA has replaced.
            self._remove([layout.stored_authority(variables, kind) for kind in authorities if kind not in generated])
        for warning in planned.warnings:
            Display().warning(warning)

    def _request(self) -> plan.Request:
        variables = self.variables
        host = str(variables["inventory_hostname"])
        addresses = {name: self._optional(name) for name in ("cluster_address", "cluster_ip", "ansible_host")}
        facts = {name: self.task_vars.get("ansible_facts", {}).get(name) for name in ("default_ipv4", "hostname")}
        (peer,) = cluster_peers({"all": [host], "spark_workers": [host]}, {host: {**addresses, "ansible_facts": facts}})
        optional = [*peer["names"], peer["ip"], self._optional("spark_public_dns"), "localhost", "127.0.0.1"]
        # Behind NAT, peer["ip"] is the public address, and the hosts use the address that preflight selected.
        optional.append(json.loads(variables["cluster_layout"].get("addresses", "{}")).get(host, ""))
        local = []
        if variables["cluster_is_zookeeper"]:
            optional.append(self._optional("zookeeper_client_address"))
            local = etc_hosts.own_line(self.query("cat /etc/hosts")[1], peer, [facts["hostname"] or ""])
        if variables["cluster_is_history"]:
            optional.append(urlsplit(self._optional("spark_history_url")).hostname or "")
        balancer = [variables["spark_connect_balancer"]] if variables["cluster_is_connect"] else []
        return plan.Request(
            host=host,
            names=[
                *names.required_names([peer["address"]], "cluster_address"),
                *names.required_names(filter(None, balancer), "spark_connect_balancer"),
            ],
            extra_names=names.required_names(variables["certificates_extra_names"], "certificates_extra_names"),
            optional_names=[name for text in optional if (name := names.to_name(text))],
            local_names=[name for text in local if (name := names.to_name(text))],
            lifetime=plan.Lifetime(variables["certificates_validity_days"], variables["certificates_renew_days"]),
            now=datetime.now(UTC),
            store_password=variables["cluster_store_password"],
            provided=provided.parse_all(variables["certificates_provided"]),
            renew_all="hosts" in variables["certificates_rotate"],
        )

    def _optional(self, name: str) -> str:
        """Return a variable whose role may not be loaded in this play."""
        return str(self.variables.get(name) or "")

    def _remove(self, paths: list[str]) -> None:
        # A shell command is much faster than a module, and there is rarely anything to remove.
        if paths and (existing := set(paths) & set(self.query(f"ls -1d {shlex.join(paths)} 2>/dev/null")[1].splitlines())):
            self.module("spark_ha.standalone.host_files", {"files": [{"path": path, "state": "absent"} for path in sorted(existing)]})
