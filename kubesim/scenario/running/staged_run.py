"""Runs a scenario on a simulated or a real cluster: executes its steps on time and evaluates its expectations.

Times count from the end of the cluster's boot. The runner uses kubectl like a user and injects faults; it never
accesses a component's internals.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from contextlib import ExitStack, suppress
from functools import cache
from itertools import takewhile
from typing import TYPE_CHECKING

import msgspec

from kubesim import KUBERNETES_VERSION
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.masking import masked_command, masked_error
from kubesim.api.resources import LEASES, Resource
from kubesim.api.stored import Object
from kubesim.api.traffic import SERVICE_TRAFFIC
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.cluster import NotReachedError
from kubesim.history.imported import IMPORTED, Source
from kubesim.history.narration.events import REFUSED, Line, What
from kubesim.history.narration.narrator import Narrator
from kubesim.history.recording import ATTEMPT, Change, Lines, RecordingWriter
from kubesim.history.recording.moments import FAULT, follow
from kubesim.kubectl import Kubectl, KubectlError, ManifestError
from kubesim.kubectl.errors import NoChangeError
from kubesim.presentation.picture.heartbeats import HEARTBEAT, HEARTBEAT_NODES_MAX, is_heartbeat
from kubesim.presentation.picture.layout import announce_figure, announce_layout
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.judging.check import parse_check
from kubesim.scenario.judging.expectations import TrackedExpectation, TrafficExpectation, Verdict, track_expectations
from kubesim.scenario.judging.step_order import REAL_LAG_SECONDS, beginning_with_a_step, catch_up
from kubesim.scenario.judging.traffic_report import BaseLoad, traffic_expectations
from kubesim.scenario.loading.doubts import doubts_of_run, makes_claim
from kubesim.scenario.loading.load import RejectedError
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.running.by_name import with_names
from kubesim.scenario.running.commands import (
    interruption_of,
    is_rejection,
    refusal_advice,
    timeout_of,
    with_reason,
    without_folder,
)
from kubesim.scenario.running.earlier_steps import earlier_rules_of
from kubesim.scenario.running.result import RunResult, StepTimeoutError
from kubesim.scenario.running.stage import Stage, Viewer
from kubesim.scenario.running.stored_names import with_current_hashes
from kubesim.scenario.running.verdicts import Verdicts
from kubesim.scenario.spec.origin import IMPORT
from kubesim.scenario.spec.packets import PacketStep
from kubesim.scenario.spec.questions import Question
from kubesim.scenario.spec.registries import RegistryAction
from kubesim.scenario.spec.schema import Check, Fault, Step
from kubesim.scenario.spec.stops import kinds_named_by
from kubesim.sim import Record, Tasks, because
from kubesim.sim.doubts import Doubt

if TYPE_CHECKING:
    from kubesim.scenario.experiment.meter import Meter
    from kubesim.scenario.running.counterexample import Conclusion

LAST_EVENTS = 5
OVERRUN_SECONDS_MAX = 2 * 3600  # How long a command may outlast the run. Some Pods take an hour to terminate.
HEARTBEAT_RUN_SECONDS_MAX = 3600  # The recording of a longer run has only the gaps between heartbeats.
NO_SEED = -1  # The seed of a run on a real cluster, whose randomness kubesim does not control.


class StagedRun:
    """One run of a scenario on a cluster that is already running. `inject` injects a fault."""

    server = KUBERNETES_VERSION
    has_new_cluster = False  # Only then does its seed determine the run.
    records_requests = False  # Whether its recording has the time of each failed request, for a comparison.

    def __init__(
        self,
        loaded: Loaded,
        tell: Callable[[Line], None],
        stage: Stage,
        inject: Callable[[Fault], Awaitable[None]],
        *,
        seed: int | None = None,
        trace_to: Lines | None = None,
        everything: bool = False,
    ) -> None:
        self.loaded = loaded
        self.scenario = loaded.scenario
        self._is_imported = self.scenario.spec.command == IMPORT
        self._is_real = seed is None
        self.seed = NO_SEED if seed is None else seed
        self.stage = stage
        self._inject = inject
        self._run_until = stage.run_until
        self._kubectl = Kubectl(stage.client, loaded.folder, consent=loaded.consent, expand=loaded.expand)
        self._kubectl.earlier_rules = earlier_rules_of(self.scenario.spec)
        self._kubectl.masks_secrets = True
        self.judged = track_expectations(self.scenario.spec.expect, self.scenario.spec.until, stage.sim.clock)
        self._beginning_with_a_step = beginning_with_a_step(self.scenario.spec)
        self._checked_kinds = {each.kind for one in self.judged for each in one.check.resources}
        self.narrator = Narrator(self._told, "everything" if everything else "story")
        self.narrator.go_live(stage.sim)
        if self._is_real:  # A simulated cluster records its flags itself.
            stage.sim.trace.note_flags(loaded.scenario.spec.cluster.extra_config)
        self._tell = tell
        self._trace_to = trace_to
        self._writer: RecordingWriter | None = None
        # Then no idle time is skipped, so that the revisions are the same with and without a recording.
        self._shows_heartbeats = self.scenario.spec.until <= HEARTBEAT_RUN_SECONDS_MAX
        self._shows_heartbeats &= self.scenario.spec.counterexample is None  # Its test has skipped idle time.
        self._records_heartbeats = False
        self._recording = ExitStack()  # Ends the subscriptions of the recording.
        self._lines: list[Line] = []
        self._lines_at_failure: list[Line] | None = None
        self._layout: dict[str, object] = {}
        self.origin_ns = 0  # The virtual time of the run's second 0.
        self.has_started = asyncio.Event()
        self._judging = False
        self._has_steps_left = True
        self._counted: list[TrafficExpectation] = []
        self._advice = ""
        self._doubts: list[Doubt] = []
        self._verdicts = Verdicts(self.narrator, self._keep_last_lines, loaded)
        self.recording_meta: Object = {}  # More entries for the first line of the recording.
        self.viewer: Viewer | None = None
        self._meter: Meter | None = None
        self._events: frozenset[str] = frozenset()  # The trace records that are recorded.
        self.wait_for_answer: Callable[[Question], Awaitable[None]] | None = None
        # Called with the number of a step that is due, and before the end. Its duration delays all later steps.
        self.before_step: Callable[[int], Awaitable[None]] | None = None
        self.on_step: Callable[[], Awaitable[None]] | None = None  # Called when a step is recorded, before it acts.
        self._delay_seconds = 0.0
        self.step_lock = asyncio.Lock()  # Held during a step, so that the run can be cancelled between two steps.

    async def play(self) -> RunResult:
        """Runs all steps and returns the verdicts."""
        cluster = self.stage
        looking_on = await self._start_observing()
        loads = self._loads()
        end: Object = {}
        counterexample = None
        if self.scenario.spec.counterexample is not None:
            from kubesim.scenario.running.counterexample import CounterexampleCheck  # Most scenarios have none.

            seed = self.seed if self.has_new_cluster else None
            counterexample = CounterexampleCheck(self.loaded, seed, cluster.observer, self.origin_ns, loads)
            looking_on.append(counterexample.close)
        try:
            async with Tasks("traffic") as tasks:
                for load in loads:
                    tasks.spawn(load.run(), load.traffic.name)
                in_vain = await self._take_steps(tasks)
                if loads and counterexample is not None:
                    await counterexample.await_last_requests()
            self._has_steps_left = False
            cluster.observer.flush()
            self._judge(is_end=True)
            for entry in self.judged:
                self._verdicts.report_at_end(entry, self.now)
            for load in loads:
                await load.finish()
                self._count(load)
            if counterexample is not None:
                end = self._conclude(await counterexample.conclude(self.now, is_real=self._is_real))
            if not in_vain:
                self._weigh_doubts()
            if in_vain or (counterexample is None and self._result().has_failed):
                self._verdicts.report_origin()
        except ScenarioError:
            self._verdicts.report_origin()
            raise
        finally:
            for look_away in looking_on:
                look_away()
            self.narrator.end()
            self._recording.close()
        if self._writer is not None:
            self._write_appendix(self._writer)
            self._writer.line(self._since(cluster.sim.clock.now_ns()), {"end": True, **end})
        if in_vain:
            raise StepTimeoutError(in_vain, self._result())
        return self._result()

    async def _start_observing(self) -> list[Callable[[], None]]:
        """Sets the run's second 0, and starts to record, narrate and judge. Returns the functions that stop this."""
        cluster = self.stage
        waited_for = [parse_check(step.when) for step in self.scenario.spec.steps if step.when is not None]
        checks = (*(one.check for one in self.judged), *waited_for)
        await cluster.observer.follow_all(resource for check in checks for resource in check.resources)
        await cluster.observer.follow_all(filter(None, self._more_kinds().values()))
        self.origin_ns = cluster.sim.clock.now_ns()
        self.has_started.set()
        if self._is_imported:
            cluster.sim.trace.imported_from = str(self.loaded.folder.absolute())
        self._start_recording()
        self.narrator.start(self.origin_ns)
        checks_leases = any(LEASES in check.resources for check in checks)
        return [
            follow(cluster.observer, self.narrator.ingest),
            cluster.observer.listen(self._changed, needs_heartbeats=self._shows_heartbeats or checks_leases),
            *(timer.cancel for timer in self._schedule_judging()),
        ]

    def _conclude(self, conclusion: Conclusion) -> Object:
        """Reports what the run says about its counterexample. Returns the last row of the recording."""
        self._advice = conclusion.advice
        if isinstance(conclusion.outcome, Doubt):
            self._verdicts.report_origin()
            self.stage.sim.trace.doubts.add(conclusion.outcome)
        else:
            self._counted.append(conclusion.outcome)
            self._verdicts.report_traffic(msgspec.structs.replace(conclusion.outcome, written=""))
        return conclusion.end

    def _weigh_doubts(self) -> None:
        """Adds the scenario's doubts to those of its cluster, and reports them if the run would pass."""
        doubts = self.stage.sim.trace.doubts
        doubts.extend(doubts_of_run(self.loaded, self.judged, has_counted=bool(self._counted)))
        if doubts and makes_claim(self.loaded):
            self._doubts = list(doubts)
            if all(entry.verdict is Verdict.MET for entry in self._all_judged()):
                self._verdicts.report_doubts(self._doubts)

    def _all_judged(self) -> list[TrackedExpectation | TrafficExpectation]:
        return [*self.judged, *self._counted]

    def _result(self) -> RunResult:
        lines = self._lines_at_failure if self._lines_at_failure is not None else self._lines
        readings = self._meter.finish() if self._meter is not None else None
        name = self.scenario.metadata.name
        last = lines[-LAST_EVENTS:]
        return RunResult(
            name, self.seed, self.now, self._all_judged(), last, self._is_real, readings, self._advice, self._doubts
        )

    @property
    def now(self) -> float:
        """Seconds since the start of the run."""
        return self._since(self.stage.sim.clock.now_ns()) / 1e9

    # -- steps ----------------------------------------------------------------------------------------

    async def _take_steps(self, tasks: Tasks) -> str:
        """Runs each step at its time, then waits for the end. Returns an error if a step never ended, else ""."""
        started = 0.0
        for number, step in enumerate(self.scenario.spec.steps):
            if step.meanwhile and number:
                continue
            until = self.scenario.spec.until + self._delay_seconds
            if step.when is None:
                due = step.at + self._delay_seconds if step.at is not None else started + (step.after or 0)
                await self._wait_until(due, number)
            elif step.timeout is not None and self.now + step.timeout <= until:
                if missing := await self._wait_for(step.when, step.timeout):
                    self.narrator.say("", f"continuing after waiting {step.timeout:g} s for {missing}", "warning")
            elif missing := await self._wait_for(step.when, until - self.now):
                in_vain = f"a step waited until the end of the run for {missing}"
                if self.loaded.variation.may_differ:
                    self._verdicts.report_difference(in_vain)
                    return ""
                if self.loaded.experiment is not None:  # Its measurements show what these settings have caused.
                    self.narrator.say("", in_vain, "warning")
                    return ""
                self.narrator.say("", f"✘ {in_vain}", "failed")
                return f"{self.loaded.locate('spec', 'steps', number, 'when')}: steps.{number}.when: {in_vain}"
            started = self.now
            if later := list(takewhile(lambda each: each.meanwhile, self.scenario.spec.steps[number + 1 :])):
                tasks.spawn(self._take_meanwhile(number + 1, later, tasks), "meanwhile")
            async with self.step_lock:
                if unfinished := await self._take(number, step, tasks):
                    return unfinished
        if self.now < self.scenario.spec.until or not self.judged:
            self._has_steps_left = False
        else:
            await self._finish_instant()
        await self._wait_until(self.scenario.spec.until + self._delay_seconds, len(self.scenario.spec.steps))
        return ""

    async def _take_meanwhile(self, first: int, steps: list[Step], tasks: Tasks) -> None:
        for number, step in enumerate(steps, first):
            await asyncio.sleep(max(0.0, (step.at or 0) + self._delay_seconds - self.now))
            await self._take(number, step, tasks)

    async def _wait_until(self, due: float, number: int) -> None:
        await asyncio.sleep(max(0.0, due - self.now))
        if self.before_step is not None:
            began = self.now
            await self.before_step(number)
            self._delay_seconds += self.now - began

    async def _finish_instant(self) -> None:
        """Waits until the observer has published what the previous step has written."""
        await self.stage.sim.loop.end_of_instant()
        self.stage.observer.flush()

    async def _wait_for(self, when: Check, seconds: float) -> str:
        """Waits until the check passes. On a timeout, returns the expected and the actual state."""
        check = parse_check(when, self.stage.sim.clock)
        observer = self.stage.observer
        if check.holds(observer.latest):
            await (catch_up(check, self.stage.client, observer) if self._is_real else self._finish_instant())
        whole = math.floor(seconds) if check.is_timed else 0  # Poll, because an age is reached without any change.
        for limit in (*[1.0] * whole, seconds - whole):
            with suppress(NotReachedError):
                await self._run_until(
                    lambda: check.holds(observer.latest), timeout_seconds=limit, what=check.text, needs_heartbeats=False
                )
                return ""
        return f"{check.text} ({check.seen(observer.latest)})"

    async def _ask(self, question: Question) -> None:
        if question.after:
            await asyncio.sleep(question.after)
        self.narrator.flush()
        self._told(Line(self.now, "", question.question, style="ask", ask=question.as_data(), type=What.QUESTION))
        if self.wait_for_answer is not None:
            await self.wait_for_answer(question)

    async def _take(self, number: int, step: Step, tasks: Tasks) -> str:
        """Runs one step. Returns an error if one of its commands never finished, else ""."""
        if self._writer is not None:
            shown = step.model_dump(
                exclude_defaults=True, by_alias=True, exclude={"ask", "open", "hide", "stops", "figure", "by_name"}
            )
            more: Object = {"after": self.stage.sim.trace.decisions.revision}
            if step.stops is not None and not self._is_real:  # A real cluster records no decisions to select.
                more["stops"] = [stop.model_dump(exclude_defaults=True) for stop in step.stops]
            self._writer.step(self._since(self.stage.sim.clock.now_ns()), shown, number, **more)
        if self.on_step is not None:
            await self.on_step()
        if (layout := self.scenario.spec.layout_at(number)) != self._layout:
            self._layout = layout
            announce_layout(self.stage.sim.trace, layout)
        if figure := step.figure or (step.stops[0].figure if step.stops else ""):
            announce_figure(self.stage.sim.trace, figure)
        if step.say:
            self.narrator.say("", step.say, "say")
        for question in step.questions:
            if question.after:
                tasks.spawn(self._ask(question), "question")
            else:
                await self._ask(question)
        for line in step.kubectl:
            typed = await with_names(self._kubectl, line) if step.by_name else line
            typed = with_current_hashes(typed, self.scenario.spec, self.stage.observer.latest.get("Pod", {}).values())
            command = f"kubectl {masked_command(typed)}"
            self.narrator.say("you", command if self._kubectl.masks_secrets else f"kubectl {typed}", "step")
            with because(command), lenient_syntax(self.loaded.consent.warn):
                if unfinished := await self._command_within_run(number, step, line, typed):
                    return unfinished
        for action in step.registry:
            self.narrator.say("registry", self._act_on_registry(action), "fault")
        if step.fault is not None:
            await self._inject(step.fault)
        if step.etcd is not None:
            await self._act_on_etcd(step.etcd)
        if step.packet is not None:
            self.narrator.say("packet", await self._send(number, step.packet), "output")
        return ""

    def _act_on_registry(self, action: RegistryAction) -> str:
        """Skips the action: only a simulated cluster has simulated registries."""
        return f"skipped on a real cluster ({', '.join(action.model_dump(exclude_defaults=True))})"

    async def _act_on_etcd(self, action: str) -> None:
        """Skips the action: the etcd of a real cluster is never touched."""
        self.narrator.say("etcd", f"skipped on a real cluster ({action})", "fault")

    async def _send(self, _: int, packet: PacketStep) -> str:
        """Skips the step: the proxy rules and routes of a real cluster cannot be read."""
        return f"{packet.from_} → {packet.to}: skipped on a real cluster"

    async def _command_within_run(self, number: int, step: Step, line: str, typed: str) -> str:
        """Interrupts a command such as `drain` that waits forever. Returns an error if that fails the run, else ""."""
        limit = interruption_of(self.loaded, number, self.now)
        may_be_interrupted = limit is not None or step.may_fail
        if limit is None:
            remaining = self.scenario.spec.until + self._delay_seconds - self.now
            limit = max(remaining, timeout_of(line)) + OVERRUN_SECONDS_MAX
        try:
            async with asyncio.timeout(limit) as timeout:
                await self._command(number, step, line, typed)
        except TimeoutError:
            if not timeout.expired():
                raise
            spec = self.scenario.spec
            is_last = spec.counterexample and round(self.now, 3) >= round(spec.until, 3)
            outcome = f"has not finished after {limit:.0f} s, and is interrupted"
            outcome = "is still running when the test ends" if is_last else outcome
            self.narrator.say("", f"the command {outcome}", "warning")
            if not may_be_interrupted:
                where = self.loaded.locate("spec", "steps", number, "kubectl", step.kubectl.index(line))
                advice = "If it is meant to be blocked, add `interruptAfter: 30s` to the step."
                return f'{where}: steps.{number}.kubectl: "kubectl {masked_command(line)}" did not finish. {advice}'
        return ""

    async def _command(self, number: int, step: Step, line: str, typed: str) -> None:
        where = self.loaded.locate("spec", "steps", number, "kubectl", step.kubectl.index(line))
        shown = masked_command(line)
        printed: list[str] = []

        def show(text: str) -> None:
            printed.append(text)
            self.narrator.say("", text, "output")

        try:
            await self._kubectl.run(typed, show)
        except (ApiError, KubectlError, ManifestError, TransportError) as error:
            self.stage.observer.flush()
            problem = masked_error(str(error), line)
            is_expected = step.refused and any(step.refused in text for text in (with_reason(error), *printed))
            may_fail = is_expected or step.may_fail or self.loaded.variation.may_differ
            how = f'was refused, but not with "{step.refused}"' if step.refused else "was refused"
            if isinstance(error, NoChangeError) and not (may_fail or step.refused):
                may_fail = True  # A stored scenario may have such a step, and must still run to its end.
                reason = f'steps.{number}.kubectl: "kubectl {shown}" {how}: {problem}'
                self.stage.sim.trace.doubts.add(Doubt(reason, "delete the command, or add `mayFail: true` to its step"))
            if may_fail or (step.refused and self.loaded.variation.is_changed_lesson):
                self.narrator.say("", REFUSED + without_folder(problem, self.loaded.folder), "output")
                if not may_fail:
                    self._report_missing_refusal(shown, how)
                return
            message = f'{where}: steps.{number}.kubectl: "kubectl {shown}" {how}: {problem}'
            if self.loaded.experiment is None and not step.refused:
                message += refusal_advice(error)
            if is_rejection(line, error):
                raise RejectedError(message, without_folder(problem, self.loaded.folder)) from error
            if self.loaded.experiment is not None:
                message += "\nIf this may happen with some settings, add `mayFail: true` to the step."
            raise ScenarioError(message) from error
        if step.refused and self.loaded.variation.is_changed_lesson:
            self._report_missing_refusal(shown, "was accepted")
        elif step.refused:
            raise ScenarioError(f'{where}: steps.{number}.refused: "kubectl {shown}" was accepted, not refused')

    def _report_missing_refusal(self, line: str, how: str) -> None:
        """In a changed lesson, this is a difference. It decides the exit code if the expectations do."""
        self._verdicts.report_difference(f'"kubectl {line}" {how}')
        if not self.loaded.variation.may_differ:
            text = f'"kubectl {line}" is refused'
            self._counted.append(TrafficExpectation(text, "at its step", self.now, f"it {how}", Verdict.FAILED))

    # -- traffic ----------------------------------------------------------------------------------------

    def _loads(self) -> Sequence[BaseLoad]:
        """The loads of the scenario. The run calls this once, at its second 0."""
        return []

    def _count(self, load: BaseLoad) -> None:
        """Reports the results of a load's requests at the end of the run."""
        if not load.skipped:
            self.narrator.say(load.actor, load.report.words(), "output")
        if self._writer is not None:
            load.record(self._writer, self._since(self.stage.sim.clock.now_ns()), each_failure=self.records_requests)
        for entry in traffic_expectations(load, self.now):
            self._counted.append(entry)
            self._verdicts.report_traffic(entry)

    # -- observing ------------------------------------------------------------------------------------

    def _changed(self, change: Change) -> None:
        if self._writer is not None:
            self._writer.change(msgspec.structs.replace(change, time_ns=self._since(change.time_ns)))
            if self._records_heartbeats and is_heartbeat(change):
                record = Record(change.time_ns, HEARTBEAT, {"node": change.new.name}, change.revision)
                self._writer.record(self._since(change.time_ns), record)
        if self.judged and not self._judging and change.kind in self._checked_kinds:
            self._judging = True
            loop = self.stage.sim.loop
            loop.call_at_ns(loop.now_ns, self._judge)

    def _judge(self, *, is_end: bool = False) -> None:
        """Evaluates the expectations, at most once per instant and after all its changes have been published."""
        self._judging = False
        for entry in self.judged:
            if is_end:
                entry.paused_until = 0
            elif entry.index in self._beginning_with_a_step and self.now >= entry.from_seconds:
                self._let_step_act(entry)
            self._decide(entry)

    def _let_step_act(self, entry: TrackedExpectation) -> None:
        """Pauses an expectation that the state before its step would decide, until the step's writes have arrived."""
        self._beginning_with_a_step.remove(entry.index)
        if entry.is_decided_by(self.stage.observer.latest):
            lag_ns = REAL_LAG_SECONDS * 10**9 if self._is_real else 1
            loop = self.stage.sim.loop
            entry.paused_until = self._since(loop.now_ns + lag_ns) / 1e9
            self._recording.callback(loop.call_at_ns(loop.now_ns + lag_ns, self._judge).cancel)

    def _schedule_judging(self) -> list[asyncio.TimerHandle]:
        """Schedules evaluations at the start and end of each expectation's window, since no change may occur then."""
        times = {time for entry in self.judged for time in (entry.from_seconds, entry.by_seconds)}
        if any(entry.check.is_timed for entry in self.judged):
            times.update(range(int(self.scenario.spec.until)))  # Timestamps have whole seconds.
        loop = self.stage.sim.loop
        return [loop.call_at_ns(self.origin_ns + round(seconds * 1e9), self._judge) for seconds in sorted(times)]

    def _decide(self, entry: TrackedExpectation) -> None:
        spec = self.scenario.spec
        if self._has_steps_left and self.now >= spec.until and spec.expect[entry.index].by is None:
            entry.by_seconds = math.inf  # The run outlasts `until`, and its end is not known yet.
        elif entry.by_seconds == math.inf:
            entry.by_seconds = self.now
        before = entry.verdict
        entry.judge(self.now, self.stage.observer.latest)
        if entry.verdict is not before and not entry.is_of_the_end:
            self._verdicts.report(entry)

    def _keep_last_lines(self) -> None:
        if self._lines_at_failure is None:
            self.narrator.flush()
            self._lines_at_failure = list(self._lines)

    def _told(self, line: Line) -> None:
        is_kubectl_output = line.type == What.OUTPUT and not line.actor
        if line.ask is None and not is_kubectl_output:
            self._lines = [*self._lines[-50:], line]
        if self._writer is not None:
            sim = self.stage.sim
            self._writer.narrated(self._since(sim.clock.now_ns()), line.as_row(), sim.trace.decisions.revision)
        self._tell(line)

    def _start_recording(self) -> None:
        viewers = [self.viewer] if self.viewer is not None else []
        if self._meter is not None:
            viewers.append(self._meter.moments)

        def show(row: Object) -> None:
            for viewer in viewers:
                viewer.add(row)

        if self._trace_to is not None:
            self._events = recorded_events()
        elif viewers:
            self._events = frozenset(event for viewer in viewers for event in viewer.events)
        else:
            return
        spec = self.scenario.spec
        about = {"name": self.scenario.metadata.name, "about": spec.title, "until": spec.until}
        meta = {"scenario": about, "server": self.server, "seed": self.seed, "start": self.stage.sim.clock.timestamp()}
        if self.seed == NO_SEED and not self._is_real:
            meta["simulated"] = True
        if self._is_imported:
            meta[IMPORTED] = Source.COPY
        if spec.origin is not None:
            meta["origin"] = spec.origin.model_dump()
        self._writer = RecordingWriter(
            self._trace_to, self.stage.sim.trace, meta | self.recording_meta, show if viewers else None
        )
        self._writer.more_kinds = self._more_kinds()
        self._writer.has_appendix = self._trace_to is not None
        nodes = len(self.stage.observer.latest.get("Node", ()))
        self._records_heartbeats = HEARTBEAT in self._events and nodes <= HEARTBEAT_NODES_MAX and self._shows_heartbeats
        for known in self.stage.observer.initial():
            # A replay's clock has already run while the cluster was prepared, possibly for longer than the run lasts.
            self._writer.change(msgspec.structs.replace(known, time_ns=0) if self._is_real else known)
        sim = self.stage.sim
        self._recording.callback(self._writer.follow_decisions(sim.clock.now_ns(), self.origin_ns))
        if not self._is_real:
            self._recording.callback(self._writer.follow_outages(sim.outages, self.origin_ns))
        if self._events:
            self._recording.callback(sim.trace.subscribe(self._noted))
            self._recording.callback(sim.trace.enable_details(self._events))

    def _write_appendix(self, writer: RecordingWriter) -> None:
        """Writes nothing: the etcd and the trace of a real cluster cannot be read."""

    def _more_kinds(self) -> dict[str, Resource | None]:
        """The kinds to record besides the usual ones: for the stops, or on a real cluster for a comparison."""
        spec = self.scenario.spec
        if not self._is_real:
            measured = self._meter.kinds if self._meter is not None else {}
            return kinds_named_by([stop for step in spec.steps for stop in step.stops or ()]) | measured
        checks = [parse_check(check) for each in spec.expect for check in (each.check, each.cause) if check]
        return {resource.kind.lower(): resource for check in checks for resource in check.resources}

    def _noted(self, record: Record) -> None:
        if self._writer is not None and record.event in self._events:
            self._writer.record(self._since(record.time_ns), record)

    def _since(self, time_ns: int) -> int:
        return time_ns - self.origin_ns


@cache
def recorded_events() -> frozenset[str]:
    """The trace events that a recording needs. Faults are recorded with their steps."""
    from kubesim.presentation.figures.catalog import FIGURE_EVENTS  # A run without a recording needs neither.
    from kubesim.presentation.picture.view_model import EVENTS

    return (EVENTS | FIGURE_EVENTS | {ATTEMPT, SERVICE_TRAFFIC}) - {FAULT}
