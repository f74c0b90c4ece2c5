"""Puts the evidence for a container's failure first: the line that it logged, its start error or its probe's result.

The kubelet records this evidence with its decisions. `crashes.py` and `probe_failures.py` describe it.
"""

import re

from msgspec.structs import replace

from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Stored
from kubesim.history.decision_text import describe_decision
from kubesim.kubelet.container.restart_reasons import PROBE_FAILED
from kubesim.sim import DecisionRecord, Effect
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.containers.crashes import Failure, describe_crash
from kubesim.why.containers.probe_failures import PROBE_KILL, PROBES, describe_probe
from kubesim.why.containers.volumes import lost_files
from kubesim.why.facts.reports import container_statuses
from kubesim.why.past.history import History
from kubesim.why.statement import Statement, age

CRASH_LOOP = "kubelet.container.crash-loop"
RESTARTS = ("kubelet.restart.after-exit", "kubelet.restart.new-sandbox")
FAILED = ("kubelet.termination.failed", "kubelet.termination.interrupted")
EXITS = (CRASH_LOOP, *RESTARTS, *FAILED, "kubelet.container.start-failed")
STOPPING = ("kubelet.container.stopping", "kubelet.container.pre-stop", "kubelet.stop.sigkill")
# A container that is starting again is explained by its last exit, if that was recent.
STARTING = (
    "kubelet.container.not-ready", "kubelet.container.initial-delay", "kubelet.container.startup-",
    "kubelet.pod.init-container", "kubelet.pod.sidecar-starting", "kubelet.probe.liveness-failed",
)  # fmt: skip
TIMES = re.compile(r"^.*? ago, |^Just now, |\d+ (?:ms|s|min|h) |[\d.]{7,}")  # And addresses: both differ between Pods.
RECENT_NS = 120 * 10**9
OTHER_CAUSES = ("admission", "workqueue", "deletion", "node", "scheduler")  # Their topics begin so.


