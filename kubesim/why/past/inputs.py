"""Finds the change that altered the values in a decision, whatever woke the component.

A controller compares states. Its sync may be triggered by a retry, by a restart, or by an earlier change to the same
Pod, so the trigger does not always lead to the cause.
"""

from bisect import bisect_right
from collections.abc import Iterator
from heapq import nlargest

from kubesim.api.meta import controller_of, field
from kubesim.history.narration.causes import EVICTING, POD_LOSSES, SPEC_CHANGES
from kubesim.history.narration.events import Fact, What, name_of
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write
from kubesim.sim import DecisionRecord
from kubesim.why.past.history import History

PODS_READ_MAX = 200  # Only this many of an owner's Pods are examined, those that changed last.

Input = tuple[Write, Fact]


def lost_pods(past: History, pod: Change, decision: DecisionRecord) -> Iterator[Input]:
    """Yields the Pods that an owner lost before it created `pod`, since it last had enough or its spec changed."""
    owner = controller_of(pod.object)
    if owner is None or decision.uid != owner["uid"]:
        return
    edits = (each for each, fact in facts_about(past, decision.subject, pod.revision) if fact.what in SPEC_CHANGES)
    since = max(_last_settled(past, decision.subject, decision), next((each.change.revision for each in edits), 0))
    changed = []
    for key in past.keys("Pod", f"{pod.new.namespace}/{field(pod.object, 'metadata.generateName') or pod.new.name}"):
        revisions = past.revisions(f"Pod {key}")
        end = bisect_right(revisions, decision.after)
        if end and revisions[end - 1] > since and (owner["kind"] != "StatefulSet" or key == pod.new.key):
            changed.append((revisions[end - 1], key))
    for revision, key in nlargest(PODS_READ_MAX, changed):
        losses = [each for each in facts_about(past, f"Pod {key}", revision) if each[1].what in POD_LOSSES]
        for written, fact in losses[-1:]:  # The deletion, and not the removal that follows it.
            if written.change.revision > since and controller_of(written.change.object) == owner:
                yield written, fact


def deletion_inputs(past: History, pod: Change, decision: DecisionRecord) -> Iterator[Input]:
    """Yields the taints or the scale-downs that a Pod was deleted for, newest first."""
    values = decision.values
    owner = controller_of(pod.object)
    if "node" in values and "taint" in values:
        node = f"Node {values['node']}"
        yield from (each for each in facts_about(past, node, pod.revision) if EVICTING.matches(each[1]))
    elif owner is not None and "desired" in values:
        name = name_of(owner["kind"], owner["name"], pod.new.namespace)
        since = _last_settled(past, name, decision)
        for written, fact in facts_about(past, name, pod.revision):
            if fact.what is What.SCALED and written.change.revision > since:
                yield written, fact


def _last_settled(past: History, owner: str, later: DecisionRecord) -> int:
    """The revision at which the component that made a later decision last had no Pod to create or delete."""
    earlier = (each for each in past.decisions(owner) if each.number < later.number and each.by == later.by)
    return max((each.after for each in earlier if each.rule.id.endswith(".in-sync")), default=0)


def facts_about(past: History, name: str, until: int = 0) -> Iterator[Input]:
    """Yields the facts about an object from a revision (0: now) back to its creation."""
    for written in past.life(name, until):
        yield from ((written, fact) for fact in past.meaning_of(written).facts)
