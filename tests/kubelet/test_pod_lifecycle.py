"""The lifecycle of a Pod on a node, from binding to deletion, at exact times."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.errors import ServiceUnavailableError
from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
SLEEPER = [{"name": "c", "image": "busybox:1.36", "command": ["sleep", "3600"]}]


def story(world: Any, name: str = "web") -> list[tuple[float, str, str]]:
    """(second, phase, Ready) whenever phase or readiness changed; "gone" at the end."""
    told: list[tuple[float, str, str]] = []
    for second, kind, pod in world.history(name):
        status = pod["status"]
        ready = next((each["status"] for each in status["conditions"] if each["type"] == "Ready"), "")
        entry = (round(second, 3), "gone" if kind == "DELETED" else status["phase"], ready)
        if not told or told[-1][1:] != entry[1:]:
            told.append(entry)
    return told


async def test_a_pod_runs_after_sandbox_creation_image_pull_and_container_start(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    await world.run_until(1)
    world.bind()
    await world.run_until(10)
    assert story(world) == [(1.0, "Pending", ""), (1.0, "Pending", "False"), (1.8, "Running", "True")]
    assert world.events("web") == [
        (
            1.5, "Normal", "Pulled",
            'Container image "nginx:1.27" already present on machine and can be accessed by the pod',
        ),
        (1.6, "Normal", "Created", "Container created"),
        (1.8, "Normal", "Started", "Container started"),
    ]  # fmt: skip
    event = next(
        stored.object for *_, stored in world.api.log if stored.object["kind"] == "Event" and stored.name[0] == "w"
    )
    assert event["involvedObject"]["fieldPath"] == "spec.containers{c}"
    assert event["source"] == {"component": "kubelet", "host": "node-1"}


async def test_an_unchanged_pod_has_no_task_timer_or_writes(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(100)
    writes = len(world.history())
    (pod,) = world.kubelet.pods.values()
    assert (pod.task, pod.timer) == (None, None)
    await world.run_until(4000)
    assert len(world.history()) == writes


async def test_a_missing_image_is_pulled_first(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("first", [{"name": "c", "image": "redis:7"}])
    await world.run_until(10)
    world.bind("second", [{"name": "c", "image": "redis:7"}])
    await world.run_until(20)
    assert story(world, "first")[-1][0] == pytest.approx(0.5 + 0.15 + (45 - 28) / 80 + 0.3, abs=0.001)
    assert story(world, "second")[-1] == (10.8, "Running", "True")
    assert [message for *_, message in world.events("first")][:2] == [
        'Pulling image "redis:7"',
        'Successfully pulled image "redis:7" in 362ms (362ms including waiting). Image size: 45000000 bytes.',
    ]


async def test_a_deleted_pod_is_removed_after_its_containers_stop_and_its_status_is_sent(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(10)
    await world.delete()
    await world.run_until(20)
    assert story(world)[-2:] == [(10.1, "Succeeded", "False"), (10.2, "gone", "False")]
    assert world.events("web")[-1] == (10.0, "Normal", "Killing", "Stopping container c")
    deletion = [request for _, request in world.api.requests if request.verb == "delete"][-1]
    assert deletion.body["gracePeriodSeconds"] == 0
    assert deletion.body["preconditions"] == {"uid": world.history()[0][2]["metadata"]["uid"]}
    assert world.kubelet.pods == {}
    assert world.runtime.pods() == ()


async def test_a_terminating_pod_reports_the_new_observed_generation(sim: Simulation, new_world: NewWorld) -> None:
    """Deletion increments the Pod's generation."""
    world = new_world(sim)
    world.bind(containers=SLEEPER)
    await world.run_until(10)
    await world.delete()
    await world.run_until(11)
    assert world.status()["observedGeneration"] == 2
    assert world.condition("Ready")["status"] == "True"  # Still serving.


@pytest.mark.parametrize(
    "command",
    [["sleep", "3600"], ["sh", "-c", "trap '' TERM; while true; do sleep 1; done"], ["perl", "-e", "sleep"]],
)
async def test_a_process_that_ignores_sigterm_is_killed_after_the_grace_period(
    sim: Simulation, new_world: NewWorld, command: list[str]
) -> None:
    world = new_world(sim)
    containers = [{"name": "c", "image": "nginx:1.27", "command": command}]
    world.bind(containers=containers, terminationGracePeriodSeconds=20)
    await world.run_until(10)
    await world.delete()
    await world.run_until(60)
    assert story(world)[-2:] == [(30.0, "Failed", "False"), (30.1, "gone", "False")]
    last = world.history()[-1][2]["status"]["containerStatuses"][0]["state"]["terminated"]
    assert (last["exitCode"], last["reason"]) == (137, "Error")


async def test_a_second_delete_can_shorten_the_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=SLEEPER)
    await world.run_until(10)
    await world.delete()
    await world.run_until(15)
    await world.delete(grace=5)
    await world.run_until(60)
    assert story(world)[-1] == (20.1, "gone", "False")


