"""The real HPA controller makes the same decisions from kubesim's metrics as kubesim's controller.

kube-controller-manager runs in virtual time, so the result does not depend on the machine's speed.
"""

from functools import partial
from typing import NamedTuple

import pytest

from kubesim.api.resources import DEPLOYMENTS
from kubesim.flags.table import METRIC_RESOLUTION
from kubesim.scenario import Loaded, find_scenario, load_scenario
from kubesim.scenario.loading.overrides import flag_overrides
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.sim import run
from kubesim.testing import executable
from kubesim.testing.conditions.over_time import PRESENT
from kubesim.testing.operators.hosting.executables import Executable
from tests.e2e.conftest import without

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("programs")]

CONTROLLER = "horizontal-pod-autoscaler-controller"
# In virtual time, the real controller's timers can be late by half of this period. It still reads every scrape.
SYNC_PERIOD = "horizontal-pod-autoscaler-sync-period"
SYNC_SECONDS = 5
MANAGER = (
    "kube-controller-manager", "--kubeconfig={kubeconfig}", "--secure-port=0", "--leader-elect=false",
    f"--controllers={CONTROLLER}", f"--{SYNC_PERIOD}={SYNC_SECONDS}s",
)  # fmt: skip


class Scaling(NamedTuple):
    seconds: float
    deployment: str
    replicas: int


async def scalings(loaded: Loaded, real: Executable | None = None) -> list[Scaling]:
    """Runs a lesson with the real controller, or with kubesim's."""
    cluster = cluster_of(
        loaded.scenario, loaded.scenario.spec.seed, loaded.folder, without=[CONTROLLER] if real else []
    )
    lesson = ScenarioRun(loaded, lambda _: None, cluster=cluster)
    PRESENT.set(cluster)
    found = []

    def see(change) -> None:
        if change.resource == DEPLOYMENTS and change.old is not None:
            before, after = (each.object["spec"]["replicas"] for each in (change.old, change.new))
            if before != after:
                found.append(Scaling(lesson.now, change.new.name, after))

    async with cluster:
        if real:
            cluster.add("real-hpa", real)
        cluster.observer.listen(see, needs_heartbeats=False)
        await lesson.play()
    return found


@pytest.mark.parametrize(
    ("lesson", "resolution", "replicas"),
    [
        ("autoscaler-load-wave", "15s", [4, 8, 10, 2, 4]),
        ("autoscaler-new-case", "15s", [5, 6]),
        ("autoscaler-new-case", "60s", [5, 6]),
    ],
)
def test_both_controllers_scale_a_lesson_alike(lesson: str, resolution: str, replicas: list[int]) -> None:
    manager = executable(MANAGER)
    if manager.why_paced:
        without(f"kube-controller-manager cannot run in virtual time, because {manager.why_paced}")
    flags = {METRIC_RESOLUTION: resolution, f"controller-manager.{SYNC_PERIOD}": f"{SYNC_SECONDS}s"}
    loaded = load_scenario(find_scenario(lesson), flag_overrides(flags))
    simulated = run(partial(scalings, loaded))
    real = run(partial(scalings, loaded, manager))
    assert [each.replicas for each in real] == replicas
    assert [each[1:] for each in simulated] == [each[1:] for each in real]
    assert [each.seconds for each in simulated] == pytest.approx([each.seconds for each in real], abs=3 * SYNC_SECONDS)
