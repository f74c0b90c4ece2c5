"""The images that a cluster pulls for some scenarios, and whether a scenario can do without one."""

import io
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from kubesim.cluster import NotReachedError
from kubesim.compare.real_cluster.in_pod.container import IMAGE
from kubesim.compare.real_cluster.plan import Plan
from kubesim.compare.real_cluster.pull_failures import pulled_images
from kubesim.compare.real_cluster.requirements import real_image
from kubesim.history.recording import decode_lines
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.sim import run
from kubesim.sim.blocking_work import off_loop


class WantedImages:
    """The images have the names that the real cluster uses. `context` is that cluster's."""

    def __init__(self, scenarios: Sequence[tuple[Loaded, Plan]], context: str) -> None:
        self._scenarios = scenarios
        self.context = context
        self.all = list(dict.fromkeys(real_image(loaded, each) for loaded, plan in scenarios for each in plan.images))
        self.always_pulled = {real_image(loaded, each) for loaded, plan in scenarios for each in plan.always_pulled}

    async def is_needed(self, image: str) -> bool:
        """Whether kubesim pulls the image. Otherwise its failure is a scenario's point, or no node tries."""
        for loaded, plan in self._scenarios:
            if image == IMAGE and plan.programs.imitated:
                return True
            names = {each for each in plan.images if real_image(loaded, each) == image}
            pulled = plan.pulled_by_kubesim
            if names and pulled is None:
                pulled = await off_loop(partial(pulled_in_simulation, loaded))
            if pulled and names & pulled:
                return True
        return False


def pulled_in_simulation(loaded: Loaded) -> set[str]:
    """Runs a scenario in virtual time, and returns the images that its containers have got."""
    recording = io.BytesIO()

    async def play() -> None:
        played = ScenarioRun(loaded, lambda _: None, trace_to=recording)
        async with played.cluster:
            await played.play()

    with suppress(ScenarioError, NotReachedError):
        run(play)
    return pulled_images(decode_lines(recording.getvalue().splitlines()))