async def test_a_forced_deletion_does_not_wait_but_still_stops_the_container(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=SLEEPER)
    await world.run_until(10)
    await world.delete(grace=0)
    await world.run_until(10.5)
    assert world.pod() is None
    assert len(world.runtime.pods()) == 1
    await world.run_until(20)
    assert world.runtime.pods() == ()
    assert story(world)[-1] == (10.0, "gone", "True")
    assert sim.clock.now() == 20.0


async def test_a_pod_deleted_while_it_is_pulling_does_not_wait_for_the_pull(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=[{"name": "c", "image": "mysql:8"}])
    await world.run_until(1)
    await world.delete()
    await world.run_until(5)
    assert story(world)[-1][:2] == (1.1, "gone")


async def test_a_pod_with_restart_policy_never_or_on_failure_completes(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    job = [{"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 5"]}]
    world.bind("done", job, restartPolicy="OnFailure")
    failing = [{"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 5; exit 4"]}]
    world.bind("failed", failing, restartPolicy="Never")
    await world.run_until(60)
    assert story(world, "done")[-2:] == [(0.8, "Running", "True"), (5.8, "Succeeded", "False")]
    assert story(world, "failed")[-1] == (5.8, "Failed", "False")
    assert world.condition("Ready", "done")["reason"] == "PodCompleted"
    sandbox = world.condition("PodReadyToStartContainers", "done")
    assert (sandbox["status"], sandbox["reason"]) == ("False", "PodSandboxNotReady")
    assert sandbox["message"] == "pod sandbox is not ready"
    await world.delete("done", grace=30)
    await world.run_until(70)
    assert world.pod("done") is None


async def test_containers_of_one_pod_stop_together(sim: Simulation, new_world: NewWorld) -> None:
    """The grace period applies to the whole Pod, not to each container."""
    world = new_world(sim)
    world.bind(containers=[{**SLEEPER[0], "name": "a"}, {**SLEEPER[0], "name": "b"}], terminationGracePeriodSeconds=10)
    await world.run_until(10)
    await world.delete()
    await world.run_until(60)
    assert story(world)[-1][:2] == (20.1, "gone")


