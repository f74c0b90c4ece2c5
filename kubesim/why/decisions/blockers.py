"""Follows what an object is waiting for, across components, to the root cause.

A decision names the objects that it waits for, and those have their own decisions: Deployment, ReplicaSet, Pod, Node.
An owner that is not waiting can still have dependents that are, such as a ReplicaSet whose Pods all exist but crash.
Objects with equal explanations are reported once, and no object is visited twice.
"""

import re
from collections.abc import Iterator, Mapping
from itertools import takewhile

from msgspec.structs import replace

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Stored
from kubesim.history.decision_text import describe_decision, short_name
from kubesim.history.imported import Source
from kubesim.phrases import NAMES_MAX, join_names
from kubesim.sim import subject_name
from kubesim.why.conclusion.relevance import is_pod_failure
from kubesim.why.decisions.changes import last_pod_loss
from kubesim.why.decisions.checks import pending_deletion
from kubesim.why.decisions.replaced_pods import has_other_cause, is_replaced
from kubesim.why.decisions.standing import Standing, is_secondary, standing_of
from kubesim.why.facts.observations import ROOT_CAUSE, obstacles, restrictions, selected_pods
from kubesim.why.facts.reports import Report, reports
from kubesim.why.facts.state import EXISTS, describe_state
from kubesim.why.past.history import History
from kubesim.why.past.related import controlled_by
from kubesim.why.statement import Statement, age, statement_of

DURATIONS = re.compile(r"\d+(?= ?(?:s|min|m)\b)")
DEPTH_MAX = 6
OBJECTS_MAX = 50  # At most this many blockers or dependents of one object are examined.
GROUPS_MAX = 3  # At most this many different explanations of them are reported.
DEPENDENT_KINDS: Mapping[str, str] = {
    "Deployment": "ReplicaSet",
    "ReplicaSet": "Pod",
    "ReplicationController": "Pod",
    "StatefulSet": "Pod",
    "DaemonSet": "Pod",
    "Job": "Pod",
    "CronJob": "Job",
}


def find_blockers(
    past: History, stored: Stored, standing: Standing, checks: list[Statement]
) -> tuple[list[Statement], list[Statement]]:
    """Returns what blocks an object itself, beginning with `checks`, and what blocks the objects behind it.

    A node failure from which a workload has recovered is left out while something else blocks that workload.
    """
    search = BlockerSearch(past, skips_replaced=True)
    own = [*checks, *search.own(stored, standing)]
    beyond = search.beyond(stored, own)
    if search.skipped and not has_other_cause(past, search.skipped, beyond):
        search = BlockerSearch(past)
        beyond = search.beyond(stored, [*checks, *search.own(stored, standing)])
    return own, beyond


