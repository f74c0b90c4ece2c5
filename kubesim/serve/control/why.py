"""Control API: explains the state of an object, now or at an earlier time.

    GET  deadlines    pending timers, and the nodes' last heartbeats
    POST why {"object": "pod/web-1", "namespace": …, "at": …}

`at` is a date, a time of day, or how long ago ("5m"). Without an `object`, the response lists what is wrong in the
namespace, or with `"allNamespaces": true` in all of them. With `from`, the object is a URL or a DNS name
(`symptom.py`). A dashboard sends a position instead of `at` (`position.py`). With `"timeline": false`, `lines` has
only the object's own changes and their causes, which avoids reading the history of a workload's Pods.
"""

import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

from kubesim.api.conditions import is_ready
from kubesim.api.errors import BadRequestError, NotFoundError
from kubesim.api.resources import PODS, Resource, find_resource
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.client.observer import kind_name
from kubesim.cluster import SimCluster
from kubesim.history.imported import Source
from kubesim.history.last_heartbeats import heartbeats
from kubesim.history.narration.formats import date
from kubesim.phrases import join_names
from kubesim.serve.control.position import history_at
from kubesim.serve.control.symptom import explain_symptom
from kubesim.sim import Clock
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.clock import UNIX_EPOCH, parse_timestamp_ns
from kubesim.why import ClusterHistory, History, why
from kubesim.why.decisions.upcoming import deadlines
from kubesim.why.facts.reports import lacks_pods
from kubesim.why.inspection import inspected_history
from kubesim.why.questions.answer import as_data, awaited_as_data
from kubesim.why.questions.overview import namespaces_of, overview, overview_of_all
from kubesim.why.questions.refusal import why_refused
from kubesim.why.questions.timeline import timeline_of

Body = Mapping[str, Any]
Fields = dict[str, Any]
AGO = re.compile(r"(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:\.\d+)?)s?)?")
TIME_OF_DAY = re.compile(r"\d{1,2}:\d\d(:\d\d(\.\d+)?)?")
NAMES_SHOWN_MAX = 5
BARE_NAME_KINDS = ("deployment", "statefulset", "daemonset", "cronjob", "job", "service", "ingress", "pvc", "node")
PAUSED = "The clock is paused, so the components cannot act. Run `kubesim resume` or `kubesim step`."
REFUSAL = "refusal"  # Requested like a kind: `refusal`, or `refusal/USER`.


async def explain_object(cluster: SimCluster, body: Body) -> Fields:
    """Handles the request {"object", "namespace", "at"}, or one with "from"."""
    is_earlier = is_about_earlier_time(body)
    if "from" in body:
        if is_earlier:
            raise BadRequestError("a request can only be tried now, and not at an earlier time")
        return await explain_symptom(cluster, body)
    namespace = str(body.get("namespace") or "default")
    if "seconds" in body:
        past = history_at(cluster, body)
    elif body.get("at"):
        past = ClusterHistory(cluster, moment(cluster.sim.clock, str(body["at"])))
    elif is_about_all(body):
        return await off_loop(partial(overview_of_all, await inspected_histories(cluster)))
    else:
        past = await inspected_history(cluster, namespace)
    answer = await off_loop(lambda: answer_to(past, body))
    if cluster.gate.waiting and not is_earlier and "notes" in answer:
        answer["notes"].append(PAUSED)
        answer["said"].append(PAUSED)
    return answer


async def what_is_due(cluster: SimCluster, _: Body | None = None) -> Fields:
    """The cluster's pending timers, earliest first, and each node's last heartbeat."""
    past = ClusterHistory(cluster)
    latest = cluster.sim.decisions.current()
    renewed = heartbeats(cluster)
    awaited = await off_loop(lambda: deadlines(past, latest))
    began_ns = past.began_unix_ns
    return {
        "date": date(began_ns, past.now_ns / 1e9),
        "seconds": past.now_ns / 1e9,
        "awaited": [awaited_as_data(each, began_ns) for each in awaited],
        "heartbeats": {
            node: {"date": date(began_ns, seconds), "seconds": seconds} for node, seconds in renewed.items()
        },
    }


