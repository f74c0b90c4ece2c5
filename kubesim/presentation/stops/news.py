"""Decides which moments deserve an automatic stop, and which of them are similar enough to share one."""

import re
from enum import Enum, auto
from functools import cache

import msgspec

from kubesim.api.meta import controller_of
from kubesim.history.narration.events import Fact, Line, What
from kubesim.history.narration.meaning import facts_of_change
from kubesim.history.outcomes import carries_out, is_watched, needs_write
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import CLIENTS, component_of
from kubesim.presentation.picture.beats import HEARTBEATS
from kubesim.presentation.picture.entries import is_of_system
from kubesim.sim import DecisionRecord, Effect, Rule


class Rank(Enum):
    """How readily something gets a stop."""

    SCRIPT = auto()  # A step's text, action or question: always.
    ESSENTIAL = auto()  # A preemption, an eviction or a refusal: once for each object in a step.
    NOTABLE = auto()  # Once for each workload in a step.
    BASIC = auto()  # It happens to every healthy Pod: only the first few times in a lesson.


# The tables have prefixes of rule identifiers.
ESSENTIAL_RULES = (
    "preemption.victim.", "eviction.granted", "eviction.refused", "taint-eviction.toleration-expired",
    "taint-eviction.not-tolerated", "kubelet.termination.evicted", "kubelet.admission.", "admission.",
    "cluster-autoscaler.drain.",
)  # fmt: skip
BASIC_RULES = ("daemonset.sync-nodes", "attach-detach.attach", "endpoints.some-ready")
# The kubelet reports their outcome later, in a write of the Pod's status that names no decision.
REPORTED_RULES = (
    "kubelet.admission.", "kubelet.container.crash-loop", "kubelet.container.image-pull", "kubelet.probe.",
    "kubelet.restart.", "kubelet.stop.", "kubelet.termination.", "kubelet.container.missing-config",
    "kubelet.container.invalid-image", "kubelet.container.never-pull", "kubelet.container.pull-secret-missing",
)  # fmt: skip
# Bookkeeping, and decisions that only repeat what another decision says. They get no automatic stop.
# An entry is a prefix of identifiers.
ROUTINE_RULES = (
    "admission-policy-status.", "attach-detach.detaching", "attach-detach.attaching", "controller-revision.",
    "cronjob.next-run", "daemonset.unavailable", "deletion.awaits-kubelet",
    "deployment.history.", "deployment.old-status-stale", "deployment.progress.deadline-running",
    "deployment.replica-set.", "deployment.surplus-pods", "deployment.unavailable", "eviction.check.", "gc.finalizer.",
    "job.finalizer.", "job.running", "kubelet.container.pulling-again", "kubelet.pod.start", "kubelet.volume.retrying",
    "kubelet.probe.liveness-failed", "node-ipam.allocate", "node-ttl.", "node.heartbeat.overdue",
    "node.heartbeat.unreachable", "node.no-execute.reset", "node.no-execute.recovered", "node.no-schedule.",
    "node.pod.", "pdb.too-few-healthy", "preemption.no-victims", "preemption.not-helpful", "pv-protection.unused",
    "pvc-protection.unused", "pvc.reserved-volume", "raft.campaign", "raft.new-term", "raft.started", "raft.stopped",
    "raft.vote.pre-vote-granted", "raft.no-quorum", "replicaset.availability.not-ready", "replicaset.scale-down",
    "root-ca.", "scheduler.first-feasible",
    "scheduler.highest-score", "scheduler.nominated-node", "scheduler.only-node", "scheduler.recorded-node",
    "scheduler.tie", "serviceaccount.", "statefulset.unavailable", "workqueue.back-off", "etcd.alarm.",
    "pvc-usage.",
)  # fmt: skip
# A settled decision is news only if it ends work in progress. All others are reconciles that did nothing.
OUTCOME_RULES = (
    "deployment.complete", "statefulset.in-sync", "daemonset.in-sync", "job.outcome.", "kubelet.node.ready",
    "kubelet.pressure.cleared", "taint-eviction.taint-removed", "admission.mutation.policy",
    "admission.mutation.webhook", "admission.mutation.limit-range", "runtime.load.recovered",
)  # fmt: skip
# Each of these deletions is recorded twice: for the StatefulSet, and for its Pod.
STATEFUL_DELETIONS = (
    "statefulset.replace-terminated", "statefulset.scale-down", "statefulset.update-pod",
    "statefulset.update-unavailable-pod",
)  # fmt: skip
# Refusals that depend on a count of Pods, which is too low while they are being created. They are treated as waits.
COUNTING_RULES = ("pdb.requires-all-pods",)
# Repetitions that explain something: the value that distinguishes them, and how many a step shows.
REPEATED_RULES = {
    "kubelet.container.crash-loop": ("delay", 6), "kubelet.container.image-pull-back-off": ("delay", 4),
    "job.back-off": ("failures", 5), "hpa.scale": ("replicas", 4), "cronjob.create-job": ("job", 3),
    "statefulset.create-pod": ("pod", 3), "deployment.scale-down-old": ("after", 2),
    "deployment.scale-up-new": ("after", 2), "raft.elected": ("term", 3),
}  # fmt: skip
# What a long lesson shows again, because it is how a step turns out.
RESULTS = (
    *OUTCOME_RULES, "replicaset.scale-up", "statefulset.create-pod", "pod_", "raft.elected", "etcd_",
    "hpa.", "job.back-off", "kubelet.container.crash-loop", "cronjob.", "node.heartbeat.", "text ", "created ",
    "condition_changed ",
)  # fmt: skip
# What decides whether an application is available. No number of earlier stops hides it.
CONSEQUENCES = (
    "scheduler.",
    "runtime.load.",
    "taint-eviction.taint-removed",
    "hpa.scale",
    "text warning traffic/",
    "text change traffic/",
)
# After a stop has shown the start or the end of a problem (the key), the opposite (the value) is news again.
OPPOSITES = {
    "runtime.load.recovered": "runtime.load.overloaded",
    "text change traffic/": "text warning traffic/",
    "text warning traffic/": "text change traffic/",
}
LEADERSHIP_LOST = "leader-election.renewal.failed"
LEADERSHIP_ACQUIRED = "leader-election.acquired"  # It is news only after a loss.
# Like essential news, these are shown once for each object in a step.
PER_OBJECT_TYPES = (*HEARTBEATS, "node.heartbeat.grace-period-expired", LEADERSHIP_LOST, LEADERSHIP_ACQUIRED)
WORKLOADS_MAX = 2  # A step shows the same thing for this many workloads.