class BlockerSearch:
    """One search for the blockers of an object."""

    def __init__(self, past: History, *, skips_replaced: bool = False) -> None:
        self.skipped: list[Stored] = []  # With `skips_replaced`: the replaced Pods on failed nodes.
        self._skips_replaced = skips_replaced
        self._past = past
        self._visited: set[str] = set()  # Only used for membership tests.

    def own(self, stored: Stored, standing: Standing, waiting: Stored | None = None) -> list[Statement]:
        """Returns what blocks the object itself, most relevant first. `waiting` is the object that waits for it."""
        past = self._past
        self._visited.add(subject_name(stored))
        found = [*obstacles(past, stored, standing), *standing.blocking]
        if not any(each.rule.startswith("deletion.") for each in found):
            found += pending_deletion(past, stored)
        if any(each.rule == "workqueue.back-off" for each in found):
            found = [each for each in found if not each.rule.endswith("request-failed")]  # It has the same error.
            found += [each for each in standing.others if each.rule == "admission.outdated"]
        found += _failed_pulls(past, stored, standing)
        found = found or list(_failed_sandbox(past, stored))
        found += restrictions(past, stored, standing, waiting)
        is_unexplained = not found and stored.object["kind"] == "Pod"
        if past.source is Source.SNAPSHOT and not (is_unexplained or standing.is_empty):
            return [*(each for each in reports(past, stored) if isinstance(each, Report)), *found]
        if is_unexplained and (failures := [each for each in standing.others if is_pod_failure(each)]):
            found += failures
        elif is_unexplained or standing.is_empty:
            found += reports(past, stored)
        return found

    def beyond(self, stored: Stored, own: list[Statement], depth: int = 0) -> list[Statement]:
        """Returns what blocks the objects that `stored` waits for, and then what blocks its dependents."""
        if depth == DEPTH_MAX:
            return []
        awaited = [name for statement in own for name in statement.waits_for]
        dependents = self._dependents(stored)
        if self._skips_replaced:
            replaced = [each for each in dependents if is_replaced(self._past, each)]
            self.skipped += replaced
            dependents = [each for each in dependents if each not in replaced]
            if stored.object["kind"] == "Service":  # It names all its Pods that are not ready, but needs none of these.
                awaited = [name for name in awaited if name not in map(subject_name, replaced)]
        found = self._explain_all(stored, [*awaited, *map(subject_name, dependents)], awaited, depth + 1)
        if own and DEPENDENT_KINDS.get(stored.object["kind"]) == "Pod":
            pod = dependents[0] if dependents else self._last_pod(stored)
            found += [] if pod is None or is_ready(pod.object) else last_pod_loss(self._past, pod)
        return found

    def _explain_all(self, waiting: Stored, names: list[str], awaited: list[str], depth: int) -> list[Statement]:
        """Explains the first object of each group of objects with equal blockers."""
        groups: dict[tuple[object, ...], list[tuple[Stored, list[Statement]]]] = {}
        unvisited = [name for name in dict.fromkeys(names) if name not in self._visited]
        for name in unvisited[:OBJECTS_MAX]:
            kind, _, key = name.partition(" ")
            if (stored := self._past.get(kind, key)) is not None:
                own = self._blockers_of(stored, waiting, is_awaited=name in awaited)
                groups.setdefault(_signature(stored, own), []).append((stored, own))
        found: list[Statement] = []
        reported = 0
        for (stored, own), *others in groups.values():
            repetition = _same_for(others, is_complete=len(unvisited) <= OBJECTS_MAX)
            explanation = [replace(each, depth=max(depth, each.depth)) for each in (*own, *repetition)]
            explanation += self.beyond(stored, own, depth)
            found += explanation
            reported += bool(explanation)
            if reported == GROUPS_MAX:
                break
        return found

    def _blockers_of(self, stored: Stored, waiting: Stored, *, is_awaited: bool) -> list[Statement]:
        """Returns an object's blockers. An awaited object without any is described by its state."""
        own = self.own(stored, standing_of(self._past, subject_name(stored), stored), waiting)
        own = [each for each in own if not is_secondary(each.decision)] or own
        if own or not is_awaited or (state := describe_state(self._past, stored.object)) == EXISTS:
            return own
        return [Statement(f"{short_name(subject_name(stored))} {state}.")]

    def _dependents(self, owner: Stored) -> list[Stored]:
        """Returns what an owner controls or a Service selects, newest first, without the Pods that are ready."""
        kind = owner.object["kind"]
        if kind == "Service":
            found = selected_pods(self._past, owner)
        elif kind in DEPENDENT_KINDS:
            found = list(controlled_by(self._past, DEPENDENT_KINDS[kind], owner.uid))
        else:
            return []
        found.sort(key=lambda each: each.object["metadata"].get("creationTimestamp") or "", reverse=True)
        if kind == "CronJob":  # The failures before its last successful run no longer matter.
            recent = list(takewhile(lambda job: condition(job.object, "Complete").get("status") != "True", found))
            return [job for job in found if job in recent or field(job.object, "status.active")]
        return [each for each in found if not is_ready(each.object) or "deletionTimestamp" in each.object["metadata"]]

    def _last_pod(self, owner: Stored) -> Stored | None:
        """Returns the Pod of an owner that changed last, even if it is gone."""
        past = self._past
        key = max(past.keys("Pod", f"{owner.key}-"), key=lambda each: past.revisions(f"Pod {each}")[-1], default="")
        pod = past.last_state("Pod", key) if key else None
        return pod if pod is not None and (controller_of(pod.object) or {}).get("uid") == owner.uid else None


