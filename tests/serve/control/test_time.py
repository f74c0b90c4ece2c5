"""Pausing, stepping and skipping time through the control endpoint."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from threading import Timer
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError, ConflictError
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import Mode, SimLoop

Ask = Callable[..., Awaitable[dict[str, Any]]]


def asking(cluster: SimCluster) -> Ask:
    """Asks the control of a cluster to do something about its time."""
    control = Control(cluster)

    def ask(verb: str, **body: Any) -> Awaitable[dict[str, Any]]:
        method, path = {"clock": ("GET", "clock"), "progress": ("GET", "step")}.get(verb, ("POST", verb))
        return control.handle(User("kubernetes-admin", (MASTERS,)), method, PREFIX + path, body)

    return ask


async def counts(cluster: SimCluster) -> list[int]:
    """How many Deployments, ReplicaSets and Pods there are once all is done that takes no time."""
    done = asyncio.get_running_loop().create_future()
    cluster.sim.loop.call_at_end_of_instant(done.set_result, None)
    await done
    return [len((await cluster.client.list(kind)).items) for kind in (DEPLOYMENTS, REPLICA_SETS, PODS)]


async def test_paused_time_moves_by_steps_only(cluster: SimCluster) -> None:
    ask = asking(cluster)
    assert (await ask("pause"))["mode"] == "paused"
    assert (await ask("step", seconds=2.5))["seconds"] == 12.5
    assert (await ask("step", seconds=30))["seconds"] == 42.5
    assert (await ask("clock"))["mode"] == "paused"
    cluster.sim.loop.virtual()


async def test_a_pause_ends_the_wait_for_a_step(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("pause")
    step = asyncio.get_running_loop().create_task(ask("step", seconds=1000))
    await asyncio.sleep(0)
    await ask("pause")
    assert (await step)["seconds"] < 1010
    cluster.sim.loop.virtual()


async def test_a_skip_completes_immediately_and_keeps_the_clock_mode(cluster: SimCluster) -> None:
    ask, loop = asking(cluster), cluster.sim.loop
    assert isinstance(loop, SimLoop)
    loop.pace(1000)
    before = cluster.sim.clock.now()
    skips = [loop.create_task(ask("skip", seconds=3600)) for _ in range(2)]
    first, second = [await skip for skip in skips]
    assert second["mode"] == "running"
    assert 3600 <= first["seconds"] - before < 7200
    assert second["seconds"] - before < 7200
    assert loop.mode is Mode.PACED
    await ask("pause")
    assert (await ask("skip", seconds=5))["mode"] == "paused"
    loop.virtual()


async def test_a_running_clock_cannot_be_stepped(cluster: SimCluster) -> None:
    ask = asking(cluster)
    with pytest.raises(ConflictError, match="run `kubesim pause` before you step"):
        await ask("step", seconds=1)


async def test_a_speed_set_while_paused_counts_from_resume_on(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("pause")
    assert await ask("speed", speed=60) == {
        "mode": "paused",
        "speed": 60.0,
        "date": "2024-01-13T09:00:10Z",
        "seconds": 10.0,
    }
    assert (await ask("resume"))["mode"] == "running"
    assert cluster.sim.loop.speed == 60.0
    cluster.sim.loop.virtual()


@pytest.mark.parametrize("speed", [0, -1, "fast", None, True, 1e9, float("nan")])
async def test_an_invalid_speed_is_rejected(cluster: SimCluster, speed: object) -> None:
    ask = asking(cluster)
    with pytest.raises(BadRequestError, match=r"speed must be a number from 0\.001 to 100000"):
        await ask("speed", speed=speed)


async def test_while_time_is_paused_only_the_api_works(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("pause")
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    assert await counts(cluster) == [1, 0, 0]
    assert (await ask("step", seconds=5))["seconds"] == 15
    assert [pod.object["status"]["phase"] for pod in cluster.all(PODS)] == ["Running", "Running"]
    await cluster.kubectl.run("scale deployment/web --replicas=3")
    assert (await ask("clock"))["seconds"] == 15
    assert await counts(cluster) == [1, 1, 2]  # The step is over, so they wait again.
    await ask("resume")
    cluster.sim.loop.virtual()
    await cluster.run_for(5)
    assert len(cluster.all(PODS)) == 3


async def test_stepping_shows_each_write_from_a_deployment_to_a_running_pod(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("pause")
    await cluster.kubectl.run("create deployment web --image=nginx")
    told = [await ask("step", event=True) for _ in range(12)]
    pod = cluster.all(PODS)[0]
    name, node = pod.name, pod.object["spec"]["nodeName"]
    replica_set = name.rpartition("-")[0]
    story = [
        f"deployment-controller: ReplicaSet {replica_set} is created with 1 replica",
        f"replicaset-controller: Pod {name} is created",
        f"scheduler: Pod {name} is bound to {node}",
        f"kubelet/{node}: Pod {name} is waiting: ContainerCreating",
        f"kubelet/{node}: Pod {name} is Running and ready",
    ]
    written = [answer["written"] for answer in told]
    assert [line for line in written if line in story] == story
    seconds = [answer["seconds"] for answer in told]
    assert seconds[written.index(story[3])] == 10 < seconds[written.index(story[4])]
    await ask("resume")
    cluster.sim.loop.virtual()


async def test_a_new_namespace_accepts_a_pod_while_time_is_paused(cluster: SimCluster) -> None:
    """Admission needs the ServiceAccount of the namespace, so its controller runs even while paused."""
    ask = asking(cluster)
    await ask("pause")
    await cluster.kubectl.run("create namespace shop")
    assert await cluster.kubectl.run("run web --image=nginx -n shop") == ["pod/web created"]
    await ask("resume")
    cluster.sim.loop.virtual()


async def test_a_rejected_write_does_not_count_as_a_step(cluster: SimCluster) -> None:
    """A restarted kubelet tries to create its Node, which already exists."""
    ask = asking(cluster)
    await ask("pause")
    cluster.faults.crash("kubelet/node-1")
    cluster.faults.restart("kubelet/node-1")
    assert await counts(cluster) == [0, 0, 0]
    assert [request.verb for request in cluster.gate.waiting.values()] == ["create"]
    answer = await ask("step", event=True)
    assert answer["written"].startswith("kubelet/node-1: Node node-1 ")
    assert "is created" not in answer["written"]
    await ask("resume")
    cluster.sim.loop.virtual()


async def test_a_step_to_the_next_write_ends_if_there_is_none(cluster: SimCluster) -> None:
    ask = asking(cluster)
    for name in ("controller-manager", "scheduler", "node-1", "node-2", "node-3"):
        cluster.faults.crash(name)
    await ask("pause")
    answer = await ask("step", event=True)
    assert (answer["written"], answer["seconds"]) == ("nothing", 3610)
    await ask("resume")
    cluster.sim.loop.virtual()


@pytest.mark.parametrize("verb", ["step", "skip"])
async def test_a_cancelled_step_stops_the_clock_and_the_components(cluster: SimCluster, verb: str) -> None:
    ask, loop = asking(cluster), cluster.sim.loop
    await ask("pause")
    step = loop.create_task(ask(verb, seconds=1000))
    await asyncio.sleep(5)
    step.cancel()
    await asyncio.gather(step, return_exceptions=True)
    await cluster.kubectl("create deployment web --image=nginx")
    assert await counts(cluster) == [1, 0, 0]
    before = (await ask("clock"))["seconds"]
    await ask("step", seconds=2)
    woken = loop.create_future()
    Timer(0.05, loop.call_soon_threadsafe, (woken.set_result, None)).start()
    await woken
    assert (before, (await ask("clock"))["seconds"]) == (15, 17)
    await ask("resume")
    loop.virtual()


async def test_cancelling_one_step_lets_another_finish(cluster: SimCluster) -> None:
    ask, loop = asking(cluster), cluster.sim.loop
    await ask("pause")
    long, short = (loop.create_task(ask("step", seconds=seconds)) for seconds in (1000, 20))
    await asyncio.sleep(5)
    long.cancel()
    assert (await short)["seconds"] == 30
    await ask("resume")
    loop.virtual()


PROBED = {"name": "p", "image": "busybox", "command": ["sleep", "infinity"]}
EXEC_PROBE = {"spec": {"containers": [PROBED | {"livenessProbe": {"exec": {"command": ["true"]}}}]}}


@pytest.mark.parametrize(
    ("command", "obstacles"),
    [
        ("run p --image=nginx", []),
        (f"run p --image=busybox --overrides='{json.dumps(EXEC_PROBE)}'", ["the exec liveness probe of pod/p"]),
        (
            "run p --image=busybox -- sh -c 'while true; do wget -qO- web; sleep 5; done'",
            ["the program in container p of pod/p"],
        ),
    ],
)
async def test_a_step_reports_its_progress_and_what_prevents_skipping(
    cluster: SimCluster, command: str, obstacles: list[str]
) -> None:
    ask, loop = asking(cluster), cluster.sim.loop
    await cluster.kubectl(command)
    await ask("pause")
    assert await ask("progress") == {}
    step = loop.create_task(ask("step", seconds=1000))
    await loop.sleep_period(200, lambda: False)  # An ordinary timer would count as activity.
    assert await ask("progress") == {"seconds": 1000, "done": 200, "obstacles": obstacles}
    await ask("resume")
    await step
    loop.virtual()


async def test_a_step_names_the_object_that_keeps_changing(cluster: SimCluster) -> None:
    ask, loop = asking(cluster), cluster.sim.loop
    await cluster.kubectl("create configmap a -n kube-system")
    await cluster.run_for(60)
    await ask("pause")
    step = loop.create_task(ask("step", seconds=1000))
    await loop.sleep_period(100, lambda: False)
    await cluster.kubectl("label configmap a b=c -n kube-system")
    await loop.sleep_period(15, lambda: False)  # Heartbeats are written in the meantime.
    assert (await ask("progress"))["obstacles"] == ["recent changes to configmap/a in namespace kube-system"]
    await ask("resume")
    await step
    loop.virtual()


async def test_a_step_during_a_fast_forward_is_rejected(cluster: SimCluster) -> None:
    ask = asking(cluster)
    results = await asyncio.gather(ask("skip", seconds=1), ask("step", seconds=2), return_exceptions=True)
    await ask("resume")
    await ask("speed", speed=1000)
    assert isinstance(results[1], ConflictError)
