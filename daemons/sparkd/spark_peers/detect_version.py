"""Detect a peer's Spark version when its messages match several. For example, Spark 3.4 and 3.5 send identical registrations.

The probe is a CheckExistence request, which every Spark process answers. The request embeds an extra Java class whose serialVersionUID
differs between the candidate versions. If the peer has the same serialVersionUID for that class, the peer responds normally. Otherwise,
the peer logs one InvalidClassException and returns an error. The error includes the peer's own serialVersionUID
(java.io.ObjectStreamClass.initNonProxy), which identifies the peer's version.
"""

from __future__ import annotations

import json
import logging
import re
from collections.abc import Collection

from ..core.cluster import Cluster
from ..rpc.spark.env import VERIFIER, Peer
from ..rpc.spark.messages import CheckLine
from ..rpc.spark.peer import AskFailed, RemoteFailure
from ..rpc.suid.lines import SparkVersion, SparkVersions

log = logging.getLogger(__name__)

#: Timeouts in seconds for the version probe. ANSWER_S normally applies, and the master guesses the version after a timeout. If the workers
#: have several of the candidate Spark versions, a wrong guess would hang the job. The longer SURE_S applies in that case.
ANSWER_S, SURE_S = 5.0, 30.0
_OWN = re.compile(r"local class serialVersionUID = (-?[0-9]{1,19})\b")


class SparkVersionUnknown(Exception):
    """The Spark version could not be detected, and a wrong guess would hang the job. The message says what to do."""


def worker_spark_versions(cluster: Cluster | None) -> frozenset[str]:
    """Return the Spark versions that the workers have, or an empty set if no cluster state is loaded."""
    return cluster.installed_spark_versions if cluster is not None else frozenset()


def candidate_versions(peer: Peer, known: Collection[str]) -> list[str]:
    """Return the Spark versions that match the peer's messages and are in `known`, newest last."""
    return list(dict.fromkeys(line.name for line in peer.matching_spark_versions if line.name in known))


def needs_version_probe(peer: Peer, lines: SparkVersions) -> bool:
    """Return whether a peer's Spark version is still ambiguous, and a probe (`probe_spark_version`) could determine it."""
    fits = [line for line in peer.matching_spark_versions if line in lines.all_versions()]
    return len({line.name for line in fits}) > 1 and len({_probe_class_suid(line) for line in fits} - {None}) > 1


async def probe_spark_version(peer: Peer, lines: SparkVersions, known: Collection[str], among: Collection[str] = ()) -> str:
    """Probe a peer and return its Spark minor version, such as 4.3. Raises SparkVersionUnknown.

    Later messages to the peer are encoded for that version.

    `among` limits the candidate versions. By default, the candidates are the versions that can decode the messages received so far.
    `known` lists the Spark versions that are installed on the workers.

    Do not await this in a message handler. The handler blocks the connection's reader, so the response would never be read.
    """
    fits = [line for line in lines.all_versions() if line.name in among] or list(peer.matching_spark_versions)
    here = [line for line in fits if line.name in known]
    expected = (here or fits)[-1]
    peer.set_spark_version(expected)
    try:
        await peer.send_request(VERIFIER, CheckLine("AppClient"), SURE_S if len({line.name for line in here}) > 1 else ANSWER_S)
    except RemoteFailure as error:
        own = _OWN.search(str(error))
        found = lines.versions_with_suid(CheckLine.telling, int(own[1])) if own else ()
        others = [line for line in found if line in fits] or list(found) or [line for line in fits if line.name != expected.name]
        if own and others:
            line = next((line for line in reversed(others) if line.name in known), others[-1])
            log.info("event=line_found peer=%s line=%s expected=%s", peer.name, line.name, expected.name)
            peer.set_spark_version(line)
            return line.name
        why = str(error).partition("\n")[0]
    except AskFailed as error:
        why = str(error)
    else:
        return expected.name
    log.warning("event=line_not_told peer=%s why=%s", peer.name, json.dumps(why[:300]))
    names = sorted({line.name for line in here})
    if len(names) > 1:
        raise SparkVersionUnknown(
            f"cannot detect whether the client uses Spark {' or '.join(names)}, and the workers offer each of them; try again"
        )
    return expected.name


def _probe_class_suid(line: SparkVersion) -> int | None:
    return line.class_metadata(CheckLine.telling).suid if line.has_class(CheckLine.telling) else None