def _failed_pulls(past: History, pod: Stored, standing: Standing) -> Iterator[Statement]:
    """A container whose new image cannot be pulled alternates between two back-offs. Reports the hidden one."""
    for current in standing.blocking:
        if current.decision is None or current.rule != "kubelet.container.crash-loop-killed":
            continue
        slot = current.decision.slot
        others = [
            each for each in past.decisions(subject_name(pod)) if each.slot == slot and each.rule.id != current.rule
        ]
        if others and others[-1].rule.id == "kubelet.container.image-pull-back-off":
            record = others[-1]
            yield Statement(
                f"{age(record.time_ns, past.now_ns).capitalize()}, the kubelet could not restart that container, "
                f"because it failed to pull the image {record.values['image']}.",
                describe_decision(record).remedy,
                depth=ROOT_CAUSE,
            )


def _failed_sandbox(past: History, pod: Stored) -> Iterator[Statement]:
    """While the kubelet tries again to create a sandbox, reports why the previous attempt failed."""
    if pod.object["kind"] != "Pod" or field(pod.object, "status.phase") != "Pending" or pod.metadata.deletion_timestamp:
        return
    own = [each for each in past.decisions(subject_name(pod)) if each.rule.topic == "kubelet.pod"][-2:]
    has_failed = len(own) == 2 and own[0].uid == pod.uid and own[0].rule.id.startswith("kubelet.pod.sandbox-")
    if has_failed and not field(pod.object, "status.podIP"):
        yield statement_of(past, own[0])


def _signature(stored: Stored, own: list[Statement]) -> tuple[object, ...]:
    """The key that Pods, or Jobs, with equal explanations share. Any other object has its own key."""
    if stored.object["kind"] == "Job" and own and all(each.decision for each in own):
        return tuple(each.text.replace(stored.name, "") for each in own)
    if stored.object["kind"] != "Pod":
        return (subject_name(stored),)
    return tuple(_gist(each, stored) for each in own)


def _gist(statement: Statement, pod: Stored) -> str:
    """The rule and the texts that it applied to, or else the sentence. Counts and delays differ between equal Pods."""
    record = statement.decision
    if record is None:
        return DURATIONS.sub("", statement.text.replace(pod.uid, "").replace(pod.name, ""))
    texts = [value for value in record.values.values() if not isinstance(value, int | float)]
    return (
        repr((record.rule.id, record.decision.part, record.decision.waits_for, texts))
        .replace(pod.uid, "")
        .replace(pod.name, "")
    )


def _same_for(others: list[tuple[Stored, list[Statement]]], *, is_complete: bool) -> Iterator[Statement]:
    """Unless all objects were examined, their number is unknown."""
    if names := [stored.name for stored, own in others if own]:
        kind = others[0][0].object["kind"]
        if not is_complete and len(names) > NAMES_MAX:
            names[NAMES_MAX:] = ["others"]
        text = f"The same applies to {kind}{'' if len(names) == 1 else 's'} {join_names(names)}."
        yield Statement(text, is_repetition=True)


def autoscaler_reports(past: History, target: Stored) -> Iterator[Statement]:
    """Quotes the status of the HPAs that scale an object, where the history has no decisions of theirs."""
    for autoscaler in autoscalers_of(past, target):
        if not past.decisions(subject_name(autoscaler)):
            yield from reports(past, autoscaler)


def autoscalers_of(past: History, target: Stored) -> Iterator[Stored]:
    """Yields the HPAs that scale an object."""
    for autoscaler in past.by_index("HorizontalPodAutoscaler", _target_name, target.name):
        kind = autoscaler.object["spec"]["scaleTargetRef"]["kind"]
        if kind.lower() == target.object["kind"].lower() and autoscaler.namespace == target.namespace:
            yield autoscaler


def _target_name(autoscaler: Stored) -> list[str]:
    return [autoscaler.object["spec"]["scaleTargetRef"]["name"]]
