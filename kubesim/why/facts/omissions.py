"""Reports what kubesim does not simulate in an object, so that its state is not mistaken for Kubernetes' behaviour."""

from collections.abc import Iterator
from itertools import takewhile

from kubesim.api.meta import field
from kubesim.api.pod_references import CLAIM, pod_references
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.apiserver.omissions.finding import POD_PATHS, find_omissions
from kubesim.containers.listening import passes_http_probes
from kubesim.history.imported import Source
from kubesim.phrases import join_names
from kubesim.why.decisions.standing import ROUTINE
from kubesim.why.facts.custom_status import NO_CONTROLLERS, has_unwritten_status
from kubesim.why.facts.observations import is_selected
from kubesim.why.facts.ownership import is_controlled_by
from kubesim.why.past.history import History
from kubesim.why.statement import Statement


def omissions(past: History, resource: Resource, stored: Stored) -> Iterator[Statement]:
    """Yields the omissions in an object and in those that it uses. The state of a real cluster has none."""
    if past.source is Source.SNAPSHOT or not past.has_decisions:
        return
    if has_unwritten_status(past, resource, stored):
        yield Statement(
            f"No controller has written the status of {resource.kind} {stored.name}. "
            f"{NO_CONTROLLERS}, even if such a Pod is Ready."
        )
    for each in _with_used(past, stored):
        name = f"{each.object['kind']} {each.name}"
        for path, row in find_omissions(each.object):
            subject = f"{path} of {name}" if path else name
            yield Statement(f"kubesim does {row.negation} simulate {subject}: {row.effect}.")


def with_skipped_programs(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Reports the programs that a container's command names and kubesim does not run, before any routine reason."""
    skipped = past.inspection.skipped_programs if past.inspection else ()
    programs = list(dict.fromkeys(program for pod, program in skipped if _has_pod(past, stored, pod)))
    if not programs:
        return reasons
    fact = Statement(
        f"kubesim does not run the program{'s' * (len(programs) > 1)} {join_names(programs)}, so a real cluster may "
        "behave differently. To describe a program, see `kubesim manual containers`."
    )
    leading = list(takewhile(lambda each: each.rule not in ROUTINE, reasons))
    return [*leading, fact, *reasons[len(leading) :]]


def unknown_programs(past: History, stored: Stored | None) -> Iterator[Statement]:
    """Yields a note for each program that is not run in a Pod, or in the Pods of a workload or a Service."""
    if stored is None or past.inspection is None:
        return
    has_probe: dict[str, bool] = {}  # By image.
    for pod, spec in past.inspection.unknown_servers:
        if _has_pod(past, stored, pod):
            has_probe[spec.image] = has_probe.get(spec.image) or passes_http_probes(spec)
    for image, is_probed in has_probe.items():
        effect = ", so its HTTP probes always pass" if is_probed else ""
        yield Statement(
            f"kubesim does not run the program in the image {image}. The container only responds to requests with the "
            f"name of its Pod{effect}. To describe the program, see `kubesim manual containers`."
        )


def _has_pod(past: History, stored: Stored, pod: Stored) -> bool:
    if (stored.object["apiVersion"], stored.object["kind"]) == ("v1", "Service"):
        return pod.namespace == stored.namespace and is_selected(stored, pod)
    return pod.uid == stored.uid or is_controlled_by(past, pod, stored)


def _with_used(past: History, stored: Stored | None) -> Iterator[Stored]:
    """Yields an object, and the RuntimeClass, the PVCs and the PVs that it or its Pod template uses."""
    if stored is None:
        return
    yield stored
    if stored.object["kind"] == "PersistentVolumeClaim":
        yield from _with_used(past, past.get("PersistentVolume", field(stored.object, "spec.volumeName") or ""))
    elif (prefix := POD_PATHS.get(stored.object["kind"])) is not None:
        spec = field(stored.object, f"{prefix}spec") or {}
        yield from _with_used(past, past.get("RuntimeClass", spec.get("runtimeClassName") or ""))
        for claim in (each for each in pod_references(spec) if each.kind == CLAIM):
            yield from _with_used(past, past.get(CLAIM, f"{stored.namespace}/{claim.name}"))