def with_evidence(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Puts the evidence for the failures in `reasons` before the statements that they cause."""
    result: list[Statement] = []
    seen: dict[str, str] = {}  # The first Pod with each cause.
    for statement in reasons:
        record = statement.decision
        failures = _failures_behind(past, statement)
        found = [each for failure in failures for each in _describe(past, failure, statement)]
        if record is None or not found:
            result.append(statement)
            continue
        failure = failures[-1]
        gist = TIMES.sub("", found[0].text.partition("\n")[0].replace(failure.pod.name, "")).lower()
        is_new = gist not in seen
        if is_new:
            place = _place_of(statement, result)
            result[place:place] = [replace(each, depth=statement.depth) for each in found]
        is_advised = is_new and not any(each.remedy for each in found) and _keeps_remedy(record, failure)
        concise = _concise(past, record, failure) if seen.setdefault(gist, record.subject) == record.subject else None
        remedy = statement.remedy if is_advised else ""
        result.append(replace(statement, concise=concise, remedy=remedy, is_explained=True))
    lost = [] if any(each.is_blocking for each in result) else lost_files(past, stored)
    if seen or lost:
        result = [replace(each, remedy="") if _has_unrelated_remedy(each) else each for each in result]
    return [*lost, *result]


def _has_unrelated_remedy(statement: Statement) -> bool:
    """Whether its advice is for a healthy workload, or is a guess at the cause."""
    is_settled = statement.decision is not None and statement.decision.rule.effect is Effect.SETTLED
    return is_settled or statement.rule in ("endpoints.none-ready", "job.back-off", "kubelet.pod.init-container")


def _failures_behind(past: History, statement: Statement) -> list[Failure]:
    """The exits and failed probes that a decision of the kubelet is about, or that have led to it."""
    record = statement.decision
    if record is None or not statement.rule.startswith((*EXITS, *PROBES, *STOPPING, *STARTING)):
        return []
    pod = past.last_state("Pod", record.subject.partition(" ")[2])
    name = record.decision.part or record.values.get("container")
    specs = [*(pod.object["spec"].get("initContainers") or ()), *pod.object["spec"]["containers"]] if pod else []
    spec = next((each for each in specs if each["name"] == name), None)
    if pod is None or spec is None or (statement.rule in STOPPING and pod.metadata.deletion_timestamp):
        return []
    own = [each for each in past.decisions(record.subject) if each.decision.part == name and each.uid == record.uid]
    return [Failure(pod, spec, each) for each in _causes_of(past, record, own)]


def _causes_of(past: History, record: DecisionRecord, own: list[DecisionRecord]) -> list[DecisionRecord]:
    """Selects the decisions with the evidence. `own` are all decisions about the container, oldest first."""
    is_starting = record.rule.id.startswith(STARTING)  # Such a wait can outlast restarts.
    earlier = [each for each in own if is_starting or each.number < record.number]
    last = next((each for each in reversed(earlier) if each.rule.id in (PROBE_KILL, *RESTARTS)), None)
    kills = [last] if last is not None and last.rule.id == PROBE_KILL else []
    itself = [record] if record.rule.id.startswith((*EXITS, *PROBES)) else []
    if record.rule.id in STOPPING or PROBE_FAILED in record.values.get("cause", ""):
        return kills or itself
    if not is_starting or last is None or past.now_ns - last.time_ns > RECENT_NS:
        return itself
    causes = _causes_of(past, last, own)
    if causes[0].rule.id == PROBE_KILL:
        return causes
    has_responded = "HTTP" in str(record.values.get("error"))  # So the program has started since its last exit.
    return itself if has_responded else [*causes, *itself]


def _describe(past: History, failure: Failure, statement: Statement) -> list[Statement]:
    """Describes a failure, with its age unless the container is still in its backoff."""
    record = failure.record
    found = describe_probe(failure) if record.rule.id in PROBES else describe_crash(past, failure)
    if found and record.rule.effect is Effect.ACTS and not statement.rule.startswith(CRASH_LOOP):
        text = found[0].text
        when = age(_time_of(past, failure), past.now_ns).capitalize()
        found[0] = replace(found[0], text=f"{when}, {text[0].lower()}{text[1:]}", time_ns=record.time_ns)
    return found


def _time_of(past: History, failure: Failure) -> int:
    """When a failure happened. The kubelet decides to restart a container only after the backoff."""
    record = failure.record
    pod = past.get("Pod", failure.pod.key, record.after) if record.rule.id in RESTARTS else None
    for status in container_statuses(pod.object) if pod else ():
        end = field(status, "state.terminated") or field(status, "lastState.terminated") or {}
        if status["name"] == failure.spec["name"] and not field(status, "state.running") and end.get("finishedAt"):
            ended_ns = parse_timestamp_ns(end["finishedAt"]) - past.began_unix_ns
            return min(record.time_ns, ended_ns)
    return record.time_ns


def _place_of(statement: Statement, earlier: list[Statement]) -> int:
    """The position before all statements that only lead to this one."""
    place = len(earlier)
    while place and _leads_to(earlier[place - 1], statement):
        place -= 1
    return place


def _leads_to(earlier: Statement, statement: Statement) -> bool:
    record = earlier.decision
    if record is None or statement.decision is None:
        return earlier.depth < statement.depth and bool(earlier.depth)
    if record.subject == statement.decision.subject:
        return record.rule.topic == "kubelet.pod" or record.decision.part == statement.decision.decision.part
    is_relay = earlier.is_blocking and not record.rule.topic.startswith(OTHER_CAUSES)
    return is_relay and statement.is_blocking and earlier.depth < statement.depth


def _concise(past: History, record: DecisionRecord, failure: Failure) -> str | None:
    """What a decision adds to the evidence; None if that is its whole text."""
    values = record.values
    if record.rule.id.startswith(CRASH_LOOP):
        text = describe_decision(record, past.now_ns).text.replace(f": it {values.get('cause')}.", ".")
        return text.replace(f" of Pod {failure.pod.name}", "")
    if record.rule.id in RESTARTS:
        return f"The kubelet restarted it {age(record.time_ns, past.now_ns)} (restart {values.get('count')})."
    if record.rule.id in FAILED:
        return f"With restartPolicy {values.get('policy')}, the kubelet does not restart it, so the Pod has failed."
    is_repeated = record.rule.id == failure.record.rule.id and record.rule.id != "kubelet.container.startup-failing"
    return "" if is_repeated or record.rule.id == "kubelet.stop.sigkill" else None


def _keeps_remedy(record: DecisionRecord, failure: Failure) -> bool:
    """Whether the general advice of a rule still fits, now that the cause is known."""
    cause = str(record.values.get("cause", ""))
    if record.rule.id in FAILED:  # A controller creates the new Pod that they advise.
        return controller_of(failure.pod.object) is None
    if record.rule.id == CRASH_LOOP:  # It advises reading the log.
        return cause.startswith("exited") and "log" not in record.values
    return record.rule.id.startswith(CRASH_LOOP) and not re.search("probe failed|node ran out of memory", cause)
