"""The words of an experiment's stops, where the usual ones have formulas, raw errors or advanced terms."""

from contextlib import suppress

from kubesim.history.narration.events import Line
from kubesim.history.narration.traffic_outages import FAILURE
from kubesim.presentation.stops.news import News
from kubesim.presentation.stops.selection import StopSpec
from kubesim.presentation.stops.sentences import SentenceError, code_span, fill_markdown
from kubesim.sim import DecisionRecord

SCALING_RULES = ("hpa.scale", "hpa.scale-limited")
SCALE_UP = "scale-up"
SCALE_DOWN = "scale-down"
USAGE = "The {metric} metric is at {usage}, and its target is {target_value}."

# By rule, or by the direction of autoscaling.
DECISIONS = {
    SCALE_UP: StopSpec(
        "Scale-up",
        "The HorizontalPodAutoscaler scales {target} up from {current} to {replicas:#Pod}.",
        f"{USAGE} If this is not enough, more Pods follow, up to maxReplicas.",
    ),
    SCALE_DOWN: StopSpec(
        "Scale-down",
        "The HorizontalPodAutoscaler scales {target} down from {current} to {replicas:#Pod}.",
        f"{USAGE} It removes only Pods that were not needed during the whole stabilization window.",
    ),
    "deployment.revision.new": StopSpec(
        "The rollout starts",
        "The Deployment controller begins to replace the Pods of {name}.",
        "There may be {total_max:#Pod} at once, and at least {available_min} must stay available.",
    ),
    "kubelet.probe.liveness-failed": StopSpec(
        "Probe failure",
        "The liveness probe of Pod {name} fails.",
        "The kubelet kills the container only after {threshold:#failure} in a row.",
    ),
    "kubelet.probe.kill": StopSpec(
        "Container killed",
        "The {probe} probe of Pod {name} has failed {threshold:#time} in a row, so the kubelet kills the container.",
        "It normally restarts the container in the same Pod.",
    ),
    "node.heartbeat.grace-period-expired": StopSpec(
        "Ready=Unknown",
        "The node controller has received no heartbeat from {name} for the grace period of {grace_seconds:duration}, "
        "so it marks the node Ready=Unknown.",
        "Its Pods are marked as not ready, so Services normally stop sending requests to them.",
    ),
    "taint-eviction.countdown": StopSpec(
        "Toleration",
        "{names:?Pod|Pods} {names} will be evicted after the toleration of {seconds:duration}, unless the taint of "
        "{node} is removed first.",
    ),
    "taint-eviction.not-tolerated": StopSpec(
        "Eviction",
        "The taint eviction controller evicts {names:?Pod|Pods} {names} at once, because {names:?it does|they do} not "
        "tolerate the taint of {node} for any time.",
    ),
    "taint-eviction.taint-removed": StopSpec(
        "Eviction cancelled",
        "The taint of {node} is removed in time, so {names:?Pod|Pods} {names} {names:?is|are} not evicted.",
    ),
    "raft.elected": StopSpec(
        "New leader",
        "{name} becomes the leader, with the votes of a quorum: at least {quorum} of {voters:#member}.",
        "A member starts an election when it has received no heartbeat from a leader for the election timeout.",
    ),
}
OVERLOADED = "refused (queue full)"
UNEVEN_LOAD = (
    "A Service normally picks a Pod at random for each request. So one Pod can be overloaded while the total load is "
    "below the capacity of all Pods."
)
DELAYED_METRIC = "The autoscaler's metric is delayed, so it still shows an earlier load."
# By the reason in the line about the first failure.
OUTAGE_CAUSES = {
    OVERLOADED: "at least one Pod receives more than it can answer",
    "refused": "their connections are refused",
    "reset": "their connections are reset",
    "unreachable": "their destination is unreachable",
    "timed out": "they get no response in time",
}


def direction_of(record: DecisionRecord) -> str:
    """SCALE_UP or SCALE_DOWN for a decision of an autoscaler that follows its metric, or else ""."""
    if record.rule.id not in SCALING_RULES:
        return ""
    return SCALE_UP if record.values.get("replicas", 0) > record.values.get("current", 0) else SCALE_DOWN


def _outage_spec(reason: str, *, has_autoscaler: bool) -> StopSpec:
    cause = OUTAGE_CAUSES.get(reason, f"they get the error {code_span(reason)}")
    note = f"{UNEVEN_LOAD} {DELAYED_METRIC}" if has_autoscaler else UNEVEN_LOAD
    return StopSpec("Requests fail", f"Requests begin to fail, because {cause}.", note if reason == OVERLOADED else "")


def plain_spec(news: News, *, has_autoscaler: bool) -> StopSpec | None:
    """The words for news; None if the usual ones apply."""
    first = news.sources[0]
    if isinstance(first, Line) and first.text.startswith(FAILURE):
        return _outage_spec(first.text.removeprefix(FAILURE), has_autoscaler=has_autoscaler)
    if not isinstance(first, DecisionRecord) or not news.succeeded or _is_of_recreate_strategy(first):
        return None
    if spec := DECISIONS.get(direction_of(first) or first.rule.id):
        alike = [each for each in news.sources if isinstance(each, DecisionRecord) and each.values == first.values]
        names = list(dict.fromkeys(each.subject.partition(" ")[2].rpartition("/")[2] for each in alike))
        values = {"name": names[0], "names": names, **first.values}
        with suppress(SentenceError):  # Another release has written the recording.
            return StopSpec(spec.title, fill_markdown(spec.say, values), fill_markdown(spec.note, values))
    return None


def _is_of_recreate_strategy(record: DecisionRecord) -> bool:
    """Recreate deletes all Pods first, whatever its limits say. Those of a rolling update are never both 0."""
    return record.values.get("max_surge") == record.values.get("max_unavailable") == 0
