"""What has recently happened to an object that is not blocked: its latest edit, and the dependent that it last lost.

The latest decision about such an object only says that there is nothing to reconcile. An edit without an effect leads
to no decision at all, and the choice of a Pod to delete is a decision about that Pod, not about its owner.
"""

from collections.abc import Iterator
from itertools import islice, takewhile
from typing import NamedTuple

from kubesim.api.differences import Pair, by_index, by_key, find_differences, format_path
from kubesim.api.meta import controller_of, field
from kubesim.api.ownership import controllers_of
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED
from kubesim.history.imported import Source
from kubesim.history.narration.events import What
from kubesim.history.recording.moments import Write
from kubesim.phrases import join_names
from kubesim.sim import Effect, subject_name
from kubesim.why.decisions.blockers import DEPENDENT_KINDS, autoscalers_of
from kubesim.why.decisions.changes import Chain, explain_changes, own_changes
from kubesim.why.decisions.standing import action_statement, latest_decisions
from kubesim.why.facts.ownership import owner_of, replacement
from kubesim.why.past.history import History
from kubesim.why.past.related import controlled_by
from kubesim.why.statement import Statement, age, statement_of

DEPENDENTS_MAX = 20  # Of an owner's dependents, this many that changed last are examined.
FIELDS_MAX = 3
NOTABLE = ("ownership.adopted", "ownership.released", "kubelet.restart.")
TEMPLATES = ("spec.template", "spec.jobTemplate")
ROLLING_KINDS = ("Deployment", "StatefulSet", "DaemonSet")
BOOKKEEPING = ("kubectl.kubernetes.io/last-applied-configuration", "deprecated.daemonset.template.generation")
TEMPLATE_UNCHANGED = "That did not change its Pod template."
KEEPS_PODS = "Its existing Pods are not updated; only new Pods use the new template."
TEMPLATE_EFFECTS = {
    "ReplicaSet": KEEPS_PODS,
    "ReplicationController": KEEPS_PODS,
    "CronJob": "Its existing Jobs are not updated; only new Jobs use the new template.",
}
EDITS_WITHOUT_EFFECT = (TEMPLATE_UNCHANGED, *TEMPLATE_EFFECTS.values())  # The ends of their statements.
RECENT_NS = 600 * 10**9
ACTIONS_MAX = 3
ACTING_KINDS = ("Deployment", "CronJob")  # Their actions change other objects, so their own changes do not show them.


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
    groups = [_latest_dependent_change(past, owner)]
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
    text = f"{when}, {edit.write.origin.by} changed {join_names(names)} of {change.kind} {change.new.name}."
    if edit.is_scaling:
        text = f"{text.removesuffix('.')} to {change.object['spec']['replicas']}."
    elif edit.changes_template and change.kind in TEMPLATE_EFFECTS:
        text += f" {TEMPLATE_EFFECTS[change.kind]}"
    elif change.kind in ROLLING_KINDS and not edit.changes_template:
        text += f" {TEMPLATE_UNCHANGED}"
    return Statement(text, time_ns=change.time_ns, is_edit=True)


def _latest_dependent_change(past: History, owner: Stored) -> list[Statement]:
    """Explains the latest notable change to what a workload owns."""
    latest: list[Statement] = []
    since_ns = past.now_ns - RECENT_NS
    for write in _dependents(past, owner):
        dependent = write.change.new
        if past.get(dependent.object["kind"], dependent.key) is not None and not dependent.metadata.deletion_timestamp:
            found = _notable_decision(past, dependent)
        elif write.time_ns > since_ns:
            found = _deletion(past, dependent)
        else:
            continue  # Following the causes of a deletion is slow, and none is later than the last write.
        if found and found[0].time_ns > since_ns:
            latest = found
            since_ns = found[0].time_ns
    return latest


def _dependents(past: History, owner: Stored) -> Iterator[Write]:
    """Yields the last write to the objects that an owner controls or has controlled, directly or by a ReplicaSet."""
    owner_kind = owner.object["kind"]
    kinds = ("Pod", "ReplicaSet") if owner_kind == "Deployment" else (DEPENDENT_KINDS[owner_kind],)
    for kind in kinds:
        adopted = (each.key for each in controlled_by(past, kind, owner.uid))
        keys = dict.fromkeys([*past.keys(kind, f"{owner.key}-"), *adopted])
        latest = sorted((-past.revisions(f"{kind} {key}")[-1], key) for key in keys)
        for _, key in latest[:DEPENDENTS_MAX]:
            if any(_is_controlled(past, each.change.new, owner) for each in past.life(f"{kind} {key}")):
                yield next(past.life(f"{kind} {key}"))


