"""Reports that the request or limit which troubles a Pod came from a default, and not from the user's manifest."""

import re
from collections.abc import Iterator
from contextlib import suppress

from kubesim.api import json_codec
from kubesim.api.meta import controller_of, field
from kubesim.api.quantity import milli
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.limit_ranger import ANNOTATION
from kubesim.sim import subject_name
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.past.history import History
from kubesim.why.references.names import CONTAINERS
from kubesim.why.references.reference import Unresolved, fields_at, pod_fields

SHORTAGES = ("scheduler.insufficient-resources", "scheduler.exceeds-allocatable")


def defaulted_requests(past: History, pod: Stored) -> Iterator[Unresolved]:
    """Reports that the largest request of a container for the scarce resource is a default."""
    if field(pod.object, "spec.nodeName"):
        return
    scarce = [
        each.values["resource"] for each in latest_decisions(past, subject_name(pod)) if each.rule.id in SHORTAGES
    ]
    for resource in {"cpu", "memory"}.intersection(scarce[:1]):
        path = f"resources.requests.{resource}"
        largest = max((milli(each.value) for each in pod_fields(pod, f"{CONTAINERS}.{path}")), default=0)
        for container in (each.value for each in pod_fields(pod, CONTAINERS)):
            request = field(container, path)
            if request and milli(request) == largest and (origin := _origin(past, pod, container["name"], resource)):
                yield Unresolved(
                    f"The {resource} request of Pod {pod.name} does not fit. Container {container['name']} sets no "
                    f"{path}, so it got {request} from {origin}.",
                    SHORTAGES,
                )
                return


def defaulted_limits(_: History, pod: Stored) -> Iterator[Unresolved]:
    """Reports a container that was OOMKilled at a memory limit that a LimitRange has set."""
    statuses = (each.value for each in fields_at(pod.object, "status.initContainerStatuses|containerStatuses[]"))
    killed = [
        status["name"]
        for status in statuses
        if any(each.value == "OOMKilled" for each in fields_at(status, "state|lastState.terminated.reason"))
    ]
    for container in (each.value for each in pod_fields(pod, CONTAINERS)):
        if container["name"] in killed and _is_from_limit_range(pod, container["name"], "memory", "limit"):
            yield Unresolved(
                f"Container {container['name']} of Pod {pod.name} was OOMKilled. It sets no resources.limits.memory, "
                f"so it got {field(container, 'resources.limits.memory')} from the default of a LimitRange.",
                ("kubelet.container.crash-loop-oom",),
            )


def _is_from_limit_range(pod: Stored, container: str, resource: str, setting: str) -> bool:
    entry = rf"{resource}[^;]* {setting} for (init )?container {re.escape(container)}(;|$)"
    return bool(re.search(entry, pod.metadata.annotations.get(ANNOTATION, "")))


def _origin(past: History, pod: Stored, container: str, resource: str) -> str:
    if _is_from_limit_range(pod, container, resource, "request"):
        return "the default of a LimitRange"
    for written in (each.value for each in fields_at(_manifest(past, pod), f"spec.{CONTAINERS}")):
        has_only_limit = field(written, f"resources.limits.{resource}") and (
            field(written, f"resources.requests.{resource}") is None
        )
        if written.get("name") == container and has_only_limit:
            return f"resources.limits.{resource}: a request defaults to the limit"
    return ""


def _manifest(past: History, pod: Stored) -> Object | None:
    """A Pod before defaulting: its owner's template when it was created, or what the user applied."""
    if reference := controller_of(pod.object):
        created = list(past.life(subject_name(pod)))[-1].change
        key = f"{pod.namespace}/{reference['name']}"
        owner = past.get(reference["kind"], key, 0 if created.initial else created.revision)
        return field(owner.object, "spec.template") if owner else None
    with suppress(ValueError):
        applied: Object = json_codec.loads(pod.metadata.annotations.get(LAST_APPLIED, ""))
        return applied
    return None
