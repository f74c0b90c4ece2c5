"""Runs a scenario on a simulated cluster, with what only that has: traffic, registries, etcd and measurements."""

import math
from collections.abc import Callable, Sequence
from functools import partial
from io import BytesIO

from kubesim.api.consent import CALLS_URL
from kubesim.api.errors import BadRequestError
from kubesim.api.stored import Object
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.etcd.balancer import Balancer
from kubesim.etcd.snapshot import StoreState
from kubesim.history.appendix import appendix_of
from kubesim.history.narration.events import Line, What
from kubesim.history.recording import Lines, RecordingWriter
from kubesim.history.recording.scope import APPENDIX
from kubesim.kubectl import parse_command
from kubesim.presentation.stops.counterexample.reads import COUNTEREXAMPLE
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.running.result import RunResult, StepTimeoutError
from kubesim.scenario.running.stage import Stage, Viewer
from kubesim.scenario.running.staged_run import StagedRun
from kubesim.scenario.running.traffic import QUIET_SECONDS, Load
from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.scenario.setup.faults import inject_in_step, with_current_target
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.scenario.setup.pod_nodes import PodNodeError, PodNodes, node_of
from kubesim.scenario.spec.packets import PacketStep, send
from kubesim.scenario.spec.registries import RegistryAction, act
from kubesim.scenario.spec.schema import Step
from kubesim.sim import Tasks
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.doubts import Doubt
from kubesim.sim.etcd_leader import NoLeaderError
from kubesim.sim.faults import replaying

__all__ = ["RunResult", "ScenarioRun", "Stage", "StagedRun", "StepTimeoutError", "Viewer", "run_scenario"]

# As etcd's docs recommend: more revisions than can have been written since the snapshot.
REVISIONS_BUMPED = 1_000_000_000
EXPERIMENT_QUIET_SECONDS = 10.0  # Often only some of its requests fail, so a short gap does not end an outage.
POD_COMMANDS = ("attach", "debug", "exec", "run")


async def run_scenario(
    loaded: Loaded,
    tell: Callable[[Line], None],
    *,
    seed: int | None = None,
    trace_to: Lines | None = None,
    everything: bool = False,
    on_cluster: Callable[[SimCluster], None] | None = None,
    viewer: Viewer | None = None,
    shows_secrets: bool = False,
) -> RunResult:
    """Runs a scenario on the running SimLoop; lines go to `tell`, the recording (if wanted) to `trace_to`."""
    run = ScenarioRun(loaded, tell, seed=seed, trace_to=trace_to, everything=everything)
    run.viewer = viewer
    if shows_secrets:
        run.show_secrets()
    if on_cluster is not None:
        on_cluster(run.cluster)
    async with run.cluster:
        return await run.play()