def _is_controlled(past: History, stored: Stored, owner: Stored) -> bool:
    return any(each.uid == owner.uid for each in controllers_of(stored.object, past.last_state))


def _notable_decision(past: History, dependent: Stored) -> list[Statement]:
    """Explains the latest adoption, release or restart of a dependent."""
    records = [each for each in latest_decisions(past, subject_name(dependent)) if each.rule.id.startswith(NOTABLE)]
    return [statement_of(past, each) for each in sorted(records, key=lambda each: -each.number)[:1]]


def _deletion(past: History, dependent: Stored) -> list[Statement]:
    """Explains the deletion of a dependent."""
    chains = explain_changes(past, own_changes(past, Chain(past), subject_name(dependent)))
    found = chains[0][:1] if chains else []
    if found and found[0].rule.startswith("pod-ranking.") and _is_owner_empty(past, dependent):
        return []  # A rollout or a scale-down to 0 removes every Pod, so the order is of no interest.
    if found and found[0].decision is None and dependent.object["kind"] == "Pod":
        found += replacement(past, dependent)
    return found


def _is_owner_empty(past: History, pod: Stored) -> bool:
    reference = controller_of(pod.object)
    owner = reference and past.get(reference["kind"], f"{pod.namespace}/{reference['name']}")
    return not owner or field(owner.object, "spec.replicas") == 0


def earlier_actions(past: History, stored: Stored | None) -> list[Statement]:
    """Returns what a workload's controller has recently done, newest first. Later decisions have replaced these."""
    if stored is None or stored.object["kind"] not in ACTING_KINDS or past.source is Source.SNAPSHOT:
        return []
    records = [each for each in past.decisions(subject_name(stored)) if each.uid == stored.uid]
    recent = takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, reversed(records))
    actions = islice((each for each in recent if each.rule.effect is Effect.ACTS), ACTIONS_MAX)
    return [action_statement(past, each, records) for each in actions]


def late_run(past: History, leading: Statement) -> list[Statement]:
    """Reports the last run of an idle CronJob, if it has recently started outside the schedule."""
    if leading.decision is None or leading.rule != "cronjob.next-run":
        return []
    cron_job = past.get("CronJob", leading.decision.subject.partition(" ")[2])
    return [
        each for each in earlier_actions(past, cron_job)[:1] if each.decision and each.decision.values.get("is_late")
    ]


def manual_scaling(past: History, target: Stored) -> Iterator[Statement]:
    """Reports that a client has recently set the replicas of an object that an HPA scales."""
    autoscaler = next(autoscalers_of(past, target), None)
    if autoscaler is None or not past.has_decisions:
        return
    for write in takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, past.life(subject_name(target))):
        if any(each and field(each.object, "spec.replicas") == 0 for each in (write.change.old, write.change.new)):
            return  # Scaling to 0 by hand disables an HPA, and only a user can undo that.
        change = past.meaning_of(write)
        is_manual = change.decision is None and any(fact.what is What.SCALED for fact in change.facts)
        if is_manual and past.get("HorizontalPodAutoscaler", autoscaler.key, write.change.revision) is not None:
            yield Statement(
                f"{age(write.time_ns, past.now_ns).capitalize()}, {change.by} set spec.replicas of "
                f"{target.object['kind']} {target.name} to {field(write.change.object, 'spec.replicas')}, although "
                f"HorizontalPodAutoscaler {autoscaler.name} manages that field. Each overwrites the other's value.",
                "Remove spec.replicas from the manifest, and change the HPA's minReplicas instead of scaling by hand.",
            )
            return


def recreation(past: History, stored: Stored) -> Iterator[Statement]:
    """Reports that an object with a controller has recently replaced one of the same name."""
    owner = owner_of(past, stored)
    if owner is None or stored.object["kind"] == "Pod":  # The changes of a Pod already lead back to its predecessor.
        return
    if owner.object["kind"] == "CronJob":  # It replaces no Job; a user has run `kubectl create job --from` again.
        return
    created = list(past.life(subject_name(stored)))[-1]
    earlier = [each for each in past.revisions(subject_name(stored)) if each < created.change.revision]
    if earlier and created.change.verb == ADDED and past.now_ns - created.time_ns < RECENT_NS:
        name = f"{owner.object['kind']} {owner.name}"
        yield Statement(
            f"An earlier {stored.object['kind']} {stored.name} was deleted. This one was created "
            f"{age(created.time_ns, past.now_ns)} and is controlled by {name}.",
            f"A controller replaces the objects that it needs. To remove this one for good, change or delete {name}.",
        )