async def test_active_deadline_seconds_fails_a_pod_with_deadline_exceeded(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(activeDeadlineSeconds=30)
    await world.run_until(60)
    assert story(world)[-1] == (30.1, "Failed", "False")
    assert (world.status()["reason"], world.status()["message"]) == (
        "DeadlineExceeded", "Pod was active on the node longer than the specified deadline",
    )  # fmt: skip
    assert "DeadlineExceeded" in world.reasons()


async def test_a_changed_image_restarts_the_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(10)
    pod = world.pod()
    changed = {**pod, "spec": {**pod["spec"], "containers": [{"name": "c", "image": "redis:7"}]}}
    world.api.put(PODS, {**changed, "metadata": {**pod["metadata"], "generation": 2}})
    await world.run_until(30)
    assert world.container()["image"] == "docker.io/library/redis:7"
    assert world.container()["restartCount"] == 1
    assert (10.0, "Normal", "Killing", "Container c definition changed, will be restarted") in world.events("web")


@pytest.mark.parametrize(
    "conditions", [[], [{"type": "DisruptionTarget", "status": "True", "lastTransitionTime": "x"}]]
)
async def test_conditions_set_by_other_components_are_preserved(
    sim: Simulation, new_world: NewWorld, conditions: list[dict[str, Any]]
) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(5)
    pod = world.pod()
    merged = conditions + pod["status"]["conditions"]
    world.api.put(PODS, {**pod, "status": {**pod["status"], "conditions": merged}})
    await world.run_until(10)
    await world.delete()
    await world.run_until(10.15)
    assert [each["type"] for each in world.status()["conditions"]] == [
        *(each["type"] for each in conditions),
        "PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled",
    ]  # fmt: skip


async def test_the_final_status_precedes_the_removal_after_a_slow_patch(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(5)
    await world.delete()
    sim.network.link("kubelet/node-1", "apiserver").latency_seconds = 5
    await world.run_until(30)
    assert [step[:2] for step in story(world)[-2:]] == [(15, "Succeeded"), (20, "gone")]


async def test_a_status_that_changes_back_is_sent_after_a_lost_response(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probe = {"exec": {"command": ["cat", "/tmp/ok"]}, "periodSeconds": 1, "failureThreshold": 1}
    script = "touch /tmp/ok; sleep 10; rm /tmp/ok; sleep 5; touch /tmp/ok; sleep 3600"
    world.bind(containers=[{**SLEEPER[0], "command": ["sh", "-c", script], "readinessProbe": probe}])
    await world.run_until(10)
    sim.network.link("apiserver", "kubelet/node-1").partitioned = True
    await world.run_until(13)
    sim.network.link("apiserver", "kubelet/node-1").partitioned = False
    sim.network.tidy()
    assert not world.container()["ready"]
    await world.run_until(45)  # The patch times out after 30 s.
    assert world.container()["ready"]
    assert world.condition("Ready")["status"] == "True"


async def test_the_reason_of_a_failure_waits_for_the_terminal_phase(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=SLEEPER, activeDeadlineSeconds=5)
    await world.run_until(10)
    await world.delete(grace=10)
    await world.run_until(30)
    reasons = {(pod["status"]["phase"], pod["status"].get("reason")) for _, _, pod in world.history()}
    assert reasons == {("Pending", None), ("Running", None), ("Failed", "DeadlineExceeded")}


async def test_a_retried_status_keeps_the_terminal_phase_in_the_api(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=SLEEPER)
    await world.run_until(5)
    world.api.failing = lambda request: ServiceUnavailableError("later") if request.verb == "patch" else None
    await world.delete(grace=30)
    await world.run_until(6)
    *_, (_, _, pod) = world.history()
    world.api.put(PODS, with_fields(pod, {"phase": "Failed"}, "status"))
    world.api.failing = lambda _: None
    await world.run_until(20)
    assert world.status()["phase"] == "Failed"


async def test_container_statuses_are_sorted_by_name(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    containers = [SLEEPER[0] | {"name": "z", "command": ["false"]}, SLEEPER[0] | {"name": "a", "command": ["true"]}]
    world.bind(containers=containers, restartPolicy="Never")
    await world.run_until(5)
    assert [each["name"] for each in world.status()["containerStatuses"]] == ["a", "z"]
    assert sim.decisions.latest("Pod default/web", "kubelet.termination", "").values["container"] == "z"


async def test_a_pod_is_not_ready_as_soon_as_its_deadline_is_exceeded(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=SLEEPER, activeDeadlineSeconds=5)
    await world.run_until(40)
    assert story(world)[-2:] == [(5.0, "Running", "False"), (35.0, "Failed", "False")]


async def test_a_terminal_phase_from_another_client_stops_the_containers(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(5)
    world.patch(status={"phase": "Failed"})
    await world.run_until(100)
    assert "terminated" in world.container()["state"]
    assert [phase for second, phase, _ in story(world) if second >= 5] == ["Failed", "Failed"]


async def test_ready_is_restored_if_another_condition_changes_with_it(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind()
    await world.run_until(5)
    world.patch(status={"conditions": [{"type": "Ready", "status": "False"}, {"type": "Other", "status": "True"}]})
    await world.run_until(20)
    assert story(world)[-1] == (15.0, "Running", "True")


async def test_a_rejected_pod_has_a_start_time_and_no_conditions(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(overhead={"cpu": "100"})
    await world.run_until(5)
    assert "startTime" in world.status()
    assert not world.status().get("conditions")


async def test_a_host_network_pod_has_its_ip_before_its_sandbox(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(hostNetwork=True)
    await world.run_until(0.2)
    assert world.status()["podIP"] == world.node.internal_ip()


async def test_only_a_created_container_has_allocated_resources(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=[SLEEPER[0] | {"resources": {"requests": {"cpu": "1"}}}])
    await world.run_until(0.2)
    assert "allocatedResources" not in world.container()
    await world.run_until(1)
    assert world.container()["allocatedResources"] == {"cpu": "1"}


async def test_the_status_shows_recursive_read_only_mounts(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    modes = ("Enabled", "IfPossible", "Disabled")
    mounts = [{"name": "v", "mountPath": f"/{mode}", "readOnly": True, "recursiveReadOnly": mode} for mode in modes]
    world.bind(containers=[SLEEPER[0] | {"volumeMounts": mounts}], volumes=[{"name": "v", "emptyDir": {}}])
    await world.run_until(2)
    assert [each["recursiveReadOnly"] for each in world.container()["volumeMounts"]] == [
        "Enabled",
        "Enabled",
        "Disabled",
    ]


async def test_a_readiness_gate_can_name_the_initialized_condition(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(readinessGates=[{"conditionType": "Initialized"}])
    await world.run_until(2)
    assert world.condition("Ready")["status"] == "True"


async def test_a_completed_pod_has_no_pending_resize(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    container = SLEEPER[0] | {"command": ["sleep", "5"], "resources": {"requests": {"cpu": "1"}}}
    world.bind(containers=[container], restartPolicy="Never")
    await world.run_until(2)
    world.patch(spec={"containers": [container | {"resources": {"requests": {"cpu": "100"}}}]})
    await world.run_until(3)
    assert world.condition("PodResizePending")
    await world.run_until(10)
    assert "PodResizePending" not in [each["type"] for each in world.status()["conditions"]]


async def test_a_restart_for_a_new_image_is_not_attributed_to_restart_policy_never(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(restartPolicy="Never")
    await world.run_until(2)
    world.patch(spec={"containers": SLEEPER})
    await world.run_until(5)
    assert sim.decisions.latest("Pod default/web", "kubelet.restart", "c").values["policy"] == "definition has changed"


async def test_a_missing_config_map_is_reported_before_run_as_non_root(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    container = SLEEPER[0] | {"envFrom": [{"configMapRef": {"name": "settings"}}]}
    world.bind(containers=[container], securityContext={"runAsNonRoot": True})
    await world.run_until(3)
    assert world.container()["state"]["waiting"]["message"] == 'configmap "settings" not found'