# Lines that say nothing new, or that a decision explains better.
QUIET_LINES = (What.LOSS_DUE, What.VERDICT, What.ETCD_FOLLOWED)
LINES_WITH_DECISIONS = (What.EVICTION_DUE, What.ETCD_CAMPAIGNING, What.ETCD_VOTED, What.ETCD_ELECTED)
USER_FACTS = (What.CREATED, What.DELETED, What.GONE, What.SCALED, What.TEMPLATE_CHANGED, What.NODE_CORDONED)
# What a recording without decisions shows instead of them.
OBSERVED_FACTS = (
    What.POD_UNREADY, What.POD_ENDED, What.POD_RESTARTED, What.POD_WAITS, What.CONDITION_CHANGED, What.NODE_UNCORDONED,
    *USER_FACTS,
)  # fmt: skip
BOOKKEEPING_KINDS = ("Endpoints", "EndpointSlice", "ReplicaSet")
GENERATED_SUFFIX = re.compile(r"(-\d+)?(-[bcdfghjklmnpqrstvwxz2456789]{5})?$")

Source = DecisionRecord | Fact | Line


class News(msgspec.Struct, eq=False):
    """Similar things that happen together, and may become one stop."""

    rank: Rank
    type: str  # A rule or a `What`.
    actor: str
    sources: list[Source]
    group: str = ""  # The workload that it is about.
    variant: str = ""  # Distinguishes repetitions.
    limit: int = WORKLOADS_MAX  # How many of its type a step shows.
    written: list[Fact] = []  # What the decisions or commands changed.
    unstored: dict[int, DecisionRecord] = {}  # By number: its actions that no write has carried out yet.
    began: float = 0.0
    seconds: float = 0.0  # The time of its last moment.
    first: int = 0  # The indexes of its first and last moment.
    index: int = 0
    is_decided: bool = False

    @property
    def key(self) -> tuple[str, str, str]:
        """What similar news share."""
        return self.type, self.group, self.variant

    @property
    def effect(self) -> Effect | None:
        """The effect of its decisions, if it has any."""
        return next((each.rule.effect for each in self.sources[:1] if isinstance(each, DecisionRecord)), None)

    @property
    def is_wait(self) -> bool:
        """Whether a component has decided to wait. That is news only if it lasts."""
        return any(isinstance(each, DecisionRecord) and is_wait(each.rule) for each in self.sources[:1])

    @property
    def is_per_object(self) -> bool:
        """Whether a step shows it once for each object, however many there are."""
        return self.rank is Rank.ESSENTIAL or self.type in PER_OBJECT_TYPES

    @property
    def has_happened(self) -> bool:
        """False if a wait has ended early, or if no Pod could be created."""
        return bool(self.sources) and (self.type != "replicaset.scale-up" or bool(self.written))

    def confirm(self, write: Write) -> None:
        """Notes the actions that a write carries out."""
        if not self.unstored:
            return
        own = write.origin.decision and self.unstored.get(write.origin.decision.number)
        for record in [own] if own else list(self.unstored.values()):
            if carries_out(write, record):
                del self.unstored[record.number]

    @property
    def succeeded(self) -> list[Source]:
        """Its sources, without the actions that were only attempted."""
        return [
            each for each in self.sources if not isinstance(each, DecisionRecord) or each.number not in self.unstored
        ]

    @property
    def lines(self) -> list[Line]:
        """The narration lines among its sources."""
        return [each for each in self.sources if isinstance(each, Line)]

    @property
    def objects(self) -> list[str]:
        """The keys of the objects that it is about."""
        return list(dict.fromkeys(key for each in self.sources for key in objects_of(each)))

    @property
    def identities(self) -> list[str]:
        """What distinguishes it from a retry. A StatefulSet's Pod can be evicted again under the same name."""
        if self.type in PER_OBJECT_TYPES:
            return self.objects
        return [
            each.text if isinstance(each, Line) else getattr(each, "uid", "") or objects_of(each)[0]
            for each in self.sources
        ]