def is_about_earlier_time(body: Body) -> bool:
    """Whether a request names a time or a position in the history."""
    return "seconds" in body or bool(body.get("at"))


def is_about_all(body: Body) -> bool:
    """Whether a request is for the overview of all namespaces."""
    return bool(body.get("allNamespaces")) and not body.get("object")


async def inspected_histories(cluster: SimCluster, until_ns: int | None = None) -> dict[str, History]:
    """The cluster's history once for each namespace, with an inspection of that namespace."""
    names = namespaces_of(ClusterHistory(cluster, until_ns))
    return {name: await inspected_history(cluster, name, until_ns) for name in names}


def answer_to(past: History, body: Body) -> Fields:
    """Answers a request from one history."""
    if is_about_all(body):
        return overview_of_all(dict.fromkeys(namespaces_of(past), past))
    wanted, namespace = str(body.get("object") or ""), str(body.get("namespace") or "default")
    return answer_as_data(past, wanted, namespace, with_timeline=bool(body.get("timeline", True)))


def answer_as_data(past: History, wanted: str, namespace: str, *, with_timeline: bool = True) -> Fields:
    """The explanation as JSON data. Raises NotFoundError with the available names.

    Without an object, it lists what is wrong in the namespace.
    """
    if not wanted:
        if past.knows("Namespace") and past.get("Namespace", namespace) is None:
            known = [each.name for each in past.living("Namespace")]
            raise NotFoundError(f'there is no namespace "{namespace}"; {some_of(known)}')
        if not any(past.knows(kind, namespace) for kind in ("Pod", "Deployment", "Service")):
            raise NotFoundError(f'the namespace "{namespace}" was not recorded or imported; specify another with -n')
        return overview(past, namespace)
    kind, _, user = wanted.partition("/")
    if kind == REFUSAL and (user or past.last_state(PODS.kind, f"{namespace}/{REFUSAL}") is None):
        refused = why_refused(past, user)
        if refused is None and not past.knows("ClusterRole"):
            raise NotFoundError(
                "denied requests were not recorded; only a simulated cluster and its recordings have them"
            )
        if refused is None:
            raise NotFoundError(
                f"no request{f' of {user}' * bool(user)} is known to have been denied for lack of permissions"
            )
        return as_data(refused, past.began_unix_ns)
    resource, name = resource_and_name(past, wanted)
    if resource.kind == "Lease" or kind_name(resource) != resource.kind:
        raise BadRequestError(f"`why` cannot explain {resource.qualified}; try `kubectl describe {wanted}`")
    namesakes: list[str] = []
    if "/" not in wanted:
        resource, name, namesakes = resolve_bare_name(past, namespace, name)
    key = f"{namespace}/{name}" if resource.namespaced else name
    answer = why(past, resource, key)
    if answer is None:
        where = f' in the namespace "{namespace}"' if resource.namespaced else ""
        if not past.knows(resource.kind, namespace):
            how = "imported" if past.source is Source.SNAPSHOT else "recorded"
            how = "read" if past.context else how
            raise NotFoundError(f'no {resource.plural}{where} were {how}, so nothing is known about "{name}"')
        if others := [each.namespace for each in past.living(resource.kind) if each.name == name]:
            raise NotFoundError(
                f'there is no {resource.kind} "{name}"{where}, but in {join_names(others)}; add `-n {others[0]}`'
            )
        known = [
            each.name
            for each in past.living(resource.kind)
            if each.key.startswith(f"{namespace}/" * resource.namespaced)
        ]
        raise NotFoundError(f'there is no {resource.kind} "{name}"{where}, now or in the history; {some_of(known)}')
    data = as_data(answer, past.began_unix_ns, timeline_of(past, answer.object) if with_timeline else None)
    data |= {"namesakes": namesakes} if namesakes else {}
    return data | {"importedFrom": past.import_directory} if past.import_directory else data


