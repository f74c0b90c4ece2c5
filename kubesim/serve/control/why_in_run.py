"""Asks `kubesim why` of a scenario's own cluster, at the end of its run or at a given time."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from kubesim.scenario import Loaded
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.control.symptom import explain_symptom
from kubesim.serve.control.why import Body, Fields, answer_as_data, inspected_histories, is_about_all
from kubesim.sim import run
from kubesim.why.inspection import inspected_history
from kubesim.why.questions.overview import overview_of_all

SAME_INSTANT_SECONDS = 1e-6  # Steps at the requested time run first.


def why_in_run(loaded: Loaded, seconds: float | None, body: Body) -> Fields:
    """Runs a scenario for `seconds` (None: to its end), and answers as the control API does."""
    return run(lambda: _ask(ScenarioRun(loaded, lambda _: None), seconds, body))


async def _ask(scenario: ScenarioRun, seconds: float | None, body: Body) -> Fields:
    cluster = scenario.cluster
    async with run_until(scenario, seconds):
        until_ns = None if seconds is None else scenario.origin_ns + round(seconds * 1e9)
        if "from" in body:
            answer = await explain_symptom(cluster, body)
        elif is_about_all(body):
            answer = overview_of_all(await inspected_histories(cluster, until_ns))
        else:
            past = await inspected_history(cluster, body["namespace"], until_ns)
            answer = answer_as_data(past, body["object"], body["namespace"])
    answer.pop("importedFrom", None)
    _count_from(answer, scenario.origin_ns / 1e9)
    return answer


@asynccontextmanager
async def run_until(scenario: ScenarioRun, seconds: float | None) -> AsyncIterator[None]:
    """Runs a scenario for `seconds` (None: to its end), and keeps its cluster running during the block."""
    async with scenario.cluster:
        playing = asyncio.get_running_loop().create_task(scenario.play(), name="scenario")
        try:
            await _wait(scenario, playing, seconds)
            yield
        finally:
            playing.cancel()


async def _wait(scenario: ScenarioRun, playing: asyncio.Task[Any], seconds: float | None) -> None:
    """Waits until `seconds` into the run, even beyond its end. Raises the error of a step that fails before."""
    if seconds is None:
        await playing
        return
    playing.add_done_callback(lambda _: scenario.has_started.set())
    await scenario.has_started.wait()
    await asyncio.sleep(0 if playing.done() else seconds + SAME_INSTANT_SECONDS)
    if playing.done():
        playing.result()


def _count_from(data: Any, origin_seconds: float) -> None:
    """Makes every time in an answer count from the start of the run, which excludes the boot and the addons."""
    if isinstance(data, list):
        for each in data:
            _count_from(each, origin_seconds)
    elif isinstance(data, dict):
        if "date" in data and "seconds" in data:
            data["seconds"] = round(data["seconds"] - origin_seconds, 6)
        _count_from([value for key, value in data.items() if key != "values"], origin_seconds)
