"""The filter that selects the cluster's certificate authorities (CAs)."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

# Ansible loads every filter file in every run. Only a secure cluster needs to spend the time for these imports.
lazy from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import pem, selection

ROTATE_CHOICES = ("hosts", "web_ca", "zookeeper_ca")


def select_certificate_authorities(
    results: Sequence[Mapping[str, Any]],
    supplied: Mapping[str, str],
    masters: Sequence[str],
    in_run: Sequence[str],
    rotate: Sequence[str],
    cluster_name: str,
    turns_users_on: bool = False,
    turns_security_on: bool = False,
    hosts_with_exposed_cas: Mapping[str, Sequence[str]] | None = None,
) -> dict[str, Any]:
    """Return the PEM text of each CA in `supplied` (`authorities`), or an error message (`problem`).

    The error is returned instead of raised, because the calling task has no_log, which would hide the message.
    """
    hosts = [
        selection.Host(
            name=result["item"],
            is_master=result["item"] in masters,
            in_run=result["item"] in in_run,
            reachable="stored" in result,
            running=bool(result.get("running")),
            stored=result.get("stored", {}),
            trusted=result.get("trusted", {}),
        )
        for result in results
    ]
    if unknown := [str(name) for name in rotate if name not in ROTATE_CHOICES]:
        return {"authorities": {}, "problem": f"certificates_rotate contains {', '.join(unknown)}. Use {', '.join(ROTATE_CHOICES)}."}
    by_kind = dict.fromkeys(supplied, hosts)
    # Until a switch, jobs could read keys that these CAs have signed. The switch stops all services that use the CAs.
    exposed = {"web": turns_users_on, "zookeeper": turns_security_on}
    exposed_kinds = [kind for kind in supplied if exposed.get(kind)]
    for kind in exposed_kinds:
        by_kind[kind] = [replace(host, running=False) for host in hosts]
        if not supplied[kind]:
            rotate = [*rotate, f"{kind}_ca"]
    try:
        for kind, names in (hosts_with_exposed_cas or {}).items():
            if supplied.get(kind):
                selection.reject_exposed_ca(kind, str(supplied[kind]), [host for host in hosts if host.name in names])
        now = datetime.now(UTC)
        texts = {
            kind: selection.select_or_generate_ca(kind, str(text or ""), by_kind[kind], rotate, cluster_name, now)
            for kind, text in supplied.items()
        }
    except pem.CertificateError as error:
        return {"authorities": {}, "problem": str(error)}
    return {"authorities": texts, "problem": ""}


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"certificate_authorities": select_certificate_authorities}