def resolve_bare_name(past: History, namespace: str, name: str) -> tuple[Resource, str, list[str]]:
    """The object that a name without a kind refers to, and the other objects with that name, as `service/web`.

    A Pod with that name or prefix takes precedence, unless the Pod is ready and its workload lacks other Pods.
    """
    named = [
        (resource, stored)
        for resource in filter(None, map(find_resource, BARE_NAME_KINDS))
        if (stored := past.get(resource.kind, f"{namespace}/{name}" if resource.namespaced else name)) is not None
    ]
    namesakes = [f"{resource.kind.lower()}/{name}" for resource, _ in named]
    if past.last_state(PODS.kind, f"{namespace}/{name}") is not None:
        return PODS, name, namesakes
    pod = youngest_of(past, f"{namespace}/{name}-", named[0][1] if named else None)
    if pod is not None and not (is_ready(pod.object) and named and lacks_pods(named[0][1].object)):
        return PODS, pod.name, namesakes
    return named[0][0] if named else PODS, name, namesakes[1:]


def youngest_of(past: History, prefix: str, workload: Stored | None) -> Stored | None:
    """The newest Pod whose key has this prefix. The selector of a workload `web` excludes the Pods of `web-api`."""
    found = [pod for pod in past.living(PODS.kind, naming=prefix.partition("/")[2]) if pod.key.startswith(prefix)]
    if workload is not None and workload.object["kind"] in ("Deployment", "StatefulSet", "DaemonSet", "Job"):
        selector = label_selector(workload.object["spec"].get("selector"))
        found = [pod for pod in found if selector.matches(pod.metadata.labels)]
    return max(found, key=lambda pod: (pod.object["metadata"]["creationTimestamp"], pod.name), default=None)


def resource_and_name(past: History, wanted: str) -> tuple[Resource, str]:
    """Parses `pod/web-1`, `deploy/web`, or a bare Pod name."""
    kind, slash, name = wanted.partition("/")
    if not slash:
        kind = "pods"
        name = wanted
    if not name:
        raise BadRequestError('specify an object, for instance "pod/web-1"')
    resource = PODS if kind == "pods" else find_resource(kind) or past.custom_resource(kind)
    if resource is None:
        raise BadRequestError(f'unknown kind "{kind}"; `kubectl api-resources` lists them')
    return resource, name


def some_of(names: list[str]) -> str:
    """Lists the first few names for an error message."""
    return f"available: {', '.join(names[:NAMES_SHOWN_MAX]) or 'none'}{' …' if len(names) > NAMES_SHOWN_MAX else ''}"


def moment(clock: Clock, text: str) -> int:
    """Parses a date, a time of day (its latest occurrence) or a duration ago into a virtual time."""
    now_ns = clock.now_ns()
    began_ns = clock.unix_ns() - clock.now_ns()
    ago = AGO.fullmatch(text)
    if ago is not None and text:
        hours, minutes, seconds = (float(part or 0) for part in ago.groups())
        found = now_ns - round((hours * 3600 + minutes * 60 + seconds) * 1e9)
    else:
        today = UNIX_EPOCH + timedelta(microseconds=clock.unix_ns() // 1000)
        try:
            if TIME_OF_DAY.fullmatch(text):
                hour, _, rest = text.partition(":")
                found = parse_timestamp_ns(f"{today:%Y-%m-%d}T{hour:0>2}:{rest}Z") - began_ns
                found -= 86_400_000_000_000 if found > now_ns else 0
            else:
                given = datetime.fromisoformat(text)
                found = parse_timestamp_ns(given.replace(tzinfo=given.tzinfo or UTC).isoformat()) - began_ns
        except ValueError:
            raise BadRequestError(
                f'"{text}" is not a time: specify how long ago (5m), a time of day (14:05:10) or a full date'
            ) from None
    if not 0 <= found <= now_ns:
        raise BadRequestError(
            f'"{text}" is outside the lifetime of this cluster; the current time is {clock.timestamp()}'
        )
    return found
