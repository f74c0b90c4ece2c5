"""What has recently happened to an object that is not blocked: its latest edit, and the dependent that it last lost.

The latest decision about such an object only says that there is nothing to reconcile. An edit without an effect leads
to no decision at all, and the choice of a Pod to delete is a decision about that Pod, not about its owner.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import takewhile
from typing import NamedTuple

from kubesim.api.differences import Pair, by_index, by_key, find_differences, format_path
from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Object, Stored
from kubesim.history.decision_text import format_list
from kubesim.history.imported import Source
from kubesim.history.recording.moments import Write
from kubesim.history.why.blockers import DEPENDENT_KINDS
from kubesim.history.why.changes import Chain, explain_changes, own_changes
from kubesim.history.why.context import RECENT_NS, manual_scaling, replacement
from kubesim.history.why.past import History
from kubesim.history.why.standing import latest_decisions
from kubesim.history.why.statement import Statement, age, statement_of
from kubesim.sim import subject_name

DEPENDENTS_MAX = 20  # Of an owner's dependents, this many that changed last are examined.
FIELDS_MAX = 3
NOTABLE = ("ownership.adopted", "ownership.released", "kubelet.restart.")
TEMPLATES = ("spec.template", "spec.jobTemplate")
ROLLING_KINDS = ("Deployment", "StatefulSet", "DaemonSet")
BOOKKEEPING = ("kubectl.kubernetes.io/last-applied-configuration", "deprecated.daemonset.template.generation")
KEEPS_PODS = "Its existing Pods are not updated; only new Pods use the new template."
TEMPLATE_EFFECTS = {
    "ReplicaSet": KEEPS_PODS,
    "ReplicationController": KEEPS_PODS,
    "CronJob": "Its existing Jobs are not updated; only new Jobs use the new template.",
}


class Edit(NamedTuple):
    """A client's change to the spec, the labels or the annotations of an object."""

    write: Write
    fields: list[str]

    @property
    def changes_template(self) -> bool:
        """Whether it changed the template of a Pod or a Job."""
        return any(each.startswith(TEMPLATES) for each in self.fields)

    @property
    def is_scaling(self) -> bool:
        """Whether it changed only the number of replicas."""
        return self.fields == ["spec.replicas"]


def recent_activity(past: History, owner: Stored) -> list[Statement]:
    """Returns a workload's latest edit and the latest change to what it owns, the newer one first."""
    kind = owner.object["kind"]
    if kind not in DEPENDENT_KINDS or past.source is Source.SNAPSHOT or not past.has_decisions:
        return []
    edit = _latest_edit(past, owner)
    changes = (_dependent_change(past, each) for each in _dependents(past, owner))
    groups = [max(filter(None, changes), key=lambda each: each[0].time_ns, default=[])]
    if edit is not None and not (edit.is_scaling and any(manual_scaling(past, owner))):
        groups.append([_describe_edit(past, edit)])
    newest_first = sorted(filter(None, groups), key=lambda each: -each[0].time_ns)
    return [each for group in newest_first for each in group]


def _latest_edit(past: History, stored: Stored) -> Edit | None:
    for write in takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, past.life(subject_name(stored))):
        old = write.change.old
        is_client = write.origin.by and write.origin.decision is None and not write.origin.by.endswith("-controller")
        if old and is_client and (fields := _changed_fields(_editable(old), _editable(write.change.new))):
            return Edit(write, fields)
    return None


def _editable(stored: Stored) -> Object:
    annotations = {key: value for key, value in stored.metadata.annotations.items() if key not in BOOKKEEPING}
    metadata = {"labels": dict(stored.metadata.labels), "annotations": annotations}
    return {"spec": stored.object.get("spec"), "metadata": metadata}


def _changed_fields(old: Object, new: Object) -> list[str]:
    return [format_path(each.path) for each in find_differences(old, new, _split)]


def _split(pair: Pair) -> list[Pair] | None:
    """A map that was added or removed is compared with an empty one, so that its fields are named."""
    return by_key(Pair(pair.path, pair.old or {}, pair.new or {})) or by_index(pair)


def _describe_edit(past: History, edit: Edit) -> Statement:
    change = edit.write.change
    fields = sorted(edit.fields, key=lambda each: not each.startswith(TEMPLATES))
    names = [*fields[:FIELDS_MAX], *(["other fields"] if fields[FIELDS_MAX:] else [])]
    when = age(change.time_ns, past.now_ns).capitalize()
    text = f"{when}, {edit.write.origin.by} changed {format_list(names)} of {change.kind} {change.new.name}."
    if edit.is_scaling:
        text = f"{text.removesuffix('.')} to {change.object['spec']['replicas']}."
    elif edit.changes_template and change.kind in TEMPLATE_EFFECTS:
        text += f" {TEMPLATE_EFFECTS[change.kind]}"
    elif change.kind in ROLLING_KINDS and not edit.changes_template:
        text += " That did not change its Pod template."
    return Statement(text, time_ns=change.time_ns)


def _dependents(past: History, owner: Stored) -> Iterator[Stored]:
    """Yields the last state of the objects that an owner controls or has controlled, directly or by a ReplicaSet."""
    owner_kind = owner.object["kind"]
    kinds = ("Pod", "ReplicaSet") if owner_kind == "Deployment" else (DEPENDENT_KINDS[owner_kind],)
    for kind in kinds:
        adopted = (each.key for each in past.living(kind, naming=owner.uid))
        keys = dict.fromkeys([*past.keys(kind, f"{owner.key}-"), *adopted])
        latest = sorted((-past.revisions(f"{kind} {key}")[-1], key) for key in keys)
        for _, key in latest[:DEPENDENTS_MAX]:
            states = [each.change.new for each in past.life(f"{kind} {key}")]
            if any(_is_controlled(past, each, owner) for each in states):
                yield states[0]


def _is_controlled(past: History, stored: Stored, owner: Stored) -> bool:
    reference = controller_of(stored.object) or {}
    if reference.get("kind") == "ReplicaSet" and owner.object["kind"] == "Deployment":
        parent = past.last_state("ReplicaSet", f"{stored.namespace}/{reference['name']}")
        reference = (parent and controller_of(parent.object)) or {}
    return reference.get("uid") == owner.uid


def _dependent_change(past: History, dependent: Stored) -> list[Statement]:
    """Explains the recent deletion, adoption, release or restart of a dependent."""
    name = subject_name(dependent)
    if past.get(dependent.object["kind"], dependent.key) is not None and not dependent.metadata.deletion_timestamp:
        records = [each for each in latest_decisions(past, name) if each.rule.id.startswith(NOTABLE)]
        found = [statement_of(past, each) for each in sorted(records, key=lambda each: -each.number)[:1]]
    else:
        chains = explain_changes(past, own_changes(past, Chain(past), name))
        found = chains[0][:1] if chains else []
        if found and found[0].rule.startswith("pod-ranking.") and _is_owner_empty(past, dependent):
            return []  # A rollout or a scale-down to 0 removes every Pod, so the order is of no interest.
        if found and found[0].decision is None and dependent.object["kind"] == "Pod":
            found += replacement(past, dependent)
    return found if found and past.now_ns - found[0].time_ns < RECENT_NS else []


def _is_owner_empty(past: History, pod: Stored) -> bool:
    reference = controller_of(pod.object)
    owner = reference and past.get(reference["kind"], f"{pod.namespace}/{reference['name']}")
    return not owner or field(owner.object, "spec.replicas") == 0
