"""A failed attempt with its time, and the cause that was found for it."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

import msgspec

from kubesim.api.attempts import NO_PROCESS, Attempt
from kubesim.api.meta import field
from kubesim.api.services import TERMINAL_PHASES, balancer_addresses
from kubesim.api.stored import Stored
from kubesim.api.traffic import ATTEMPT_FAILED
from kubesim.sim import Record
from kubesim.why.past.history import History, shared
from kubesim.why.root_cause import RootCause

CASES_MAX = 50
PING_PORT = 7  # The simulated `ping` connects to this port, and counts a refusal as a reply.
# Browsers request these paths by themselves, and most sites do not have them.
AUTOMATIC_PATHS = ("/favicon.ico", "/apple-touch-icon", "/.well-known/appspecific/")


class Case(NamedTuple):
    """A failed attempt in a history."""

    attempt: Attempt
    time_ns: int
    revision: int = 0  # The last revision before it; 0 means now.
    has_recovered: bool = False  # Whether the same attempt has succeeded since.


class Cause(NamedTuple):
    """Why an attempt failed."""

    text: str
    remedy: str = ""
    details: tuple[str, ...] = ()
    blocked: Stored | None = None  # The object whose state is the deeper cause.
    persists: bool = True  # False if the objects no longer show the cause.
    root: RootCause | None = None  # By default, the spec of the object at which the attempt ended.


@shared
def recorded_cases(past: History) -> Sequence[Case]:
    """The latest failure of each source, target and hop, newest first."""
    return list(_find_cases(past))


def cases_since(past: History, time_ns: int) -> Iterator[Case]:
    """All recorded failures from a time on, oldest first."""
    for record, attempt in _attempts(each for each in past.records if each.time_ns >= time_ns):
        if not attempt.has_recovered:
            yield Case(attempt, record.time_ns, record.after)


def _attempts(records: Iterable[Record]) -> Iterator[tuple[Record, Attempt]]:
    for record in records:
        if record.event == ATTEMPT_FAILED:
            with suppress(msgspec.ValidationError):  # A recording may have been edited.
                yield record, msgspec.convert(record.fields, Attempt)


def _find_cases(past: History) -> Iterator[Case]:
    seen: set[object] = set()  # Only used for membership tests.
    recovered_ns: dict[object, int] = {}
    for record, attempt in _attempts(reversed(past.records)):
        if attempt.status == "HTTP 404" and attempt.path.startswith(AUTOMATIC_PATHS):
            continue
        if attempt.port == PING_PORT and not attempt.path:
            continue
        key = (attempt.source, attempt.host, attempt.port, attempt.path)
        if attempt.has_recovered:
            recovered_ns[key] = record.time_ns
            continue
        is_search = not attempt.port and recovered_ns.get(key) == record.time_ns  # Another domain had the name.
        if not is_search and (key, attempt.failure.hop) not in seen:
            seen.add((key, attempt.failure.hop))
            yield Case(attempt, record.time_ns, record.after, key in recovered_ns)
        if len(seen) == CASES_MAX:
            return


def named(kind: str, key: str) -> str:
    """`Pod web`, or outside the default namespace `Pod shop/web`."""
    return f"{kind} {key.removeprefix('default/')}"


def pod_at(past: History, address: str, revision: int) -> Stored | None:
    """The Pod that had an address at a revision, or else the last one that had it. It is not on the host network."""
    pods = [
        pod
        for pod in past.living("Pod", revision, naming=f'"{address}"')
        if field(pod.object, "status.podIP") == address and not field(pod.object, "spec.hostNetwork")
    ]
    return min(pods, key=lambda pod: field(pod.object, "status.phase") in TERMINAL_PHASES, default=None)


def target_pod(past: History, case: Case) -> Stored | None:
    """The Pod to which an attempt was routed, as it was then."""
    failure = case.attempt.failure
    if failure.reason == f"{NO_PROCESS} {failure.port} of {failure.node}" and not failure.service:
        return None  # A closed port of a node is recorded with any Pod on its host network.
    if failure.pod:
        return past.get("Pod", failure.pod, case.revision) or past.last_state("Pod", failure.pod)
    return pod_at(past, failure.address, case.revision) if failure.address else None


def departed_pod(past: History, case: Case) -> Stored | None:
    """The terminating or deleted Pod to whose address the rules of a Service still led an attempt."""
    failure = case.attempt.failure
    if not failure.service:
        return None
    then = past.as_of(case.revision)
    keys = past.keys("Pod", f"{failure.service.partition('/')[0]}/")
    pods = (pod for key in keys for pod in (then.last_state("Pod", key), _predecessor(then, key)))
    owners = [pod for pod in pods if pod is not None and field(pod.object, "status.podIP") == failure.address]
    last = max(owners, key=lambda pod: pod.revision, default=None)
    return last if last is not None and last.metadata.deletion_timestamp else None


def _predecessor(past: History, key: str) -> Stored | None:
    """The last state of the Pod that had the name of an existing one before it, as in a StatefulSet."""
    if past.get("Pod", key) is None:
        return None
    created = min((each.change.new.revision for each in past.life(f"Pod {key}")), default=0)
    return past.as_of(created - 1).last_state("Pod", key) if created > 1 else None


def target_service(past: History, case: Case) -> Stored | None:
    """The Service whose rules matched, or whose address was used, as it is now."""
    failure = case.attempt.failure
    if failure.service:
        return past.get("Service", failure.service)
    for service in past.living("Service", naming=f'"{failure.address}"') if failure.address else ():
        external = (*(field(service.object, "spec.externalIPs") or ()), *balancer_addresses(service.object))
        if failure.address in (field(service.object, "spec.clusterIP"), *external):
            return service
    return None
