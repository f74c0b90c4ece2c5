"""Explains why a request of a scenario's traffic has failed, in the words of a packet trace.

It uses the request itself, because a trace could choose another endpoint. It takes no virtual time and sends nothing.
"""

from msgspec.structs import replace

from kubesim.api.attempts import QUEUE_FULL
from kubesim.api.conditions import is_active
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.traffic import ANSWERED, AT_NETWORK, LOST, FailedCall, Reply, RequestPath, kernel_of
from kubesim.cluster import SimCluster
from kubesim.proxy.table import Entry
from kubesim.runtime.request_queue import OVERLOADED
from kubesim.sim import subject_name


async def cause_of(cluster: SimCluster, reply: Reply, sender: str) -> str:
    """The cause of a failure, as a clause; "" if it is unknown. `sender` is the node whose rules chose the endpoint."""
    from kubesim.why.network.packet import explain_failure  # In most scenarios, no request fails.

    if reply.failed_call is not None:
        return await _cause_of_call(cluster, reply.failed_call.last())
    if reply.route is not None and reply.route.reply is not None:  # An Ingress controller could not reach its backend.
        sender = reply.node
        reply = reply.route.reply
    pod = f"the Pod {reply.namespace}/{reply.pod}" if reply.pod else "the server"
    if reply.reason == QUEUE_FULL:
        return f"the request queue of {pod} is full"
    if reply.outcome == ANSWERED:
        return reply.reason or f"{pod} responds with HTTP {reply.code}"
    cause = _stale_rule(cluster, reply, sender) or await explain_failure(cluster, reply, asks_api_server=False)
    return cause or reply.reason


async def cause_of_timeout(cluster: SimCluster, path: RequestPath, reached: Reply | None) -> str:
    """The same for a request that was still under way when its client stopped waiting. It had got to `reached`."""
    if reached is not None and reached.failed_call is not None:
        return await _cause_of_call(cluster, reached.failed_call.last())
    if reached is not None and reached.route is not None:
        cause = reached.reason or _silence(cluster, path.entry or path.node, reached.address) or "it does not respond"
        return f"the Ingress controller sent it to the endpoint {reached.address}, and {cause}"
    sender = path.entry or path.node
    reason = path.reason or _silence(cluster, sender, path.target)
    reply = Reply(LOST, reason=reason, address=path.target, port=path.target_port, hop=AT_NETWORK)
    return await cause_of(cluster, reply, sender)


async def _cause_of_call(cluster: SimCluster, call: FailedCall) -> str:
    from kubesim.why.network.packet import explain_call

    reply = call.result
    if not isinstance(reply, Reply):
        return await explain_call(cluster, call)
    if reply.outcome == LOST and not reply.reason:
        reply = replace(reply, reason=_silence(cluster, call.node, reply.address))
    return await explain_call(cluster, call, await cause_of(cluster, reply, call.node))


def _silence(cluster: SimCluster, sender: str, address: str) -> str:
    """Why no response has come from an address; "" if it is on no node."""
    node = cluster.pod_network.routes.node_of(address)
    if not node:
        return ""
    if not cluster.sim.network.connects(kernel_of(sender), kernel_of(node)):
        return f"{node} is unreachable from {sender}"
    pods = (pod for pod in cluster.all(PODS) if field(pod.object, "status.podIP") == address and is_active(pod.object))
    pod = next((each for each in pods if not field(each.object, "spec.hostNetwork")), None)
    if pod is None:
        return f"{address} on {node} does not respond in time"
    names = (each["name"] for each in pod.object["spec"]["containers"])
    loads = (cluster.sim.decisions.latest(subject_name(pod), OVERLOADED.topic, name) for name in names)
    is_overloaded = any(each is not None and each.rule == OVERLOADED for each in loads)
    return f"the Pod {pod.key} {'is overloaded and ' if is_overloaded else ''}does not respond in time"


def _stale_rule(cluster: SimCluster, reply: Reply, node: str) -> str:
    """Describes the node's rule for the address, if it treats a terminating or deleted Pod as ready."""
    kernel = cluster.pod_network.kernels.get(node)
    if kernel is None:
        return ""
    for entry in kernel.table.entries():
        endpoint = entry.endpoint_at(reply.address)
        if endpoint is None or not endpoint.pod or not endpoint.ready or not entry.ports:
            continue
        key = f"{entry.ports[0].namespace}/{endpoint.pod}"
        pod = cluster.get(PODS, key)
        if pod is not None and _target_uid(entry, reply.address) not in ("", pod.uid):
            target = f"the deleted predecessor of the Pod {key}"
        elif pod is None or pod.metadata.deletion_timestamp:
            target = f"the Pod {key}, which is {'deleted' if pod is None else 'terminating'}"
        else:
            continue
        cause = f"{node}'s kube-proxy still has a rule for {target}"
        if kernel.frozen_seconds is not None:
            cause += f"; its rules have not been updated for {cluster.sim.clock.now() - kernel.frozen_seconds:.0f} s"
        elif kernel.is_late:
            cause += "; it receives its watch events late"
        return cause
    return ""


def _target_uid(entry: Entry, address: str) -> str:
    """The UID of the Pod whose endpoint has an address; "" if the endpoint names none."""
    endpoints = (each for obj in reversed(entry.slice_objects) for each in obj.get("endpoints") or ())
    return next((field(each, "targetRef.uid") or "" for each in endpoints if address in each["addresses"]), "")