def is_wait(rule: Rule) -> bool:
    """Whether a rule describes a state that is part of normal operation if it ends soon."""
    return rule.effect is Effect.WAITS or rule.id in COUNTING_RULES


def is_state(rule: Rule) -> bool:
    """Whether a rule says why something cannot proceed. Unlike an action or a refused request, it can be revised."""
    return is_wait(rule) or (rule.effect is Effect.REFUSES and not rule.id.startswith(ESSENTIAL_RULES))


def objects_of(source: Source) -> list[str]:
    """Returns the keys of the objects that a decision, a fact or a line is about."""
    if isinstance(source, Line):
        nodes = source.actor.split("/")[1:] if source.type in HEARTBEATS else source.nodes  # Old lines have no nodes.
        return [f"Node {node}" for node in nodes]
    return [source.object if isinstance(source, Fact) else source.subject]


def group_of(key: str) -> str:
    """Returns what the replicas of a workload have in common: `Pod default/web` for `Pod default/web-0`."""
    return GENERATED_SUFFIX.sub("", key, count=1)


def news_of_decision(record: DecisionRecord, replaced: Rule | None) -> News | None:
    """Returns a decision as news, or None. `replaced` is the rule of the wait that it replaces."""
    rule = record.rule
    rank, variant, limit = _classify(rule.id, rule.effect)
    if rank is None:
        return None
    if is_of_system(record.subject) and not is_refusal(rule.id) and rule.id not in PER_OBJECT_TYPES:
        return None  # No figure draws system Pods. A refusal explains why a command fails.
    if rule.effect is Effect.SETTLED and replaced is None and not rule.id.startswith(("job.", "admission.")):
        return None
    if rule.id == "admission.namespace-terminating" and record.subject.startswith("Event "):
        return None  # The kubelet sends one for each container that it stops.
    if rule == replaced and not variant:
        return None  # The same wait continues.
    if (rule.id, record.values.get("revision")) == ("deployment.revision.new", 1):
        return None
    if rule.effect is Effect.SETTLED and record.values.get("replicas") == 0:
        return None
    if rule.id == "deployment.scale-up-new" and record.values.get("total", -1) == record.values.get("before"):
        return None  # No other ReplicaSet has Pods, so maxSurge explains nothing.
    if rule.topic == "daemonset" and record.values.get("create") == 0:
        return None  # Each deletion has its own decision, which gives the reason.
    if rule.topic == "hpa" and not record.subject.startswith("HorizontalPodAutoscaler "):
        return None  # It is recorded for the target, too.
    if rule.id in STATEFUL_DELETIONS and not record.subject.startswith("Pod "):
        return None
    kind = "pod-ranking" if rule.topic == "pod-ranking" else rule.id
    repetition = str(record.values.get(variant, "")) if variant else ""
    unstored = {record.number: record} if needs_write(record) and is_watched(record) else {}
    return News(rank, kind, record.by, [record], group_of(record.subject), repetition, limit, unstored=unstored)


