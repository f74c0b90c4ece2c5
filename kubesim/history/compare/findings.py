"""The findings of a comparison: one verdict for each compared detail.

The verdicts are `same`; `later` or `earlier` by some seconds; `different` (both runs have it, with other wording,
counts or order); `missing` (only in A) and `extra` (only in B). A known reason is shown beside a difference, and never
changes the verdict.
"""

import re
from collections.abc import Collection
from typing import Literal

import msgspec

Verdict = Literal["same", "later", "earlier", "different", "missing", "extra"]
Aspect = Literal["change", "event", "time", "order", "state", "endpoints", "placement", "step", "expectation"]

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

    @property
    def command(self) -> str:
        """The command that shows the documentation. JSON output has the `link` instead."""
        return f"kubesim manual {self.link.removeprefix('docs/').replace('.md', '')}"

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
REAL = "docs/reference/comparisons.md#notes-on-single-events"
# Changes that wait for a container to start or terminate.
OF_CONTAINERS = (
    r"^(event .* from kubelet|phase |podready |restarts |ended\.|waiting\.|deleted "
    r"|condition (Containers)?Ready |condition (Initialized|Available|Progressing) )"
)


KNOWN: tuple[KnownDifference, ...] = (
    KnownDifference(
        "the Kubernetes versions differ in this message or field", REAL, only_if="releases",
        words=r"^event (Created|Started) |^event Pulled (?!.*Successfully pulled)|^terminatingReplicas ",
        aspects=("event", "state"), verdicts=("different",),
    ),
    *(
        KnownDifference(
            "start and stop times of real containers depend on the machine", REAL, only_if=f"containers in {side}",
            object="^(Pod|Deployment)/", words=OF_CONTAINERS, verdicts=(verdict,),
        )
        for side, verdict in (("A", "earlier"), ("B", "later"))
    ),
    KnownDifference("one cluster has more nodes", REAL, object="^Pod/", aspects=("placement",), only_if="sizes"),
    KnownDifference(
        "whether a node has cached an image depends on what ran there before",
        RECORDINGS, words="^event Pull(ing|ed) .* from kubelet", aspects=("event", "time"),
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
