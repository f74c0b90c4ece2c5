"""Checks whether a run ends in the state in which a test found a property broken, and writes the last stop.

The property itself is Python, which a scenario does not run. So a run shows that it is broken only if it repeats the
test's run: with the same fingerprint, and up to the same state.
"""

import asyncio
import shlex
from collections.abc import Callable, Sequence
from textwrap import shorten
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.client.observer import Change, Observer
from kubesim.history.where import World
from kubesim.presentation.stops.counterexample.reads import Reads
from kubesim.presentation.stops.sentences import code_span, escape_markdown
from kubesim.scenario.judging.expectations import TrafficExpectation, Verdict
from kubesim.scenario.judging.state_facts import Facts, differences, facts_of
from kubesim.scenario.judging.state_text import describe_state
from kubesim.scenario.judging.traffic_report import BaseLoad
from kubesim.scenario.loading.fingerprint import fingerprint_of
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.spec.counterexample import TRAFFIC, Counterexample
from kubesim.sim.doubts import Doubt

LAST_INSTANT_NS = 1000
DIFFERENCES_MAX = 2  # In one stop.
MESSAGE_CHARACTERS_MAX = 240
IS_CHANGED = "Its steps, manifests, cluster or seed differ from the test's"
MAY_BE_CHANGED = "The file has no fingerprint, so it may have been edited"
NO_LOSS = "no failed request"
BEFORE_ANY_RESPONSE = "only before any was answered"
NO_CONTRADICTION = "neither confirms nor contradicts the counterexample"
TO_DECIDE = "To decide it, make any changes in the test too, and run the test"


class Conclusion(NamedTuple):
    """What a run says about its counterexample."""

    outcome: TrafficExpectation | Doubt  # A failed expectation, or the doubt of a run that has missed the state.
    end: Object  # For the last row of the recording.
    advice: str  # How to decide the property; "" if the run has decided it.


def follow_last_instant(observer: Observer, end_ns: int, look: Callable[[int], None]) -> Callable[[], None]:
    """Calls `look` before and after each change at `end_ns`, where a test may have failed. Returns what stops this.

    `look` gets the revision of the latest change.
    """
    loop = observer.sim.loop
    start_ns = max(end_ns - LAST_INSTANT_NS, loop.now_ns)
    revision = 0
    loop.call_at_ns(start_ns, lambda: look(revision))

    def on_change(change: Change) -> None:
        nonlocal revision
        revision = change.revision
        if loop.now_ns >= start_ns:
            look(revision)

    return observer.listen(on_change, needs_heartbeats=False)


