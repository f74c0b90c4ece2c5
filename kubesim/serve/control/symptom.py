"""Control API: tries a request or a DNS lookup as a packet trace, and explains why it fails.

POST why {"object": "http://web:8080/api", "from": "client", "namespace": …}
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.sim.blocking_work import off_loop
from kubesim.why import ClusterHistory
from kubesim.why.network.packet import TraceError
from kubesim.why.questions.answer import as_data
from kubesim.why.questions.symptom import explain_trial, has_failed, try_symptom


async def explain_symptom(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """Handles the request {"object", "from", "namespace"}."""
    target = str(body.get("object") or "")
    try:
        trial = await try_symptom(cluster, str(body.get("from") or ""), target, str(body.get("namespace") or "default"))
    except TraceError as error:
        raise BadRequestError(str(error)) from None
    past = ClusterHistory(cluster)
    answer, failed = await off_loop(lambda: (explain_trial(past, trial), has_failed(past, trial)))
    return as_data(answer, past.began_unix_ns) | {"failed": failed}
