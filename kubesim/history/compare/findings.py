"""The findings of a comparison: one verdict for each compared detail.

The verdicts are `same`; `later` or `earlier` by some seconds; `different` (both runs have it, with other wording,
counts or order); `missing` (only in A) and `extra` (only in B). A difference with a known reason is still reported,
together with that reason. If the reason is the wording of a release or the speed of a machine, it is only a note.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Literal

import msgspec

Verdict = Literal["same", "later", "earlier", "different", "missing", "extra"]
Aspect = Literal["change", "event", "time", "order", "state", "endpoints", "placement", "step"]

NOTHING = "nothing"


class Finding(msgspec.Struct, frozen=True):
    """The result of comparing one detail in a pair of runs."""

    verdict: Verdict
    aspect: Aspect
    step: int
    object: str  # `Pod/web-<rs1>-<p>`
    what: str
    expected: str
    found: str
    seconds: float = 0.0  # How much later it happens in B; negative if it is earlier.

    @property
    def identity(self) -> tuple[str, int, str, str, str]:
        """The key that identifies this finding across pairs of runs."""
        return self.aspect, self.step, self.object, self.what, self.verdict


class Tolerance(msgspec.Struct, frozen=True):
    """How far times may be apart: `seconds`, or a `share` of the time since the cause, whichever is more."""

    seconds: float = 2.0
    share: float = 0.0


FIDELITY = "docs/fidelity.md"


class KnownDifference(msgspec.Struct, frozen=True):
    """The reason for an expected difference, with a link to its documentation.

    The patterns may match anywhere in the scenario's name, the object's name and the finding's text.
    """

    why: str
    link: str
    object: str = ""
    words: str = ""
    scenario: str = ""
    aspects: tuple[str, ...] = ()
    verdicts: tuple[str, ...] = ()
    only_if: str = ""  # One of the `circumstances` of the runs.
    is_note: bool = False  # Whether the behavior is the same, and only wording, speed or a cache differs.

    def explains(self, finding: Finding, scenario: str) -> bool:
        """Whether this known difference matches the finding."""
        words = f"{finding.what} {finding.expected} {finding.found}"
        return (
            (not self.aspects or finding.aspect in self.aspects)
            and (not self.verdicts or finding.verdict in self.verdicts)
            and re.search(self.scenario, scenario) is not None
            and re.search(self.object, finding.object) is not None
            and re.search(self.words, words) is not None
        )


RECORDINGS = f"{FIDELITY}#the-recordings"
REAL = "docs/comparing.md#real-nodes"
# Changes that wait for a container to start or terminate.
OF_CONTAINERS = (
    r"^(event .* from kubelet|phase |podready |restarts |ended\.|waiting\.|deleted "
    r"|condition (Containers)?Ready |condition (Initialized|Available|Progressing) )"
)
REFUSED_PROBE = (
    r'^event Unhealthy \(Warning\) "Readiness probe failed: .*(connection refused|reset by peer|EOF|[tT]imeout)'
)
UNREADY_BEFORE_END = r"^condition (Containers)?Ready (True/|False/ContainersNotReady) → .*False/Pod(Completed|Failed)"
OF_KUBELET_START = r"^event (Starting|NodeAllocatableEnforced|NodeHas(Sufficient\w+|NoDiskPressure)) .* from kubelet"
FIRST_READINESS = r"^(condition (Containers)?Ready (\(none\)|False/ContainersNotReady) →|podready (False )?→)"
REPEATED_FAILURE = r"^event Failed(Mount)? .* from kubelet (once|\d+ times) (once|\d+ times)$"
READINESS = r"^(podready |condition ((Containers)?Ready|Available|Progressing) )"
WAITING_FOR_CPU = r"^(event FailedScheduling .*Insufficient cpu|condition PodScheduled )"
# What depends on when a crashing container is restarted.
OF_RESTARTS = (
    r"^(event (BackOff|Unhealthy|Killing|Pulled|Created|Started) |restarts |waiting\.|ended\.|podready "
    r"|condition ((Containers)?Ready|Available|Progressing) |(ready|available|unavailable)Replicas |Running\b)"
)
SIDES = (("A", "missing"), ("B", "extra"))


def of_a_real_cluster(side: str, only_there: str) -> tuple[KnownDifference, ...]:
    """The notes that apply if `side` runs real containers. `only_there` is the verdict on what only that side has."""
    real = f"containers in {side}"
    return (
        KnownDifference(
            "a busy kubelet first reported a Pod's status after its containers had started", REAL,
            only_if=f"late status in {side}", object="^Pod/", words=FIRST_READINESS, aspects=("change",), is_note=True,
        ),
        KnownDifference(
            "the order of changes to different Pods and workloads depends on how fast containers start and stop", REAL,
            only_if=real, object="^(Pod|Deployment)/", words=f"{OF_CONTAINERS}.* before it$", aspects=("order",),
            is_note=True,
        ),
        KnownDifference(
            "a real scheduler also considers preempting the Pods of other namespaces, which changes its message", REAL,
            only_if=real, words="preemption: .*No preemption victims", verdicts=("different",), is_note=True,
        ),
        KnownDifference(
            "a real controller with a stale cache set the same condition twice", REAL, only_if=real, is_note=True,
            words="^condition ReplicaFailure True/FailedCreate → True/FailedCreate ", verdicts=(only_there,),
        ),
        KnownDifference(
            "a busy kubelet timed out waiting for its cache, and retried", REAL, only_if=real,
            words=r"^event FailedMount .*failed to sync \w+ cache", verdicts=(only_there,), is_note=True,
        ),
        KnownDifference(
            "a real kubelet retries at randomized intervals, so a failure repeats more or less often", REAL,
            only_if=real, words=REPEATED_FAILURE, is_note=True,
        ),
        KnownDifference(
            "how many Pods of a rollout wait for the CPU of terminating Pods depends on how fast those stop", REAL,
            only_if=real, object=r"^Pod/.*<rs(?!1>)", words=WAITING_FOR_CPU, aspects=("event", "change"), is_note=True,
        ),
    )  # fmt: skip


KNOWN: tuple[KnownDifference, ...] = (
    KnownDifference(
        "the Kubernetes versions differ in this message or field", REAL, only_if="releases",
        words=r"^event (Created|Started) |^event Pulled (?!.*Successfully pulled)|^terminatingReplicas ",
        aspects=("event", "state"), verdicts=("different",), is_note=True,
    ),
    KnownDifference(
        "a real kubelet looks at its containers once a second, so it may not see one that crashes immediately as Ready",
        REAL, only_if="crash loop", words=READINESS, aspects=("change",), verdicts=("missing", "extra"),
    ),
    KnownDifference(
        "a real kubelet restarts a crashing container later than kubesim: before v1.35 it checks the back-off only "
        "every 10 to 15 s, and since then it adds a random delay", REAL, only_if="crash loop", words=OF_RESTARTS,
    ),
    *(
        KnownDifference(
            "start and stop times of real containers depend on the machine", REAL, only_if=f"containers in {side}",
            object="^(Pod|Deployment)/", words=OF_CONTAINERS, verdicts=(verdict,), is_note=True,
        )
        for side, verdict in (("A", "earlier"), ("B", "later"))
    ),
    *(known for side, verdict in SIDES for known in of_a_real_cluster(side, verdict)),
    *(
        KnownDifference(
            "a restarted component of kubesim waits for the old Lease to expire; minikube disables leader election, "
            "and elsewhere a gracefully stopped scheduler releases its Lease", REAL, verdicts=(verdict,),
            only_if=f"component restart in {side}", object="^(Pod|ReplicaSet|Deployment|Node)/",
        )
        for side, verdict in (("A", "later"), ("B", "earlier"))
    ),
    *(
        KnownDifference(
            "a replay does not record the leader election in kube-system", REAL, words="^event LeaderElection ",
            only_if=f"component restart in {side}", is_note=True,
        )
        for side, _ in SIDES
    ),
    KnownDifference("one cluster has more nodes", REAL, object="^Pod/", aspects=("placement",), only_if="sizes"),
    *(
        KnownDifference(
            "readiness probes fail while a real container starts or stops, more often on a slow machine", REAL,
            only_if=f"containers in {side}", object="^Pod/", words=f"{REFUSED_PROBE}|{UNREADY_BEFORE_END}",
            aspects=("event", "change"), verdicts=(verdict, "different"), is_note=True,
        )
        for side, verdict in SIDES
    ),
    *(
        KnownDifference(
            "a real kubelet restarted, although no step restarts it", REAL, only_if=f"restart in {side}",
            object="^Node/", words=OF_KUBELET_START, verdicts=(verdict,),
        )
        for side, verdict in SIDES
    ),
    *(
        KnownDifference(
            "a real scheduler also counts the Pods of other namespaces, which are not recorded", REAL,
            only_if=f"containers in {side}", object="^Pod/", aspects=("placement",), is_note=True,
        )
        for side, _ in SIDES
    ),
    KnownDifference("the real machine has cgroup v1", REAL, words="^event CgroupV1 ", is_note=True),
    KnownDifference(
        "whether a node has cached an image depends on what ran there before",
        RECORDINGS, words="^event Pull(ing|ed) .* from kubelet", aspects=("event", "time"), is_note=True,
    ),
    KnownDifference(
        "hollow nodes (kubemark) emit no kubelet events; real and simulated nodes do", RECORDINGS,
        words=r'^event .* from kubelet( |$)', aspects=("event",),
        verdicts=("missing", "extra"), only_if="hollow",
    ),
    KnownDifference(
        "containers of hollow nodes (kubemark) terminate without a reason; kubesim reports Completed or Error",
        RECORDINGS, object="^Pod/", words=r"^ended\.", aspects=("change",), only_if="hollow",
    ),
    KnownDifference(
        "an artefact of the build that was recorded: no such event upstream", RECORDINGS, words="^event KubeAPIReadyz ",
    ),
    KnownDifference(
        "the real controller emitted SawCompletedJob twice for one Job", RECORDINGS,
        scenario="^cronjob-history$", words="^event SawCompletedJob ",
    ),
    KnownDifference(
        "a PodDisruptionBudget gets a NoPods event, because `apply` takes no time in simulation", RECORDINGS,
        object="^PodDisruptionBudget/", words="^event NoPods ",
    ),
    KnownDifference(
        "kubesim's back-off is one doubling behind, because its syncs never fail on a stale read", RECORDINGS,
        scenario="^resource-quota$", aspects=("time",),
    ),
    KnownDifference(
        "no scheduling attempt falls between two victims' terminations: simulated decisions take no time", RECORDINGS,
        scenario="^preemption$", words="Unschedulable|FailedScheduling",
    ),
    KnownDifference(
        "one more Pod is reported in a state that lasted milliseconds: simulated decisions take no time", RECORDINGS,
        scenario="^(topology-spread|anti-affinity)$", words="Unschedulable|FailedScheduling",
    ),
    KnownDifference(
        "readiness changes during termination, and where replacement Pods run, are random here", RECORDINGS,
        scenario="^node-crash-return-400$",
    ),
)  # fmt: skip


def known_for(finding: Finding, scenario: str, circumstances: Collection[str]) -> KnownDifference | None:
    """Returns the known difference that explains a finding, or None."""
    possible = (known for known in KNOWN if known.only_if in ("", *circumstances))
    return next((known for known in possible if known.explains(finding, scenario)), None)
