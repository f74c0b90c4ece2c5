"""Checks whether a run ends in the state in which a test found a property broken, and writes the last stop.

The property itself is Python, which a scenario does not run.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from textwrap import shorten
from typing import Any

from kubesim.api.stored import Object
from kubesim.client.observer import Observer
from kubesim.lessons.scenario.expectations import TrafficExpectation, Verdict
from kubesim.lessons.scenario.schema import Counterexample
from kubesim.lessons.scenario.state_facts import Facts, differences, facts_of
from kubesim.plurals import pluralize
from kubesim.presentation.stops.sentences import code_span, escape_markdown

LAST_INSTANT_NS = 1000
DESCRIBED_MAX = 2  # Workloads or differences in one stop.
MESSAGE_CHARACTERS_MAX = 240


def follow_last_instant(observer: Observer, end_ns: int, look: Callable[[], None]) -> Callable[[], None]:
    """Calls `look` before and after each change at `end_ns`, where a test may have failed. Returns what stops this."""
    loop = observer.sim.loop
    start_ns = max(end_ns - LAST_INSTANT_NS, loop.now_ns)
    loop.call_at_ns(start_ns, look)

    def on_change(_: object) -> None:
        if loop.now_ns >= start_ns:
            look()

    return observer.listen(on_change, needs_heartbeats=False)


class CounterexampleCheck:
    """Follows the end of one run."""

    def __init__(self, counterexample: Counterexample, observer: Observer, end_ns: int) -> None:
        self._counterexample = counterexample
        self._observer = observer
        self._is_reached = False
        self._facts: Facts = {}
        self.close = follow_last_instant(observer, end_ns, self._look)

    def _look(self) -> None:
        if not self._is_reached:
            self._facts = facts_of(self._observer.latest)
            self._is_reached = not differences(self._counterexample.state, self._facts)

    async def conclude(self, seconds: float) -> tuple[TrafficExpectation, Object]:
        """Returns the verdict and the last stop. The run fails if it has reached the state."""
        await asyncio.sleep(1e-9)  # Finishes the instant.
        self._observer.flush()
        self._look()
        name = self._counterexample.property
        message = self._counterexample.message
        limits = f"at {seconds:g} s"
        if self._is_reached:
            seen = f"the same state. {describe(self._facts, message)}".strip()
            wanted = "another state than the one in which the test failed"
            failure = TrafficExpectation(name, limits, seconds, seen, Verdict.FAILED, wanted)
            return failure, stop_of_failure(name, message, self._facts)
        found = "; ".join(differences(self._counterexample.state, self._facts)[:DESCRIBED_MAX])
        text = f'This run does not reach the state that broke "{name}"'
        stop = {
            "title": "The counterexample is not reached",
            "say": escape_markdown(f"{text}: {found}."),
            "note": "Another state may still break the property. Run the test again to check that.",
        }
        return TrafficExpectation(text, limits, seconds, "", Verdict.MET), stop


def stop_of_failure(name: str, message: str, facts: Facts) -> Object:
    """The stop that names a broken property."""
    say = f"This does not hold: **{escape_markdown(name)}**. {escape_markdown(describe(facts, message))}"
    stop = {"title": "The property is broken", "say": say.strip()}
    if message:
        stop["note"] = f"The test reported: {code_span(shorten(message, MESSAGE_CHARACTERS_MAX, placeholder=' …'))}"
    return stop


def describe(facts: Facts, message: str) -> str:
    """Describes a few workloads: first those that the message names, then those with Pods that are not ready."""

    def rank(name: str) -> tuple[bool, bool]:
        return name.rpartition("/")[2] not in message, facts[name]["ready"] == _pod_count(facts[name])

    workloads = sorted((name for name in facts if "pods" in facts[name]), key=rank)
    return " ".join(_describe_workload(name, facts[name]) for name in workloads[:DESCRIBED_MAX])


def _pod_count(facts: Mapping[str, Any]) -> int:
    """The active Pods of a workload, and those that are missing."""
    return int(max(facts["pods"], facts.get("desired", 0)))


def _describe_workload(name: str, facts: Mapping[str, Any]) -> str:
    subject = name.replace("/", " ", 1)
    if name.startswith("Pod/") and (name.endswith("-") or facts["pods"] > 1):  # Grouped by their generateName.
        return f"Pods named {name.removeprefix('Pod/')}*: {facts['ready']} of {facts['pods']} ready."
    if not facts["pods"]:
        return f"{subject} is terminating." if name.startswith("Pod/") else f"{subject} has no active Pods."
    if name.startswith("Pod/"):
        return f"{subject} is {'ready' if facts['ready'] else 'not ready'}."
    text = f"{subject} has {facts['ready']} of {pluralize(_pod_count(facts), 'Pod')} ready"
    if facts.get("updated", facts["pods"]) < facts["pods"]:
        text += f" and {facts['updated']} up to date"
    if facts["terminating"]:
        text += f" and {facts['terminating']} terminating"
    if len(facts["podsPerNode"]) > 1:
        *others, last = map(str, facts["podsPerNode"])
        text += f", and the nodes have {', '.join(others)} and {last} of its Pods"
    return f"{text}."
