"""Runs drafts from a temporary directory."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.cluster import NotReachedError, SimCluster
from kubesim.drafts.errors import DraftError
from kubesim.drafts.setup import MANIFEST, Setup
from kubesim.history.narration.events import Line
from kubesim.history.scenario_writer import Files, write_files
from kubesim.scenario import Loaded, ScenarioError, Verdict, load_scenario, run_scenario
from kubesim.scenario.judging.traffic_report import Report
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Traffic
from kubesim.scenario.teaching.live_stops import LiveStops
from kubesim.sim import SimulationError, run

INSTALLATION = f"  until: 1s\n  steps: [{{kubectl: apply -f {MANIFEST}, stops: []}}]\n"
REQUESTS_PER_SECOND = 2


@contextmanager
def loaded_from(files: Files) -> Iterator[Loaded]:
    """Loads a draft. An error while it is loaded or runs becomes a DraftError."""
    with TemporaryDirectory() as directory:
        try:
            yield load_scenario(write_files(files, Path(directory)))
        except (ScenarioError, NotReachedError, SimulationError) as error:
            problem = str(error).rpartition(".kubectl: ")[2].replace(f"{directory}/", "")
            raise DraftError(f"the application does not run: {problem}") from None


@asynccontextmanager
async def installed(setup: Setup) -> AsyncIterator[ScenarioRun]:
    """A new cluster to which the application has just been applied."""
    with loaded_from(setup.files("trial", "  title: Trial\n", INSTALLATION)) as loaded:
        scenario_run = ScenarioRun(loaded, lambda _: None)
        async with scenario_run.cluster:
            await scenario_run.play()
            yield scenario_run


async def send_requests(
    scenario_run: ScenarioRun, url: str, seconds: float, tell: Callable[[Line], None] = lambda _: None
) -> Report:
    """Sends requests for this long, as a scenario's `traffic` does. `tell` receives its narration."""
    traffic = Traffic.model_validate({"name": "trial", "to": url, "rate": REQUESTS_PER_SECOND})
    until = scenario_run.now + seconds + traffic.timeout
    load = Load(scenario_run.cluster, traffic, until, lambda: scenario_run.now, tell)
    await load.run()
    return load.report


def check_lesson(files: Files) -> list[str]:
    """Raises DraftError if `kubesim run --strict` would fail. Returns a note for each doubt of that run."""
    clusters: list[SimCluster] = []
    with loaded_from(files) as loaded:
        stops = LiveStops(loaded)
        result = run(partial(run_scenario, loaded, lambda _: None, viewer=stops, on_cluster=clusters.append))
    stops.storyboard.take(is_complete=True)
    problems = [
        f"expected: {each.text}; seen: {each.seen}" for each in result.judged if each.verdict is not Verdict.MET
    ]
    problems += map(str, stops.storyboard.omissions)
    if problems:
        raise DraftError(
            f"the application behaves differently from the draft ({problems[0]}); "
            "start with `kubesim new scenario DIRECTORY`, and apply your manifests in its first step"
        )
    return [f"assumed: {doubt}. Until then, `kubesim run` gives no verdict." for doubt in clusters[0].sim.trace.doubts]
