"""The simulated side of a comparison: the same lesson, on the real cluster's nodes and with its step times."""

import io
from collections.abc import Sequence
from pathlib import Path

from kubesim.api import json_codec
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.urls import Target, split_url
from kubesim.cluster import NotReachedError
from kubesim.compare.real_cluster.fitting import simulated_counterpart, with_spec
from kubesim.compare.real_cluster.in_pod.senders import service_of
from kubesim.compare.scenarios.described_behaviours import images_with_lacking_behaviour, without_lacking_behaviours
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.observing import end_of, matches_from, states_before_steps
from kubesim.compare.scenarios.other_pods import other_pods_of, with_room_for
from kubesim.compare.scenarios.placement_rules import placements_of
from kubesim.compare.scenarios.recorded_placement import Bindings, bindings_before, follow_placement
from kubesim.compare.scenarios.recordings import (
    OTHER_PODS_PREFIX,
    SUFFIX,
    WITHOUT_BEHAVIOURS_PREFIX,
    compared,
    save_recording,
)
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import LESSON, OTHER_PODS, REPLAY, WITHOUT_BEHAVIOURS, checked_lines, read_run
from kubesim.history.compare.runs import Report
from kubesim.history.compare.settled_state import State
from kubesim.history.recording.requests import recorded_requests
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.pod_nodes import names_node_of_pod
from kubesim.scenario.spec.schema import Fault, Traffic
from kubesim.sim import run

SEEDS_FOR_FREQUENCIES = 6
SEEDS_WITH_OTHER_PODS = 6
SEEDS_WITHOUT_BEHAVIOURS = 3
SEEDS_IF_DIFFERENT = 12
SEEDS_IF_BY_CHANCE = 30  # If those seeds have different results, the real one may be a rare one.
LAST_INSTANT_SECONDS = 0.001  # The times in a recording are rounded.
TRANSIENT_SECONDS_MAX = 5.0  # Enough for a Pod to start.


class SimulationError(ComparisonError):
    """kubesim could not run a step. `recording` has the run until then."""

    def __init__(self, message: str, recording: bytes) -> None:
        super().__init__(message)
        self.recording = recording


def compare_with_simulation(loaded: Loaded, real: Path, simulated: Path, rules: Rules) -> Report:
    """Compares the real runs in one directory with simulated ones, which it records in the other.

    While there is a difference, it adds seeds: chance decides many results, such as the choice between equal nodes.
    A counterexample always gets several, because its own seed was selected for its result.
    So does a scenario whose placement is compared.
    """

    def compare(seeds: int) -> Report:
        simulate_beside(loaded, real, simulated, seeds)
        return compared((str(real),), (str(simulated),), rules)

    if any(names_node_of_pod(step.fault) for step in loaded.scenario.spec.steps):
        for file in simulated.glob(f"*{SUFFIX}"):  # After a repetition, none has the placement of the new real run.
            file.unlink()
    report = compare(1)
    if rules.strict:
        return report
    if report.placements:
        simulate_with_other_pods(loaded, real, simulated)
    if report.differences and (images := images_with_lacking_behaviour(loaded, report.a[0].replay, report.b[0].rows)):
        simulate_without_behaviours(loaded, real, simulated, images)
    if report.differences or report.depends_on_seed or report.placements or loaded.scenario.spec.counterexample:
        report = compare(SEEDS_FOR_FREQUENCIES)
    if report.differences:
        report = compare(SEEDS_IF_DIFFERENT)
    return compare(SEEDS_IF_BY_CHANCE) if report.differences and report.depends_on_seed else report


def simulate_beside(loaded: Loaded, real: Path, simulated: Path, at_least: int = 0) -> None:
    """Records a simulated run for each real one, and more to have `at_least`. Each has a different seed."""
    outline = Outline.of(loaded).model_copy(update={"is_transient": has_transient_state(loaded)})
    paths = sorted(real.glob(f"*{SUFFIX}"))
    for index in range(max(len(paths), at_least)):
        file = simulated / f"{index + 1}{SUFFIX}"
        if file.exists():
            continue
        rows = list(checked_lines(paths[index % len(paths)]))
        save_recording(file, simulate_like(rows, loaded, loaded.scenario.spec.seed + index, outline))


