"""The student as the scheduler: select a node for a Pod, or leave it Pending.

The attempt's table has the answer. The facts of the figure must lead to the same one; otherwise the question is unfair.
"""

from collections.abc import Sequence
from typing import override

from kubesim.api.conditions import has_terminated
from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.history.recording import ATTEMPT
from kubesim.phrases import join_names
from kubesim.presentation.figures.amounts import CPU, allocatable_of, format_amount
from kubesim.presentation.figures.cluster_state import ClusterState, node_of
from kubesim.presentation.figures.scheduling_rules import (
    AFFINITY,
    ANTI_AFFINITY,
    CORDONED,
    FIT,
    NODE_AFFINITY,
    TAINT,
    classify,
    deciding_scores,
    required_labels,
)
from kubesim.presentation.turns.scheduler_facts import Candidate, SchedulingFacts
from kubesim.presentation.turns.scheduler_view import (
    NODES_MAX,
    NodeRow,
    Verdict,
    describe_pod,
    describe_row,
    draw_choice,
    format_taint,
)
from kubesim.presentation.turns.turn import Option, Role, Turn, require
from kubesim.sim import Record

NO_NODE = "no node"  # No node's name has a space.
ROUNDING_POINTS = 1.5  # NodeResourcesFit rounds down the score of each resource, and then their mean.


class SchedulerRole(Role):
    """Asks about the attempts for the Pods that the stop selects, or else for any Pod of a user."""

    name = "scheduler"
    events = (ATTEMPT,)

    def __init__(self, cluster: ClusterState, subjects: Sequence[str]) -> None:
        super().__init__(cluster, subjects)
        self._asked = [each for each in subjects if each.startswith("Pod ")]
        self._assumed: dict[str, str] = {}  # The scheduler counts a Pod on its node before the binding is stored.

    @override
    def describe_decision(self) -> str:
        return f"scheduling attempt for {join_names(self._asked)}" if self._asked else "scheduling attempt"

    @override
    def turn_at(self, moment: Moment) -> Turn | None:
        record = moment.source
        if not isinstance(record, Record) or record.event != ATTEMPT or "error" in record.fields:
            return None
        fields = record.fields
        key = f"Pod {fields['pod']}"
        is_asked = key in self._asked if self._asked else bool(self.cluster.letter_of(key))
        pod = self.cluster.get(key)
        turn = self._turn(key, pod, fields) if pod and is_asked else None
        if "chosen" in fields:
            self._assumed[key] = f"Node {fields['chosen']}"
        return turn

    def _turn(self, key: str, pod: Object, fields: Object) -> Turn:
        require("table" in fields, "the recording has no result for each node")
        require("nominated" not in fields, "the scheduler preempts Pods, and the figure shows no priorities")
        nodes = self.cluster.node_keys()
        require(1 <= len(nodes) <= NODES_MAX, f"the figure shows 1 to {NODES_MAX} nodes")
        facts = SchedulingFacts(pod, [self._candidate(node, key) for node in nodes])
        attempt = Attempt(self.cluster, f"Pod {self.cluster.letter_of(key)}", facts, fields)
        attempt.check_fairness()
        state = draw_choice(self.cluster, key, facts, list(map(attempt.verdict, facts.candidates)))
        options = [attempt.option(each, row) for each, row in zip(facts.candidates, state.nodes, strict=True)]
        return Turn("node-choice", describe_pod(state), state, [*options, attempt.no_node()], attempt.chosen)

    def _candidate(self, node: str, subject: str) -> Candidate:
        pods = {
            key: pod
            for key, pod in self.cluster.of_kind("Pod").items()
            if key != subject and node == (node_of(pod) or self._assumed.get(key)) and not has_terminated(pod)
        }
        return Candidate(self.cluster.get(node) or {}, pods)


