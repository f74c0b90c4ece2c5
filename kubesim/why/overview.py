"""Lists what is wrong in a namespace: one problem for each root cause, with the objects that it affects.

`health.py` selects the objects, and `why` explains one object of each.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import msgspec

from kubesim.api.meta import field
from kubesim.api.resources import find_resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.auth.attributes import forbidden_message
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.history.narration.formats import date
from kubesim.why.answer import why
from kubesim.why.attempts import unresolved_attempts
from kubesim.why.health import CHECKED_KINDS, Health, Suspect
from kubesim.why.outages import CONTROLLER_MANAGER, SCHEDULER, node_outage, outage
from kubesim.why.past import History
from kubesim.why.references.permissions import REFUSED, Denial, request_of
from kubesim.why.state import describe_state

EXPLAINED_MAX = 20  # Further objects are only named, which bounds the time of an overview.
REFUSAL_SECONDS = 600
NUMBERS = re.compile(r"\d+(?: min \d+)?(?= ?(?:s|min|m|h|times?)\b)")


class Problem(msgspec.Struct):
    """One root cause. Objects are named as kubectl names them: `deployment/web`."""

    cause: str
    objects: list[str]  # Those that it affects; the first one has the details.
    now: str = ""  # The state of the first object.


def overview(past: History, namespace: str) -> Object:
    """Returns the problems of a namespace as data for JSON."""
    health = Health(past, namespace)
    suspects = list(health.suspects())
    outages = [found.text for name in ("apiserver", CONTROLLER_MANAGER, SCHEDULER) if (found := outage(past, name))]
    groups: dict[object, Problem] = {text: Problem(text, []) for text in outages}
    silence = _common_silence(past)
    for suspect in suspects[:EXPLAINED_MAX]:
        is_silent = silence and suspect.evidence.object["kind"] == "Node"
        cause = silence if is_silent else _cause_of(past, suspect.evidence, outages)
        key = cause if is_silent or cause in outages else _gist(cause, suspect)
        problem = groups.setdefault(key, Problem(cause, []))
        problem.now = problem.now or _state_of(past, suspect.objects[0])
        problem.objects = list(dict.fromkeys([*problem.objects, *map(_argument, suspect.objects)]))
    listed = {name for problem in groups.values() for name in problem.objects}
    attempts = (each for each in _failed_attempts(past, namespace) if each.objects[0] not in listed)
    problems = [*groups.values(), *attempts, *_refusals(past, namespace)]
    return {
        "namespace": namespace,
        "date": date(past.began_unix_ns, past.now_ns / 1e9),
        "seconds": past.now_ns / 1e9,
        "pods": len(health.pods),
        "problems": msgspec.to_builtins(problems),
        "unexplained": [_argument(each.objects[0]) for each in suspects[EXPLAINED_MAX:]],
        "progressing": list(map(_argument, health.progressing)),
        "unchecked": [kind for kind in CHECKED_KINDS if not past.knows(kind, namespace)],
    }


def _common_silence(past: History) -> str:
    """The cause that the nodes share if all of them run, but no heartbeat is stored; otherwise ""."""
    nodes = [each.name for each in past.living("Node")]
    if len(nodes) < 2 or not all(node_outage(past, name) and not outage(past, f"kubelet/{name}") for name in nodes):
        return ""
    found = outage(past, "apiserver")
    return (
        found.text if found else "No node has renewed its Lease recently. Check the API server, etcd and the network."
    )


def _cause_of(past: History, stored: Stored, outages: list[str]) -> str:
    resource = find_resource(stored.object["kind"].lower())
    answer = None if resource is None else why(past, resource, stored.key, attempts=resource.kind == "Pod")
    if answer is None:
        return _state_of(past, stored)
    shared = (text for text in outages if any(text in each.text for each in answer.reasons))
    return next(shared, "") or answer.headline.removeprefix(answer.now).strip() or _state_of(past, stored)


def _state_of(past: History, stored: Stored) -> str:
    return f"{stored.object['kind']} {stored.name} {describe_state(past, stored.object)}."


def _argument(stored: Stored) -> str:
    return f"{stored.object['kind'].lower()}/{stored.name}"


def _gist(cause: str, suspect: Suspect) -> tuple[str, str]:
    """The key that equal causes share. Containers that have run share a cause only if they run the same program."""
    pod = suspect.evidence.object
    if pod["kind"] != "Pod":
        return cause, ""
    containers = pod["spec"]["containers"]
    names = "|".join(re.escape(each["name"]) for each in containers)
    text = re.sub(rf"(?<=ontainer )(?:{names})\b", "", cause.replace(suspect.evidence.name, ""))
    has_run = field(pod, "status.phase") != "Pending" or "Init" in str(field(pod, "status.containerStatuses"))
    programs = [list(map(each.get, ("image", "command", "args"))) for each in containers if has_run]
    return NUMBERS.sub("", text), repr(programs)


def _failed_attempts(past: History, namespace: str) -> Iterator[Problem]:
    for name, statement in unresolved_attempts(past, namespace):
        yield Problem(
            statement.text.partition("\n")[0], [f"{name.partition(' ')[0].lower()}/{name.rpartition('/')[2]}"]
        )


def _refusals(past: History, namespace: str) -> Iterator[Problem]:
    """Yields the latest request of each user that was denied recently, if it would still be denied."""
    since_ns = past.now_ns - REFUSAL_SECONDS * 10**9
    records = [each for each in past.records if each.event == REFUSED and each.time_ns >= since_ns]
    latest = {each.fields["user"]: each for each in records}
    for record in reversed(latest.values()):
        user, attributes = request_of(record)
        is_user = not user.name.startswith("system:") or user.name.startswith(SERVICE_ACCOUNT_PREFIX)
        is_here = attributes.namespace == namespace or user.name.startswith(f"{SERVICE_ACCOUNT_PREFIX}{namespace}:")
        if is_user and is_here and not Denial(past, record).decision.allowed:
            yield Problem(f"{forbidden_message(user, attributes)}.", [f"refusal/{user.name}"])