class CounterexampleCheck:
    """Follows the end of one run. `seed` is None unless the run has a new simulated cluster."""

    def __init__(
        self, loaded: Loaded, seed: int | None, observer: Observer, origin_ns: int, loads: Sequence[BaseLoad]
    ) -> None:
        spec = loaded.scenario.spec
        assert spec.counterexample is not None
        self._counterexample = spec.counterexample
        self._loads = [each for name in spec.counterexample.state for each in loads if subject_of(each) == name]
        self._reads = reads_of(spec.counterexample)
        self._is_unchanged = seed is not None and spec.counterexample.fingerprint == fingerprint_of(loaded, seed)
        self._observer = observer
        self._is_reached = False
        self._facts: Facts = {}
        self._description = ""
        self._revision = 0  # Of the write that led to the state.
        self.close = follow_last_instant(observer, origin_ns + round(spec.until * 1e9), self._look)

    def _look(self, revision: int = 0) -> None:
        """Several states of the last instant can have the same facts. The latest one that the test saw counts."""
        if self._is_reached and not (self._is_unchanged and 0 < revision <= self._counterexample.revision):
            return
        self._facts = self._current_facts()
        if not differences(self._counterexample.state, self._facts):
            self._is_reached = True
            self._revision = revision
            self._description = describe_end(self._observer.latest, self._reads, self._loads)

    def _current_facts(self) -> Facts:
        return facts_of(self._observer.latest) | traffic_facts(self._loads)

    async def await_last_requests(self) -> None:
        """A test can fail in the instant in which a request does."""
        await asyncio.sleep(LAST_INSTANT_NS / 1e9)

    async def conclude(self, seconds: float, *, is_real: bool) -> Conclusion:
        """The run fails if it has reached the state, and has no verdict otherwise."""
        if is_real and self._counterexample.losing_traffic():
            return self._conclude_by_requests(seconds)
        await asyncio.sleep(1e-9)  # Finishes the instant.
        self._observer.flush()
        self._look()
        self._reads = replace(reads_of(self._counterexample, self._loads), is_reached=self._is_reached)
        if self._is_reached and differences(self._counterexample.state, self._current_facts()):
            self._reads = replace(self._reads, revision=self._revision)
        name = self._counterexample.property
        limits = f"at {seconds:g} s"
        if not self._is_reached:
            text = f'run does not reach the state that broke "{name}"'
            found = "; ".join(differences(self._counterexample.state, self._facts)[:DIFFERENCES_MAX])
            missed = Doubt(f"this {text}", "only the test can check the property")
            why = "Another state may still break the property."
            return self._undecided(missed, "The counterexample is not reached", f"This {text}: {found}.", why)
        text = name if self._is_unchanged else f'This run reaches the state in which the test of "{name}" failed'
        seen = f"the same state. {self._description}".strip()
        wanted = "another state than the one in which the test failed"
        verdict = TrafficExpectation(text, limits, seconds, seen, Verdict.FAILED, wanted)
        if self._is_unchanged:
            return Conclusion(verdict, end_of_failure(self._counterexample, self._reads, self._description), "")
        return self._undecided(verdict, "The same state is reached", f"{text}. {self._description}", self._doubt())

    def _conclude_by_requests(self, seconds: float) -> Conclusion:
        """How many requests a real cluster loses is a matter of chance, so any number confirms the counterexample."""
        names = self._counterexample.losing_traffic()
        loads = [each for each in self._loads if each.traffic.name in names and not each.skipped]
        if not loads:
            unsent = Doubt("this run has not sent the requests that the test lost", "see its warnings")
            return Conclusion(unsent, {}, "")
        seen = "; ".join(each.describe_failures() for each in loads)
        if any(each.recorded().has_loss for each in loads):
            text = f'This run loses requests, as the test of "{self._counterexample.property}" did'
            verdict = TrafficExpectation(text, f"until {seconds:g} s", seconds, seen, Verdict.FAILED, NO_LOSS)
            return Conclusion(verdict, {}, "")
        if any(each.report.failed for each in loads):
            seen += f", but {BEFORE_ANY_RESPONSE}"
        missed = Doubt(f"{seen}, which {NO_CONTRADICTION}", "a loss can depend on a race; run it again")
        return Conclusion(missed, {}, "")

    def _doubt(self) -> str:
        """Why reaching the state does not show that the property is broken."""
        change = IS_CHANGED if self._counterexample.fingerprint else MAY_BE_CHANGED
        if self._counterexample.state.keys() == {"Nodes"}:
            return f"{change}, and the stored state has only the nodes, so it cannot identify the failure."
        return f"{change}, and the same state alone does not decide the property."

    def _undecided(self, outcome: TrafficExpectation | Doubt, title: str, say: str, why: str) -> Conclusion:
        text = f"{why} {TO_DECIDE}"
        note = advice = f"{text}."
        if command := pytest_command(self._counterexample):
            note = f"{text}: {code_span(command)}"
            advice = f"{text}:\n  {command}"
        stop = {"title": title, "say": escape_markdown(say.strip()), "note": note}
        return Conclusion(outcome, {"stop": stop, "reads": self._reads.as_object()}, advice)


def end_of_failure(counterexample: Counterexample, reads: Reads, description: str) -> Object:
    """The last stop, which names a broken property, and what its test read."""
    say = f"This does not hold: **{escape_markdown(counterexample.property)}**. {escape_markdown(description)}"
    stop = {"title": "The property is broken", "say": say.strip()}
    if message := shorten(counterexample.message, MESSAGE_CHARACTERS_MAX, placeholder=" …"):
        stop["note"] = f"The test reported: {code_span(message)}"
    return {"stop": stop, "reads": reads.as_object()}


def subject_of(load: BaseLoad) -> str:
    """The name of a load among the facts."""
    return TRAFFIC + load.traffic.name


def traffic_facts(loads: Sequence[BaseLoad]) -> Facts:
    """The facts about the loads whose failures a test has read."""
    return {subject_of(each): {"failed": each.report.failed} for each in loads if not each.skipped}


def describe_end(world: World, reads: Reads, loads: Sequence[BaseLoad]) -> str:
    """Describes the requests and the objects that the test read."""
    counts = [f"{each.describe_failures()}." for each in loads]
    return " ".join([*counts, describe_state(world, reads)]).strip()


def reads_of(counterexample: Counterexample, loads: Sequence[BaseLoad] = ()) -> Reads:
    """What the test read before it failed, with the first failure of the first of the `loads` that has one."""
    claim = f"{counterexample.property}\n{counterexample.message}"
    objects = tuple(counterexample.read_objects)
    first = next(filter(None, (each.first_failure for each in loads)), None)
    return Reads(
        objects,
        tuple(counterexample.read_fields),
        claim,
        delays=tuple(counterexample.delays),
        failed_request=first,
        cause=counterexample.cause,
        fix=counterexample.fix,
    )


def pytest_command(counterexample: Counterexample, *options: str) -> str:
    """The command that runs the test; "" if the test is unknown. The file's text can only name a test."""
    test = "".join(each if each.isprintable() else "?" for each in counterexample.test)
    if test.startswith(("-", "@")):
        test = f"./{test}"
    return shlex.join(["pytest", test, *options]) if test else ""