class Attempt:
    """Puts the table of one attempt into the words and units of the figure."""

    def __init__(self, cluster: ClusterState, pod: str, facts: SchedulingFacts, fields: Object) -> None:
        table = fields["table"]
        self.chosen: str = fields.get("chosen", NO_NODE)
        self._cluster = cluster
        self._pod = pod
        self._facts = facts
        self._message: str = fields.get("message", "")
        self._rejections = {name: entry for entry in table.get("rejected", ()) for name in entry["nodes"]}
        self._points: dict[str, int | None] = {  # A single feasible node is not scored.
            name: dict(zip(table.get("plugins", ()), entry.get("raw", ()), strict=False)).get(FIT)
            for entry in table.get("feasible", ())
            for name in entry["nodes"]
        }
        self._deciding_plugins = deciding_scores(table)[0]
        self._best: list[str] = sorted(table["best"] or self._points)

    def check_fairness(self) -> None:
        """Raises UnfairError unless the facts of the figure give each recorded result."""
        facts = self._facts
        for candidate in facts.candidates:
            name = candidate.name
            failed = list(facts.failed_filters(candidate))
            if rejection := self._rejections.get(name):
                undrawn = f"the figure does not show why {rejection['plugin']} rejects {name}: {rejection['words']}"
                require(classify(rejection)[1] in failed, undrawn)
            else:
                require(name in self._points, f"the scheduler has not evaluated {name}")
                require(not failed, f"{name} is feasible, although the figure shows otherwise ({', '.join(failed)})")
        if len(self._points) > 1:
            shares = {each.name: facts.share_left(each) for each in facts.candidates if each.name in self._points}
            for scores in (shares, {name: points or 0 for name, points in self._points.items()}):
                best = sorted(name for name in scores if scores[name] == max(scores.values()))
                problem = f"the figure's free resources favour {join_names(best)}, but the scheduler's scores favour"
                plugins = ", ".join(self._deciding_plugins)
                require(best == self._best, f"{problem} {join_names(self._best)} ({plugins})")

    def verdict(self, candidate: Candidate) -> Verdict:
        """The result in a few words."""
        if rejection := self._rejections.get(candidate.name):
            heading = classify(rejection)[1]
            return Verdict(heading, self._explain(candidate, heading)[0])
        points = self._points[candidate.name]
        if points is None:
            return Verdict("Feasible", "passes all filters", is_feasible=True)
        return Verdict(f"{points} points", self._describe_left(candidate, points), is_feasible=True, points=points)

    def option(self, candidate: Candidate, row: NodeRow) -> Option:
        """The choice of a node."""
        name = candidate.name
        text = describe_row(row)
        if rejection := self._rejections.get(name):
            reason = self._explain(candidate, row.verdict.heading)[1]
            return Option(name, text, False, "This node fails a filter.", reason, rejection["reasons"][0])
        if row.verdict.points is None:
            reason = f"Only {name} passes all filters, so {self._pod} is bound to it."
            return Option(name, text, True, "The scheduler does the same.", reason)
        score = f"{name} gets {row.verdict.heading}, because it would have {row.verdict.detail}."
        if not self._is_share_left(row.verdict.points, candidate):
            score = (
                f"{name} would have {row.verdict.detail}. Its mean score for CPU and memory is {row.verdict.heading}."
            )
        if name not in self._best:
            return Option(name, text, False, "Another node scores higher.", f"{score} It does pass all filters.")
        if len(self._best) > 1:
            reason = f"{score} The scheduler selects one of the best nodes at random: in this run, {self.chosen}."
            return Option(name, text, True, f"{join_names(self._best)} have the best score.", reason)
        return Option(name, text, True, "The scheduler does the same.", f"{score} No other node gets more.")

    def no_node(self) -> Option:
        """The choice to leave the Pod Pending."""
        text = "No node: leave the Pod Pending"
        if self._best:
            reason = f"At least one node passes all filters, so {self._pod} does not stay Pending."
            return Option(NO_NODE, text, False, "The scheduler finds a node.", reason)
        reason = "Every node fails a filter. The scheduler tries again when the cluster changes."
        return Option(NO_NODE, text, True, f"{self._pod} stays Pending.", reason, self._message.partition(". ")[0])

    def _is_share_left(self, points: int, candidate: Candidate) -> bool:
        """Whether a score is the percentage that the figure shows as left, apart from the scheduler's rounding."""
        return abs(points - 100 * self._facts.share_left(candidate)) < ROUNDING_POINTS

    def _describe_left(self, candidate: Candidate, points: int) -> str:
        facts = self._facts
        if len(facts.resources) > 1:
            percent = points if self._is_share_left(points, candidate) else round(100 * facts.share_left(candidate))
            return f"{percent}% left on average"
        [resource] = facts.resources
        left = format_amount(candidate.free(resource) - facts.request(resource), resource)
        size = format_amount(allocatable_of(candidate.node, resource), resource)
        return f"{left.split()[0] if resource == CPU else left} of {size} left"

    def _explain(self, candidate: Candidate, heading: str) -> tuple[str, str]:
        """Returns the cause of a rejection as a caption, and as a sentence."""
        facts = self._facts
        name = candidate.name
        if heading == CORDONED:
            return "unschedulable", f"{name} is cordoned, and {self._pod} does not tolerate its taint unschedulable."
        if heading == TAINT:
            taint = format_taint(facts.untolerated_taints(candidate)[0])
            return taint, f"{name} has the taint {taint}, which {self._pod} does not tolerate."
        if heading == NODE_AFFINITY:
            required = required_labels(facts.pod["spec"])[1]
            labels = ", ".join(facts.node_labels(candidate)) or "no such label"
            return f"needs {required}", f"{self._pod} requires {required}, but {name} has {labels}."
        if heading == AFFINITY:
            required = " and ".join(map(str, facts.selectors[AFFINITY]))
            return f"no Pod has {required}", f"{self._pod} requires a Pod with {required}, but {name} has none."
        if heading == ANTI_AFFINITY:
            key = facts.matching_pods(candidate, ANTI_AFFINITY)[0]
            other = f"Pod {self._cluster.letter_of(key)}"
            labels = ", ".join(facts.pod_labels(candidate.pods[key])) or "no such label"
            return f"{other} has {labels}", f"{other} on {name} has {labels}, and {self._pod} must not run beside it."
        resource = heading.removeprefix("Insufficient ")
        free = format_amount(candidate.free(resource), resource)
        request = format_amount(facts.request(resource), resource)
        unit = "" if resource == CPU else " of memory"
        return f"only {free} free", f"{name} has {free}{unit} free, but {self._pod} requests {request}."
