"""Answers a question that is a symptom: a URL, a HOST:PORT or a DNS name, tried from a Pod, a node or outside.

The attempt is a packet trace (`network/packet.py`), so it is not recorded, and only a slow server makes it take time.
"""

import asyncio
from functools import partial
from typing import NamedTuple

from kubesim.api.attempts import Attempt, failed_connection, failed_lookup, is_failure
from kubesim.api.conditions import is_active
from kubesim.api.meta import field
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, JOBS, PODS, REPLICA_SETS, STATEFUL_SETS, find_resource
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.api.traffic import ANSWERED, AT_API_SERVER, AT_NETWORK, LOST, Connection, Reply, attached_reply
from kubesim.api.urls import Target, http_url
from kubesim.containers.http_message import NOTICE_HEADER
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.phrases import join_names
from kubesim.proxy.outside import OUTSIDE
from kubesim.proxy.packet import number_of
from kubesim.why.attempts import Case, allowed_connection, describe_attempt, describe_sender, explain_attempt
from kubesim.why.attempts.connections import running_since, sentence
from kubesim.why.containers.overload import current_overloads, describe_overload
from kubesim.why.network.packet import TraceError, describe_certificate, look_up, send, sender_of
from kubesim.why.network.sender import Sender, resolve_without_dns, with_loopback
from kubesim.why.past.history import History
from kubesim.why.questions.answer import Answer, blockers_of
from kubesim.why.statement import Statement

WORKLOADS = (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, JOBS, REPLICA_SETS)
TRIES = 24  # A Service chooses an endpoint at random, and only some of them may fail.
WAIT_SECONDS = 10.0  # For one response. After this time, no further attempt begins either.


class Trial(NamedTuple):
    """The result of trying a symptom: a failed attempt, or a sentence about another outcome."""

    target: str
    attempt: Attempt | None = None
    outcome: str = ""
    notes: tuple[str, ...] = ()
    reply: Reply | None = None  # Of a connection that was accepted.
    is_rejected: bool = False  # Whether the server accepted the connection, but not the request.
    pods: tuple[str, ...] = ()  # The keys of the Pods that responded to a request, or to its calls.
    policy_source: str = ""


def parse_target(text: str) -> Target:
    """Parses a URL, HOST:PORT or a name. Only a URL or a path makes it a request, and a name alone has no port."""
    url = http_url(text)
    if url is None:
        raise TraceError(f"{text!r} is not an HTTP URL, a HOST:PORT or a DNS name; try http://web:8080/api or db:5432")
    target = Target.of(url)
    if not url.scheme and url.path and not url.port and find_resource(target.host):
        raise TraceError(f"{text} is an object; with --from, give a URL or a name, such as http://{url.path[1:]}")
    if not (url.scheme or url.path or url.query) and (url.port or number_of(target.host) < 0):
        return Target(target.host, url.port or 0, "")
    return target


async def try_symptom(cluster: ObservedCluster, source: str, text: str, namespace: str) -> Trial:
    """Does what curl, nc or nslookup would do at the source. Raises TraceError for an invalid source or target."""
    target = parse_target(text)
    address, notes = _address_without_dns(cluster, target.host)
    is_local = address.startswith("127.") or (target.host == "localhost" and not address)
    if is_local and source in ("", OUTSIDE):
        raise TraceError(
            f"why cannot try {target.host} on your computer; for a port-forward, add --from POD and use the Pod's port"
        )
    if not source and not address:
        raise TraceError(
            f"say where the request comes from: --from POD, --from deploy/NAME, --from NODE or --from {OUTSIDE}"
        )
    sender = _running_sender(cluster, source or OUTSIDE, namespace)
    pod = sender.pod.key if sender.pod else ""
    addresses = [address]
    if sender.pod is not None or not address:
        question, found = await look_up(cluster, sender, target.host, hidden=True, asks_cluster=False)
        if not found.addresses:
            return Trial(text, failed_lookup(sender.node, question, found, pod))
        addresses = list(found.addresses)
        notes = ()
    if sender.pod is not None and not running_since(sender.pod.object):
        notes += (f"Pod {sender.pod.name} has no running container; the attempt used its address and DNS settings.",)
    if not target.port:
        outcome = f"From {describe_sender(sender.node, pod)}, {target.host} resolves to {join_names(addresses)}."
        return Trial(text, outcome=outcome, notes=notes)
    trial = await _try_connection(cluster, sender, text, target, addresses[0])
    return trial._replace(notes=(*notes, *trial.notes))