@cache
def _classify(rule: str, effect: Effect) -> tuple[Rank | None, str, int]:
    """Returns a rule's rank (None if it is never news), the value that marks a repetition, and its limit."""
    if rule.startswith(ROUTINE_RULES) or rule.endswith(".expectations") or rule == "deployment.scale":
        return None, "", 0
    if effect is Effect.SETTLED:
        return Rank.NOTABLE if rule.startswith(OUTCOME_RULES) else None, "", WORKLOADS_MAX
    if rule.startswith(ESSENTIAL_RULES):
        return Rank.ESSENTIAL, "", 0
    variant, limit = next((each for start, each in REPEATED_RULES.items() if rule.startswith(start)), ("", 0))
    return Rank.BASIC if rule.startswith(BASIC_RULES) else Rank.NOTABLE, variant, limit or WORKLOADS_MAX


def is_refusal(type_: str) -> bool:
    """Whether the API server answers a request with an error because of a rule."""
    return type_.startswith(("admission.", "eviction.refused")) and not type_.startswith("admission.mutation.")


def is_command_output(line: Line) -> bool:
    """Whether kubectl has printed a line."""
    return line.style == "output" and not line.actor and not line.due


def news_of_line(line: Line, *, has_decisions: bool) -> News | None:
    """Returns a line as news, unless it describes writes, which are moments themselves."""
    if line.revisions or line.type in QUIET_LINES or (has_decisions and line.type in LINES_WITH_DECISIONS):
        return None
    if is_command_output(line):
        return None
    is_free_text = line.type in (What.REMARK, What.OUTPUT, "")
    if is_free_text:
        return News(Rank.NOTABLE, f"text {line.style} {line.actor}", line.actor, [line], variant=line.text)
    is_essential = line.type in (What.REQUEST_REFUSED, What.REQUEST_FAILED)
    return News(Rank.ESSENTIAL if is_essential else Rank.NOTABLE, line.type, line.actor, [line])


def is_by_user(write: Write) -> bool:
    """Whether kubectl or a user's program made a write."""
    return component_of(write.origin.by) == CLIENTS


def news_of_write(write: Write, *, has_decisions: bool, has_command: bool) -> list[News]:
    """Returns the facts of a write that neither a decision nor the command of its step describes."""
    change = write.change
    is_explained = write.origin.decision is not None or (has_command and write.origin.by == "kubectl")
    is_observed = not is_explained and (not has_decisions or is_by_user(write))
    if change.kind not in ("Pod", "Event") and not is_observed:
        return []
    if change.kind == "Event" and change.object.get("type") != "Warning":
        return []
    news = []
    for fact in facts_of_change(change):
        what = What.POD_READY if fact.get("is_ready") and fact.what is What.PHASE_CHANGED else fact.what
        if fact.quiet:
            continue
        if what in (What.POD_BOUND, What.POD_READY):
            news.append(News(Rank.BASIC, what, write.origin.by, [fact]))
        elif (fact.warning and not has_decisions) or (is_observed and _is_observable(fact, write, has_command)):
            news.append(_news_of_fact(fact, write))
    return news


def _is_observable(fact: Fact, write: Write, has_command: bool) -> bool:
    if fact.what is What.NODE_TAINTED:
        return bool(fact.get("effect") == "NoExecute")
    if fact.what in (What.GONE, What.POD_ENDED, What.POD_UNREADY) and write.change.object["metadata"].get(
        "deletionTimestamp"
    ):
        return False
    if fact.kind in BOOKKEEPING_KINDS:
        return fact.kind == "ReplicaSet" and fact.what is What.SCALED
    is_echo = has_command and not write.origin.by and not controller_of(write.change.object)
    return fact.what in OBSERVED_FACTS and not (is_echo and fact.what in USER_FACTS)


def _news_of_fact(fact: Fact, write: Write) -> News:
    actor = write.origin.by
    if not actor and fact.what is What.CREATED and (owner := controller_of(write.change.object)):
        actor = f"{owner['kind'].lower()}-controller"
    is_disruption = fact.get("type") == "DisruptionTarget" or fact.get("reason") in ("Evicted", "FailedCreate")
    kind = " ".join(str(each) for each in (fact.what, fact.kind, *map(fact.get, ("type", "status", "reason"))) if each)
    news = News(Rank.ESSENTIAL if is_disruption else Rank.NOTABLE, kind, actor, [fact], group_of(fact.object))
    if fact.get("back_off"):
        news.variant, news.limit = fact.get("back_off"), REPEATED_RULES["kubelet.container.crash-loop"][1]
    return news
