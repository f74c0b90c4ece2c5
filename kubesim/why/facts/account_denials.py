"""Reports a recent RBAC denial in the answer about a ServiceAccount, or about a Pod or workload that uses it."""

from collections.abc import Mapping
from itertools import takewhile

from msgspec.structs import replace

from kubesim.api.stored import Stored
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.sim import Record
from kubesim.why.decisions.recent import RECENT_NS
from kubesim.why.facts.ownership import is_controlled_by
from kubesim.why.past.history import History, shared
from kubesim.why.references.permissions import REFUSED, Denial
from kubesim.why.references.reference import POD_SPECS, fields_at, pod_fields
from kubesim.why.root_cause import PERMISSIONS, RootCause
from kubesim.why.statement import Statement, age

HAS_RUN = "status.initContainerStatuses|containerStatuses[].state|lastState.running|terminated"


def with_denial(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Adds the latest denied request of the object's account, if it would still be denied.

    A denial names only the account. If other programs share the account `default`, it is therefore added last.
    """
    kind = stored.object["kind"]
    if kind != "ServiceAccount" and kind not in POD_SPECS:
        return reasons
    account = stored.name if kind == "ServiceAccount" else _account_of(stored)
    user = f"{SERVICE_ACCOUNT_PREFIX}{stored.namespace}:{account}"
    record = _recent_denials(past).get(user)
    if record is None or (denial := Denial(past, record)).decision.allowed:
        return reasons
    request = denial.request
    scope = f"in namespace {request.namespace}" if request.namespace else "at the cluster scope"
    cause, *others = denial.reasons()
    text = (
        f"{age(record.time_ns, past.now_ns).capitalize()}, RBAC denied a request of ServiceAccount {account} to "
        f"{request.verb} {request.path or request.what} {scope}. {cause.text}"
    )
    root = RootCause(f"ServiceAccount {stored.namespace}/{account}", PERMISSIONS)
    found = [replace(cause, text=text, time_ns=record.time_ns, root=root), *others]
    if kind == "ServiceAccount":
        return [*found, *reasons]
    pods = [pod for pod in past.living("Pod") if pod.namespace == stored.namespace and _account_of(pod) == account]
    pods = [pod for pod in pods if any(fields_at(pod.object, HAS_RUN))]
    own = [pod for pod in pods if pod.uid == stored.uid or is_controlled_by(past, pod, stored)]
    if not any(list(past.life(f"Pod {pod.key}"))[-1].time_ns <= record.time_ns for pod in own):
        return reasons
    is_shared = account == "default" and any(_images(pod) != _images(stored) for pod in pods)
    return [*reasons, found[0]] if is_shared else [*found, *reasons]


@shared
def _recent_denials(past: History) -> Mapping[str, Record]:
    """The latest denied request of each user."""
    recent = list(takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, reversed(past.records)))
    return {each.fields["user"]: each for each in reversed(recent) if each.event == REFUSED}


def _account_of(stored: Stored) -> str:
    return next((each.value for each in pod_fields(stored, "serviceAccountName")), "default")


def _images(stored: Stored) -> list[str]:
    return [each.value for each in pod_fields(stored, "containers[].image")]