def simulate_like(
    rows: list[Object], loaded: Loaded, seed: int, outline: Outline, undescribed: Sequence[str] = ()
) -> bytes:
    """Records a run with the nodes, the times and the traffic of a real one."""
    counterpart = with_times_of(rows, simulated_counterpart(loaded, rows[0]["meta"][REPLAY]))
    counterpart = with_spec(counterpart, traffic=traffic_as_in(rows, loaded))
    steps = counterpart.scenario.spec.steps
    first = next((number for number, step in enumerate(steps) if names_node_of_pod(step.fault)), None)
    if first is None:
        return simulate(counterpart, seed, outline, undescribed=undescribed)
    outline = outline.model_copy(update={"follows_placement": True})
    bindings = bindings_before(rows, first)
    return simulate(with_faults_of(rows, counterpart), seed, outline, undescribed=undescribed, bindings=bindings)


def simulate_with_other_pods(loaded: Loaded, real: Path, simulated: Path) -> None:
    """Records runs in which the nodes also have the real cluster's other Pods. They end with the last placement."""
    paths = sorted(real.glob(f"*{SUFFIX}"))
    for number, path in enumerate(paths, 1):
        recorded = read_run(path, keeps_rows=True)
        others = other_pods_of(recorded)
        steps = max((step + 1 for (step, _), found in placements_of(recorded.rows).items() if found), default=0)
        if not others or not steps:
            continue
        whole = with_times_of(
            list(recorded.rows), simulated_counterpart(loaded, with_room_for(others, recorded.replay))
        )
        until = recorded.steps[steps][0] if steps < len(recorded.steps) else whole.scenario.spec.until
        shortened = with_spec(whole, steps=whole.scenario.spec.steps[:steps], until=until)
        for index in range(max(2, SEEDS_WITH_OTHER_PODS // len(paths))):
            pods = [each.as_pod(one_container_each=bool(index % 2)) for each in others]
            try:
                recording = simulate(shortened, loaded.scenario.spec.seed + index, Outline(), pods)
            except SimulationError as error:  # These Pods make a drain fail. Later placements are not compared.
                recording = error.recording
            save_recording(simulated / f"{OTHER_PODS_PREFIX}{number}-{index + 1}{SUFFIX}", recording)


def simulate_without_behaviours(loaded: Loaded, real: Path, simulated: Path, images: Sequence[str]) -> None:
    """Records runs in which these images have no described behavior, as on the real cluster."""
    rows = list(checked_lines(min(real.glob(f"*{SUFFIX}"))))
    lacking = without_lacking_behaviours(loaded, rows[0]["meta"][REPLAY])
    for index in range(SEEDS_WITHOUT_BEHAVIOURS):
        try:
            recording = simulate_like(rows, lacking, loaded.scenario.spec.seed + index, Outline.of(loaded), images)
        except SimulationError:
            continue  # The real cluster ran every step, so this run is unlike it.
        save_recording(simulated / f"{WITHOUT_BEHAVIOURS_PREFIX}{index + 1}{SUFFIX}", recording)


def predict(loaded: Loaded, replay: Object) -> list[State]:
    """The state before each step and at the end, on the cluster that `replay` describes."""
    counterpart = simulated_counterpart(loaded, replay)
    try:
        recording = simulate(counterpart, loaded.scenario.spec.seed, Outline())
    except SimulationError:
        return []  # The comparison reports this after the replay.
    return states_before_steps([json_codec.loads(line) for line in recording.splitlines()])


def has_transient_state(loaded: Loaded) -> bool:
    """Whether the scenario is a counterexample whose state kubesim reaches, but leaves again within seconds.

    Only a run with the test's exact times ends in such a state.
    """
    spec = loaded.scenario.spec
    if spec.counterexample is None:
        return False
    extended = with_spec(loaded, until=spec.until + TRANSIENT_SECONDS_MAX)
    try:
        recording = simulate(extended, spec.seed, Outline())
    except SimulationError:
        return False  # It has no last instant.
    rows = [json_codec.loads(line) for line in recording.splitlines()]
    matches = list(matches_from(rows, spec.counterexample, spec.until - LAST_INSTANT_SECONDS))
    return any(matches) and not matches[-1]


def with_times_of(rows: list[Object], loaded: Loaded) -> Loaded:
    """The scenario with each step as late as in a recording, where it may have waited for the cluster."""
    spec = loaded.scenario.spec
    starts = [row["t"] for row in rows if "step" in row]
    if len(starts) != len(spec.steps):
        return loaded
    steps = []
    follows_when = False  # Such a step keeps its distance, because each run meets the condition at its own time.
    for step, before, start in zip(spec.steps, [0, *starts], starts, strict=False):
        follows_when = step.when is not None or (follows_when and step.at is None)
        time = {"at": None, "after": start - before} if follows_when else {"at": start, "after": None}
        steps.append(step if step.when else step.model_copy(update=time))
    return with_spec(loaded, steps=steps, until=end_of(rows))


def traffic_as_in(rows: list[Object], loaded: Loaded) -> list[Traffic]:
    """The loads that a replay has sent, from the same nodes and at the same times."""
    recorded = recorded_requests(rows)
    senders = rows[0]["meta"][REPLAY].get("senders", {})
    found = []
    for traffic in loaded.scenario.spec.traffic:
        if (real := recorded.get(traffic.name)) and real.sent and (service := service_of(loaded, traffic)):
            target = Target.of(split_url(traffic.to))
            to = f"http://{service.name}.{service.namespace}:{target.port}{target.path}"
            fields = {"source": senders[traffic.name], "to": to, "at": real.at, "until": real.until}
            found.append(traffic.model_copy(update=fields))
    return found


def with_faults_of(rows: list[Object], loaded: Loaded) -> Loaded:
    """The scenario in which each `node of KIND/NAME` is the node of a recording."""
    recorded = {row["n"]: row["step"].get("fault") for row in rows if "step" in row}
    steps = [
        step.model_copy(update={"fault": Fault.model_validate(recorded[number])})
        if names_node_of_pod(step.fault) and recorded.get(number)
        else step
        for number, step in enumerate(loaded.scenario.spec.steps)
    ]
    return with_spec(loaded, steps=steps)


def simulate(
    loaded: Loaded, seed: int, outline: Outline, other_pods: Sequence[Object] = (), *,
    undescribed: Sequence[str] = (), bindings: Bindings | None = None,
) -> bytes:  # fmt: skip
    """Records one run in virtual time. The recording contains `outline`, by which it is judged later.

    The containers of the images in `undescribed` ignore the annotation `kubesim.dev/behavior`.
    The scheduler repeats `bindings`.
    """
    recording = io.BytesIO()

    async def play() -> None:
        played = ScenarioRun(loaded, lambda _: None, seed=seed, trace_to=recording, undescribed=undescribed)
        played.recording_meta = {LESSON: outline.as_object()}
        if other_pods:
            played.recording_meta[OTHER_PODS] = True
        if undescribed:
            played.recording_meta[WITHOUT_BEHAVIOURS] = list(undescribed)
        if bindings is not None:
            follow_placement(played.cluster, bindings)
        played.records_requests = True
        played.judged = []
        async with played.cluster:
            for pod in other_pods:
                await played.cluster.client.create(PODS, pod)
            await played.play()

    try:
        run(play)
    except (ScenarioError, NotReachedError) as error:
        message = f"the real cluster ran every step, but kubesim did not: {error}"
        raise SimulationError(message, recording.getvalue()) from None
    return recording.getvalue()