async def _try_connection(cluster: ObservedCluster, sender: Sender, text: str, target: Target, address: str) -> Trial:
    pod = sender.pod.key if sender.pod else ""
    connection = _connection(sender, target, address)
    deadline = cluster.sim.clock.now() + WAIT_SECONDS
    first = await _send_with_timeout(cluster, sender, connection)
    replies = [first]
    while len(replies) < TRIES and first.hop != AT_API_SERVER and cluster.sim.clock.now() < deadline:
        replies.append(await _send_with_timeout(cluster, sender, connection))
    if failed := list(filter(is_failure, replies)):
        partly = (f"{len(failed)} of {len(replies)} attempts failed; it depends on the endpoint.",)
        attempt = failed_connection(sender.node, connection, failed[-1], pod)
        return Trial(text, attempt, notes=partly if len(failed) < len(replies) else ())
    notes = [f"T{hop.text[1:]}." for hop in describe_certificate(cluster, first, target.host)]
    if target.tls and not notes:
        notes.append("The server's certificate was not verified, as with `curl -k`.")
    if notice := first.headers.get(NOTICE_HEADER, "").removeprefix("kubesim: "):
        notes.append(sentence(notice.rstrip(".")))
    if first.source not in ("", connection.source) and first.pod:
        notes.append(f"The Pod sees the source address {first.source}, not {connection.source}.")
    outcome = _describe_outcome(describe_sender(sender.node, pod), text, target, replies)
    is_rejected = first.code >= 400 or (bool(target.path) and first.outcome != ANSWERED)
    pods = dict.fromkeys(f"{each.namespace}/{each.pod}" for each in replies if each.pod and target.path)
    pods |= dict.fromkeys(pod for each in replies for pod in each.called)
    return Trial(
        text,
        outcome=outcome,
        notes=tuple(notes),
        reply=first,
        is_rejected=is_rejected,
        pods=tuple(pods),
        policy_source=_policy_source(cluster, sender, first),
    )


async def _send_with_timeout(cluster: ObservedCluster, sender: Sender, connection: Connection) -> Reply:
    try:
        async with asyncio.timeout(WAIT_SECONDS):
            return await send(cluster, sender, connection)
    except TimeoutError as error:
        return attached_reply(error.__cause__) or Reply(LOST, hop=AT_NETWORK)


def _running_sender(cluster: ObservedCluster, source: str, namespace: str) -> Sender:
    sender = sender_of(cluster, _pod_of(cluster, source, namespace) or source, namespace)
    if cluster.sim.network.is_down(sender.node):
        raise TraceError(f"{source} cannot send anything, because {sender.node} is down; ask about node/{sender.node}")
    return sender


def _address_without_dns(cluster: ObservedCluster, host: str) -> tuple[str, tuple[str, ...]]:
    """The address that a client outside of a Pod would use for an IP address, a node or the host of an Ingress."""
    found = resolve_without_dns(cluster, Sender(OUTSIDE, "", ""), host)
    if found is None or not found.addresses:
        return "", ()
    return found.addresses[0], tuple(hop.text for hop in found.hops)


def _pod_of(cluster: ObservedCluster, source: str, namespace: str) -> str:
    """Returns `pod/NAME` for a workload such as `deploy/web` or `web`; else ""."""
    source = _with_kind(cluster, source, namespace)
    kind, _, name = source.partition("/")
    resource = find_resource(kind) if name else None
    if resource is None or resource.group not in ("apps", "batch"):
        return ""
    workload = cluster.get(resource, f"{namespace}/{name}")
    if workload is None:
        raise TraceError(f'there is no {resource.kind} "{name}" in the namespace "{namespace}"')
    if not field(workload.object, "spec.selector"):
        raise TraceError(f"a {resource.kind} has no Pod selector; use --from job/NAME or --from POD")
    selector = label_selector(field(workload.object, "spec.selector"))
    pods = [
        pod
        for pod in cluster.all(PODS)
        if pod.namespace == namespace and selector.matches(pod.metadata.labels)
        if is_active(pod.object) and field(pod.object, "status.podIP")
    ]
    pods.sort(key=lambda pod: field(pod.object, "status.phase") != "Running")  # An init container sends requests, too.
    if not pods:
        raise TraceError(f"{source} has no running Pod; ask `kubesim why {source}`")
    alive = (pod for pod in pods if not cluster.sim.network.is_down(pod.object["spec"].get("nodeName", "")))
    return f"pod/{next(alive, pods[0]).name}"


