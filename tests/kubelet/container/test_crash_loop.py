"""Containers that keep exiting: CrashLoopBackOff at exact times."""

import itertools
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
CRASHING = [{"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 1; exit 1"]}]
START = 0.3  # Create and start.


def starts(world: Any, name: str = "web") -> list[float]:
    """When the container began to run, by its status."""
    began: dict[int, float] = {}
    for second, _, pod in world.history(name):
        for status in pod["status"].get("containerStatuses", ()):
            if "running" in status["state"]:
                began.setdefault(status["restartCount"], round(second, 3))
    return list(began.values())


async def test_restarts_come_after_10_20_40_80_160_and_then_300_seconds(sim: Simulation, new_world: NewWorld) -> None:
    """The first restart is immediate. Each later delay counts from the container's exit."""
    world = new_world(sim)
    world.bind(containers=CRASHING)
    await world.run_until(1500)
    begins = starts(world)
    waits = [round(later - earlier - 1 - START, 3) for earlier, later in itertools.pairwise(begins)]
    assert waits == [0, 10, 20, 40, 80, 160, 300, 300, 300]
    assert world.container()["restartCount"] == len(waits)


async def test_users_see_running_error_and_crash_loop_back_off(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=CRASHING)
    await world.run_until(20)
    seen: list[tuple[float, str, int]] = []
    for second, _, pod in world.history():
        for status in pod["status"].get("containerStatuses", ()):
            ((kind, state),) = status["state"].items()
            entry = (round(second, 2), state.get("reason", kind), status["restartCount"])
            if not seen or seen[-1][1:] != entry[1:]:
                seen.append(entry)
    assert seen == [
        (0.0, "ContainerCreating", 0),
        (0.8, "running", 0),
        (1.8, "Error", 0),
        (2.1, "running", 1),
        (3.1, "Error", 1),
        (4.1, "CrashLoopBackOff", 1),
        (13.4, "running", 2),
        (14.4, "Error", 2),
        (15.4, "CrashLoopBackOff", 2),
    ]
    uid = world.pod()["metadata"]["uid"]
    waiting = world.container()["state"]["waiting"]
    assert waiting["message"] == f"back-off 20s restarting failed container=c pod=web_default({uid})"
    assert world.container()["lastState"]["terminated"]["exitCode"] == 1
    kinds = {(kind, message) for _, kind, reason, message in world.events("web") if reason == "BackOff"}
    assert kinds == {("Warning", f"Back-off restarting failed container c in pod web_default({uid})")}


async def test_a_container_that_exits_at_once_is_never_seen_running(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=[{"name": "c", "image": "busybox:1.36", "command": ["false"]}])
    await world.run_until(300)
    states = {
        kind
        for _, _, pod in world.history()
        for each in pod["status"].get("containerStatuses", ())
        for kind in each["state"]
    }
    assert states == {"waiting", "terminated"}


async def test_running_for_ten_minutes_resets_the_back_off(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    long_run = [{"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 700; exit 1"]}]
    world.bind(containers=long_run)
    await world.run_until(2940)
    begins = starts(world)
    assert [round(later - earlier, 3) for earlier, later in itertools.pairwise(begins)] == [700 + START] * 4


async def test_a_flaky_container_eventually_runs(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(annotations={"kubesim.dev/behavior": '{"runSeconds": 1, "exitCode": 1, "failures": 2}'})
    await world.run_until(300)
    assert world.container()["restartCount"] == 2
    assert world.condition("Ready")["status"] == "True"
    assert world.container()["lastState"]["terminated"]["exitCode"] == 1


async def test_an_invalid_behavior_annotation_is_a_create_container_error(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(annotations={"kubesim.dev/behavior": '{"runSecond": 1}'})
    await world.run_until(5)
    assert world.container()["state"]["waiting"]["reason"] == "CreateContainerError"
    assert any("runSecond" in message for *_, message in world.events("web"))


@pytest.mark.parametrize("code", [0, 1])
async def test_a_deleted_pod_is_not_restarted(sim: Simulation, new_world: NewWorld, code: int) -> None:
    world = new_world(sim)
    world.bind(containers=[{**CRASHING[0], "command": ["sh", "-c", f"sleep 1; exit {code}"]}])
    await world.run_until(5)
    began = len(starts(world))
    await world.delete()
    await world.run_until(100)
    assert len(starts(world)) == began
    assert world.pod() is None


@pytest.mark.parametrize("second", [2.0, 13.3], ids=["at once", "after a backoff"])
async def test_a_deletion_between_create_and_start_does_not_report_one_exit_twice(
    sim: Simulation, new_world: NewWorld, second: float
) -> None:
    world = new_world(sim)
    world.bind(containers=CRASHING)
    await world.run_until(second)
    assert world.reasons()[-1] == "Created"
    await world.delete()
    await world.run_until(100)
    (status,) = world.history()[-1][2]["status"]["containerStatuses"]
    assert status["state"]["terminated"]["exitCode"] == 137
    assert status["lastState"]["terminated"]["exitCode"] == 1


async def test_a_kubelet_crash_between_create_and_start_keeps_the_last_state(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=CRASHING)
    await world.run_until(2)
    assert world.reasons()[-1] == "Created"
    await world.crash_kubelet()
    await world.run_until(4)
    world.start()
    await world.run_until(30)
    statuses = [each for *_, pod in world.history() for each in pod["status"].get("containerStatuses", ())]
    restarted = next(each for each in statuses if "running" in each["state"] and each["restartCount"])
    assert restarted["lastState"]["terminated"]["exitCode"] == 1


async def test_a_new_image_resets_the_backoff(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=CRASHING)
    await world.run_until(100)
    world.patch(spec={"containers": [CRASHING[0] | {"image": "nginx:1.27"}]})
    await world.run_until(101)
    assert starts(world)[-1] == 100.3


async def test_the_backoff_is_reset_ten_minutes_after_the_last_restart(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=[CRASHING[0] | {"command": ["sh", "-c", "sleep 570; exit 1"]}])
    await world.run_until(2940)
    waits = [round(later - earlier - 570 - START) for earlier, later in itertools.pairwise(starts(world))]
    assert waits == [0, 10, 20, 40, 10]