class ScenarioRun(StagedRun):
    """One run of a scenario, on a new simulated cluster or on one that is already running."""

    def __init__(
        self,
        loaded: Loaded,
        tell: Callable[[Line], None],
        *,
        seed: int | None = None,
        trace_to: Lines | None = None,
        everything: bool = False,
        cluster: SimCluster | None = None,
        undescribed: Sequence[str] = (),
    ) -> None:
        chosen = loaded.scenario.spec.seed if seed is None else seed
        self.cluster = cluster or cluster_of(loaded.scenario, chosen, loaded.folder, undescribed=undescribed)
        self.has_new_cluster = cluster is None
        if cluster is None:
            self.cluster.sim.network.host_call_refusal = self._host_call_refusal
        self._snapshot: StoreState | None = None
        self._pod_nodes = PodNodes(partial(node_of, self.cluster))
        self._has_stop_with_question = False  # In the current step.
        super().__init__(
            loaded, tell, self.cluster, partial(inject_in_step, self.cluster), seed=chosen, trace_to=trace_to,
            everything=everything,
        )  # fmt: skip
        self._kubectl.earlier_rules |= self.cluster.kubectl.earlier_rules  # As in the replay of a stored journal.
        if (counterexample := loaded.scenario.spec.counterexample) is not None:
            self._kubectl.wait_for_proxies = None  # The times of its steps include the test's waits.
            self._kubectl.reads_first = counterexample.reads_first
        self._run_until = partial(self.cluster.run_until, stalled_seconds=math.inf)  # The scenario limits each wait.

    def show_secrets(self) -> None:
        """Narrates the commands and their output with the values of Secrets, for a run that nothing stores."""
        self._kubectl.masks_secrets = False

    async def play(self) -> RunResult:
        """Runs all steps and returns the verdicts. The cluster must have booted."""
        try:
            await boot_addons(self.cluster, self.scenario.spec.cluster.addons)
        except BadRequestError as error:
            raise ScenarioError(f"{self.loaded.locate('spec', 'cluster', 'addons')}: {error}") from None
        if self.scenario.spec.explains_counterexample:
            self.recording_meta[COUNTEREXAMPLE] = True
            if self.viewer is not None and self._trace_to is None:
                self._trace_to = BytesIO()  # These stops need all rows of a recording.
        if self.loaded.experiment is not None:
            from kubesim.scenario.experiment.meter import Meter  # Most scenarios have none.
            from kubesim.scenario.experiment.outline import outline_of

            self.recording_meta["experiment"] = outline_of(self.loaded.experiment, self.scenario.spec, self.loaded.case)
            self._meter = Meter(self.loaded.experiment, self.cluster.observer, lambda: self.now)
        return await (self._rebuild() if self._is_imported else super().play())

    async def _rebuild(self) -> RunResult:
        """Runs an imported scenario without rate limits: the original's controllers have already done this work."""
        has_rate_limits = self.cluster.rate_limits
        self.cluster.rate_limits = False
        try:
            return await super().play()
        finally:
            self.cluster.rate_limits = has_rate_limits

    async def _take(self, number: int, step: Step, tasks: Tasks) -> str:
        """Resolves the fault's target first, because a recording has its faults in its steps."""
        self._has_stop_with_question = any(stop.ask for stop in step.stops or ())
        fault = None
        obstacle = ""
        try:
            with replaying(self.cluster.faults):
                fault = with_current_target(self.cluster, self._pod_nodes.resolve(step.fault)) if step.fault else None
        except PodNodeError as reason:
            where = self.loaded.locate("spec", "steps", number, "fault")
            raise ScenarioError(f"{where}: steps.{number}.fault: {reason}") from None
        except NoLeaderError as reason:
            obstacle = str(reason)
        error = await super()._take(number, step.model_copy(update={"fault": fault}), tasks)
        if step.fault and obstacle:
            effect = "crashes no member" if step.fault.crash else "injects no fault"
            self.narrator.say("", f"{obstacle}, so this step {effect}", "warning")
            doubt = Doubt(f"steps.{number}.fault: {obstacle}, so it {effect}", "run the step later, or name a member")
            self.cluster.sim.trace.doubts.add(doubt)
        return error

    async def _command(self, number: int, step: Step, line: str, typed: str) -> None:
        """Explains a failed request of the command, unless the step's author has written the stops."""
        sim = self.cluster.sim
        began_ns = sim.clock.now_ns()
        await super()._command(number, step, line, typed)
        has_failure = sim.trace.attempts and sim.trace.attempts[-1].time_ns >= began_ns
        if has_failure and step.stops is None and parse_command(typed).verb.name in POD_COMMANDS:
            from kubesim.scenario.running.failed_requests import explain_failed_request  # It imports `why`.
            from kubesim.why import ClusterHistory

            past = ClusterHistory(self.cluster)
            if text := await off_loop(lambda: explain_failed_request(past, typed, began_ns)):
                self.narrator.say("", text, "warning", What.REQUEST_FAILED)

    def _write_appendix(self, writer: RecordingWriter) -> None:
        if self._trace_to is not None:
            rows = appendix_of(self.cluster, self.origin_ns, writer)
            writer.line(self._since(self.cluster.sim.clock.now_ns()), {APPENDIX: rows})

    def _host_call_refusal(self, webhook: Object) -> str:
        """Asks for consent to call a webhook's URL, and returns the refusal or "". Only runs with --speed call URLs."""
        try:
            self.loaded.consent.ask(CALLS_URL, webhook["clientConfig"]["url"])
        except ScenarioError as error:
            return str(error)
        return ""

    def _loads(self) -> list[Load]:
        spec = self.scenario.spec
        traffic = [each for each in spec.traffic if each.case in ("", self.loaded.case)]
        quiet = QUIET_SECONDS if self.loaded.experiment is None else EXPERIMENT_QUIET_SECONDS
        until = spec.until if spec.counterexample is None else math.inf  # A test's clients send until it fails.
        loads = [Load(self.cluster, each, until, lambda: self.now, self._tell_traffic, quiet) for each in traffic]
        if self._meter is not None:
            self._recording.callback(self._meter.start(loads, spec.until))
        return loads

    def _tell_traffic(self, line: Line) -> None:
        """Omits the cause of a failure if it could be the answer to a question of the step."""
        cause = "" if self._has_stop_with_question else line.because
        self.narrator.say(line.actor, line.text, line.style, because=cause, until=line.until)

    def _act_on_registry(self, action: RegistryAction) -> str:
        return act(self.cluster.registries, action)

    async def _act_on_etcd(self, action: str) -> None:
        etcd = self.cluster.etcd
        if not isinstance(etcd, Balancer):
            raise ScenarioError("a snapshot of etcd needs a cluster with etcdMembers: 3")
        if action == "save":
            self._snapshot = etcd.cluster.take_snapshot()
        else:
            assert self._snapshot is not None, "the file was checked: there is a snapshot to restore"
            await etcd.cluster.restore(self._snapshot, 0 if action == "restore" else REVISIONS_BUMPED)

    async def _send(self, number: int, packet: PacketStep) -> str:
        if self.loaded.variation.may_differ:
            packet = packet.model_copy(update={"answered": None})
        where = f"{self.loaded.locate('spec', 'steps', number, 'packet')}: steps.{number}.packet"
        try:
            return await send(self.cluster, packet)
        except ValueError as error:
            raise ScenarioError(f"{where}: {error}") from None
        except NotReachedError as error:
            message = f"{where}: {error}"
            step = self.scenario.spec.steps[number]
            if step.kubectl or not (step.at or step.after):
                message += "\nIf the network has not applied a change yet, use a separate step with `after: 2s`."
            raise NotReachedError(message) from None