def _with_kind(cluster: ObservedCluster, source: str, namespace: str) -> str:
    """Adds the kind to the name of a workload. A Pod or a node with that name takes precedence."""
    key = f"{namespace}/{source}"
    if "/" in source or source == OUTSIDE or cluster.get(PODS, key) or source in cluster.pod_network.kernels:
        return source
    return next((f"{each.kind.lower()}/{source}" for each in WORKLOADS if cluster.get(each, key)), source)


def _connection(sender: Sender, target: Target, address: str) -> Connection:
    call = target.http_call() if target.path else None
    return with_loopback(sender, Connection(sender.address, address, target.port, data=call, probing=True, hidden=True))


def _policy_source(cluster: ObservedCluster, sender: Sender, reply: Reply) -> str:
    """The client's address as NetworkPolicies saw it, which is before the server's node masqueraded it."""
    routes = cluster.pod_network.routes
    if reply.source != routes.address_of(reply.node):
        return reply.source
    return sender.address if sender.node in (OUTSIDE, reply.node) else routes.address_of(sender.node)


def _describe_outcome(sender: str, text: str, target: Target, replies: list[Reply]) -> str:
    reply = replies[0]
    pods = list(dict.fromkeys(each.pod for each in replies if each.pod))
    peer = f"Pod {pods[0]}" if pods else "the server"
    if len(pods) > 1:
        peer = f"each of {len(pods)} Pods"
    if not target.path:
        return f"A connection from {sender} to {text} succeeds: {peer} accepts it."
    request = f"A request from {sender} to {text}"
    if reply.outcome != ANSWERED:
        return f"{request} gets no HTTP response, although {peer} accepts the connection."
    if reply.code >= 400:
        cause = "It was sent without a token" if target.tls else "That port serves only HTTPS"
        return f"{request} reaches the API server, which responds with HTTP {reply.code}. {cause}."
    location = f", a redirect to {reply.headers['location']}" if "location" in reply.headers else ""
    return f"{request} succeeds: {peer} responds with HTTP {reply.code}{location}."


def explain_trial(past: History, trial: Trial) -> Answer:
    """Builds the answer from the result of `try_symptom`."""
    now = trial.outcome
    reasons: list[Statement] = []
    if trial.attempt is not None:
        now = f"A{describe_attempt(trial.attempt)[1:]}."
        reasons, _ = explain_attempt(past, Case(trial.attempt, past.now_ns), partial(blockers_of, past))
    elif trial.reply is not None:
        reasons = list(
            map(Statement, allowed_connection(past, trial.policy_source, trial.reply.address, trial.reply.port))
        )
    if overload := describe_overload(past, _reached_pods(past, trial)):  # The trial has bypassed the request queue.
        now = f"A request to {trial.target} reaches a Pod, but may be slow or fail."
        reasons.insert(0, overload)
    notes = list(map(Statement, trial.notes))
    return Answer(object=trial.target, now=now, reasons=reasons, notes=notes, seconds=past.now_ns / 1e9, begins=0)


def has_failed(past: History, trial: Trial) -> bool:
    """Whether the trial has failed, or has succeeded only because it bypasses a full request queue."""
    overloads = (each for pod in _reached_pods(past, trial) for each in current_overloads(past, pod))
    return trial.attempt is not None or trial.is_rejected or any(each.values["is_full"] for each in overloads)


def _reached_pods(past: History, trial: Trial) -> list[Stored]:
    return [pod for key in trial.pods if (pod := past.get("Pod", key)) is not None]
