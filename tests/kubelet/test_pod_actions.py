"""What a kubelet does next for a Pod: a pure decision."""

from typing import Any

import msgspec
import pytest

from kubesim.api.image_names import normalised
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.containers.behaviour import Behaviour
from kubesim.kubelet.pod_actions import PodActions, compute_pod_actions
from kubesim.runtime.cri import Container, ContainerState, RuntimePod, Sandbox


def spec(containers: str = "a b", init: Any = (), policy: str = "Always") -> PodSpec:
    raw = {
        "restartPolicy": policy,
        "containers": [{"name": name, "image": "nginx:1"} for name in containers.split()],
        "initContainers": list(init),
    }
    return msgspec.convert(raw, PodSpec)


def container(name: str, state: str = "running", code: int = 0, *, sandbox: str = "s0") -> Container:
    image = normalised("nginx:1")
    return Container(
        f"id-{name}", name, "uid", sandbox, 0, image, image, Behaviour(), ContainerState(state), exit_code=code,
        spec=ContainerSpec(name=name, image="nginx:1"),
    )  # fmt: skip


def pod(*containers: Container, ready: bool = True, attempt: int = 0) -> RuntimePod:
    return RuntimePod([Sandbox(f"s{attempt}", "uid", attempt, "10.0.0.2", ready)], list(containers))


def names(actions: PodActions) -> dict[str, Any]:
    """Only what is to be done."""
    done: dict[str, Any] = {}
    if actions.create_sandbox:
        done["sandbox"] = actions.attempt
    for field in ("start_init", "start"):
        if value := getattr(actions, field):
            done[field] = " ".join(each.name for each in value)
    if actions.kill:
        done["kill"] = " ".join(each.container.name for each in actions.kill)
    if actions.kill_pod:
        done["kill_pod"] = True
    return done


def test_a_new_pod_gets_a_sandbox_and_then_all_its_containers() -> None:
    assert names(compute_pod_actions(spec(), RuntimePod(), {}, {})) == {"sandbox": 0, "start": "a b"}
    assert names(compute_pod_actions(spec(), pod(), {}, {})) == {"start": "a b"}


def test_a_running_pod_needs_no_action() -> None:
    assert names(compute_pod_actions(spec(), pod(container("a"), container("b")), {}, {})) == {}


@pytest.mark.parametrize(
    ("policy", "code", "restarts"),
    [("Always", 0, True), ("Always", 1, True), ("OnFailure", 0, False), ("OnFailure", 1, True), ("Never", 1, False)],
)
def test_the_restart_policy_decides_whether_an_exited_container_restarts(
    policy: str, code: int, restarts: bool
) -> None:
    actions = compute_pod_actions(spec(policy=policy), pod(container("a"), container("b", "exited", code)), {}, {})
    assert names(actions) == ({"start": "b"} if restarts else {})


def test_the_pod_is_killed_when_all_containers_have_exited_and_none_will_restart() -> None:
    dead = pod(container("a", "exited"), container("b", "exited"))
    assert names(compute_pod_actions(spec(policy="Never"), dead, {}, {})) == {"kill_pod": True}


def test_a_dead_sandbox_is_replaced_and_counted() -> None:
    lost = pod(container("a", "exited", 255), container("b", "exited", 255), ready=False)
    assert names(compute_pod_actions(spec(), lost, {}, {})) == {"sandbox": 1, "start": "a b"}
    assert names(compute_pod_actions(spec(policy="Never"), lost, {}, {})) == {"kill_pod": True}


def test_a_failed_liveness_probe_restarts_only_its_container() -> None:
    actions = compute_pod_actions(spec(), pod(container("a"), container("b")), {}, {"id-b": "liveness"})
    assert names(actions) == {"kill": "b", "start": "b"}
    assert actions.kill[0].message == "Container b failed liveness probe, will be restarted"


def test_a_changed_image_restarts_the_container() -> None:
    changed = spec()
    changed = msgspec.structs.replace(
        changed, containers=(msgspec.structs.replace(changed.containers[0], image="nginx:2"), changed.containers[1])
    )
    actions = compute_pod_actions(changed, pod(container("a"), container("b")), {}, {})
    assert names(actions) == {"kill": "a", "start": "a"}
    assert actions.kill[0].message == "Container a definition changed, will be restarted"


INIT = [{"name": "i", "image": "nginx:1"}, {"name": "j", "image": "nginx:1"}]
SIDECAR = [{"name": "s", "image": "nginx:1", "restartPolicy": "Always"}, {"name": "j", "image": "nginx:1"}]


def test_init_containers_run_one_after_another_before_all_others() -> None:
    plan = spec(init=INIT)
    assert names(compute_pod_actions(plan, RuntimePod(), {}, {})) == {"sandbox": 0, "start_init": "i"}
    assert names(compute_pod_actions(plan, pod(container("i")), {}, {})) == {}
    done = container("i", "exited")
    assert names(compute_pod_actions(plan, pod(done), {}, {})) == {"start_init": "j"}
    assert names(compute_pod_actions(plan, pod(done, container("j", "exited")), {}, {})) == {"start": "a b"}


def test_a_failed_init_container_is_retried_unless_the_restart_policy_is_never() -> None:
    failed = pod(container("i", "exited", 1))
    assert names(compute_pod_actions(spec(init=INIT), failed, {}, {})) == {"start_init": "i"}
    assert names(compute_pod_actions(spec(init=INIT, policy="Never"), failed, {}, {})) == {}


def test_after_a_reboot_init_containers_run_again() -> None:
    lost = pod(container("i", "exited"), container("j", "exited"), container("a", "exited", 255), ready=False)
    assert names(compute_pod_actions(spec("a", init=INIT), lost, {}, {})) == {"sandbox": 1, "start_init": "i"}
    fresh = RuntimePod([Sandbox("s1", "uid", 1, "ip")], [*lost.containers, container("i", "exited", sandbox="s1")])
    assert names(compute_pod_actions(spec("a", init=INIT), fresh, {}, {})) == {"start_init": "j"}


def test_a_sidecar_blocks_later_containers_only_until_it_has_started() -> None:
    plan = spec("a", init=SIDECAR)
    running = pod(container("s"))
    assert names(compute_pod_actions(plan, running, {"s": False}, {})) == {}
    assert names(compute_pod_actions(plan, running, {"s": True}, {})) == {"start_init": "j"}
    started = pod(container("s"), container("j", "exited"))
    assert names(compute_pod_actions(plan, started, {}, {})) == {"start": "a"}


def test_an_exited_sidecar_restarts_while_the_other_containers_run() -> None:
    """A sidecar restarts regardless of the Pod's restart policy."""
    plan = spec("a", init=SIDECAR, policy="Never")
    state = pod(container("s", "exited", 1), container("j", "exited"), container("a"))
    assert names(compute_pod_actions(plan, state, {}, {})) == {"start_init": "s"}
