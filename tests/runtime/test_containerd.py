"""The simulated containerd: sandboxes, containers, images, and what a power cut leaves."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

import msgspec
import pytest

from kubesim.api.session import Session, session_pair
from kubesim.api.views import Container
from kubesim.api.views.core_container import EphemeralContainer
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.container import Container as Instance
from kubesim.containers.profile import HOLLOW, PLAUSIBLE, Profile
from kubesim.containers.program import ResourceUse
from kubesim.runtime import CriDockerd, HttpRequest, SimulatedRuntime
from kubesim.runtime.containerd import Containerd
from kubesim.runtime.cri import (
    ContainerEnvironment,
    ContainerState,
    CriError,
    ExecError,
    ExecProbeResult,
    SandboxConfig,
)
from kubesim.runtime.port_forward import parse_request
from kubesim.sim import Simulation

EXACT = msgspec.structs.replace(PLAUSIBLE, sandbox_seconds=(0.5, 0.5), create_seconds=0.1)
SANDBOX = SandboxConfig("uid-1", "default", "web")


def runtime(sim: Simulation, profile: Profile = EXACT) -> Containerd:
    return Containerd(sim, "node-1", profile, pod_cidr="10.244.1.0/24", present_images=["nginx:1.27", "busybox:1.36"])


async def test_a_container_runs_after_the_sandbox_create_and_start_calls(sim: Simulation) -> None:
    containerd = runtime(sim)
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    assert (sim.clock.now(), sandbox.ip, len(sandbox.id)) == (0.5, "10.244.1.2", 64)
    container = await containerd.create_container(sandbox, Container(name="c", image="nginx:1.27"), 0)
    assert (sim.clock.now(), container.state) == (0.6, ContainerState.CREATED)
    await containerd.start_container(container)
    assert (sim.clock.now(), container.state) == (0.8, ContainerState.RUNNING)
    assert containerd.pod_status("uid-1").latest("c") is container
    assert containerd.pods() == ("uid-1",)


async def test_creating_a_container_does_not_pull_its_image(sim: Simulation) -> None:
    containerd = runtime(sim)
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    with pytest.raises(CriError, match="code = NotFound"):
        await containerd.create_container(sandbox, Container(name="c", image="redis:7"), 0)


async def test_listeners_are_notified_of_an_exit(sim: Simulation) -> None:
    containerd = runtime(sim)
    heard: list[tuple[float, ContainerState]] = []
    unsubscribe = containerd.subscribe(lambda _, container: heard.append((sim.clock.now(), container.state)))
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    spec = Container(name="c", image="busybox:1.36", command=("sh", "-c", "sleep 5; exit 3"))
    container = await containerd.create_container(sandbox, spec, 0)
    await containerd.start_container(container)
    await asyncio.sleep(10)
    assert heard == [(0.8, ContainerState.RUNNING), (5.8, ContainerState.EXITED)]
    assert (container.exit_code, container.reason, container.finished_at) == (3, "Error", "2024-01-13T09:00:05Z")
    unsubscribe()


@pytest.mark.parametrize(
    ("behaviour", "timeout", "code", "seconds"),
    [
        (Behaviour(stop_seconds=3.0), 30.0, 0, 3.0),
        (Behaviour(stop_seconds=3.0, stop_exit_code=143), 30.0, 143, 3.0),
        (Behaviour(stop_seconds=60.0), 30.0, 137, 30.0),
        (Behaviour(stop_seconds=None), 30.0, 137, 30.0),
    ],
)
async def test_sigkill_follows_sigterm(
    sim: Simulation, behaviour: Behaviour, timeout: float, code: int, seconds: float
) -> None:
    containerd = runtime(sim, msgspec.structs.replace(EXACT, behaviours={"nginx": behaviour}))
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    container = await containerd.create_container(sandbox, Container(name="c", image="nginx:1.27"), 0)
    await containerd.start_container(container)
    began = sim.clock.now()
    await containerd.stop_container(container, timeout)
    assert sim.clock.now() - began == pytest.approx(seconds)
    assert (container.state, container.exit_code) == (ContainerState.EXITED, code)


async def test_only_one_dead_container_is_kept(sim: Simulation) -> None:
    """This is why `kubectl logs --previous` goes back exactly one restart."""
    containerd = runtime(sim)
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    spec = Container(name="c", image="busybox:1.36", command=("true",))
    for attempt in range(4):
        await containerd.start_container(await containerd.create_container(sandbox, spec, attempt))
    pod = containerd.pod_status("uid-1")
    assert [container.attempt for container in pod.containers] == [2, 3]
    previous = pod.previous("c")
    assert previous is not None
    assert previous.attempt == 2


async def test_after_a_power_cut_containers_are_listed_as_exited(sim: Simulation) -> None:
    """After a reboot, containerd reports exit code 255 and reason Unknown."""
    containerd = runtime(sim)
    boot_id = containerd.boot_id
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    spec = Container(name="c", image="busybox:1.36", command=("sleep", "5"))
    container = await containerd.create_container(sandbox, spec, 0)
    await containerd.start_container(container)
    containerd.power_off()
    await asyncio.sleep(10)
    assert (container.state, container.exit_code, container.reason) == (ContainerState.EXITED, 255, "Unknown")
    assert not sandbox.ready
    assert containerd.boot_id != boot_id


async def test_a_hollow_runtime_loses_all_state(sim: Simulation) -> None:
    """The runtime of a hollow node is part of its kubelet process."""
    containerd = runtime(sim, HOLLOW)
    await containerd.run_pod_sandbox(SANDBOX)
    containerd.power_off()
    assert containerd.pods() == ()


async def test_pod_ips_are_allocated_round_robin(sim: Simulation) -> None:
    containerd = runtime(sim, HOLLOW)
    first = await containerd.run_pod_sandbox(SANDBOX)
    await containerd.stop_pod_sandbox(first)
    second = await containerd.run_pod_sandbox(SandboxConfig("uid-2", "default", "b"))
    on_host = await containerd.run_pod_sandbox(SandboxConfig("uid-3", "default", "c", host_network=True))
    assert (first.ip, second.ip, on_host.ip) == ("10.244.1.2", "10.244.1.3", "")


async def start_script(service: SimulatedRuntime, script: str, name: str = "c", **fields: Any) -> Instance:
    sandbox = service.pod_status("uid-1").sandbox() or await service.run_pod_sandbox(SANDBOX)
    kind = EphemeralContainer if "target_container_name" in fields else Container
    spec = kind(name=name, image="busybox:1.36", command=("sh", "-c", script), **fields)
    container = await service.create_container(sandbox, spec, 0)
    await service.start_container(container)
    return container


async def output_of(serve: Callable[[Session], Awaitable[None]]) -> str:
    theirs, ours = session_pair()
    await serve(ours)
    ours.finish()
    data = b""
    while (frame := await theirs.receive()) is not None:
        data += frame.data
    return data.decode()


async def test_a_sandbox_fails_while_all_pod_ips_are_in_use(sim: Simulation) -> None:
    containerd = runtime(sim)
    containerd.update_pod_cidr("10.244.1.0/30")
    first = await containerd.run_pod_sandbox(SANDBOX)
    with pytest.raises(CriError, match=r"no IP addresses available in range set: 10\.244\.1\.1-10\.244\.1\.2$"):
        await containerd.run_pod_sandbox(SANDBOX)
    await containerd.stop_pod_sandbox(first)
    assert (await containerd.run_pod_sandbox(SANDBOX)).ip == first.ip


async def test_a_shutdown_continues_when_its_stop_call_is_cancelled_and_repeated(sim: Simulation) -> None:
    containerd = runtime(sim, msgspec.structs.replace(EXACT, behaviours={"busybox": Behaviour(stop_seconds=10.0)}))
    container = await start_script(containerd, "sleep 99")
    began = sim.clock.now()
    first = asyncio.ensure_future(containerd.stop_container(container, 30))
    await asyncio.sleep(7)
    first.cancel()
    await containerd.stop_container(container, 5)
    assert (container.exit_code, sim.clock.now() - began) == (0, pytest.approx(10))


async def test_a_followed_log_completes_a_line_that_is_written_in_pieces(sim: Simulation) -> None:
    containerd = runtime(sim)
    container = await start_script(containerd, "printf a; sleep 1; printf b; sleep 1; echo c; echo d")
    reader = containerd.read_log(container, ContainerEnvironment(), {"timestamps": True})
    lines = (await output_of(partial(reader.send, follow=True))).splitlines()
    assert [line.partition("Z ")[2] for line in lines] == ["abc", "d"]


async def test_an_exec_session_is_killed_when_its_container_exits(sim: Simulation) -> None:
    containerd = runtime(sim)
    container = await start_script(containerd, "sleep 5; exit 3")
    serve = partial(containerd.exec, container, ["sleep", "99"], ContainerEnvironment(), stdin=False, tty=False)
    assert '"message":"137"' in await output_of(serve)


async def test_an_exec_session_with_a_terminal_has_the_variable_term(sim: Simulation) -> None:
    containerd = runtime(sim)
    container = await start_script(containerd, "sleep 5")
    for tty in (True, False):
        serve = partial(containerd.exec, container, ["env"], ContainerEnvironment(), stdin=False, tty=tty)
        assert ("TERM=xterm" in await output_of(serve)) == tty


async def test_a_hook_does_not_outlive_its_container(sim: Simulation) -> None:
    containerd = runtime(sim)
    container = await start_script(containerd, "sleep 5")
    result = await containerd.exec_sync(container, ["sleep", "99"], ContainerEnvironment())
    assert (result.exit_code, sim.clock.now()) == (137, 5.8)
    with pytest.raises(ExecError, match="container is in CONTAINER_EXITED state"):
        await containerd.exec_sync(container, ["true"], ContainerEnvironment())


async def test_attaching_without_stdin_does_not_end_a_shell(sim: Simulation) -> None:
    containerd = runtime(sim)
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    container = await containerd.create_container(sandbox, Container(name="c", image="busybox:1.36", stdin=True), 0)
    await containerd.start_container(container)
    task = asyncio.ensure_future(containerd.attach(container, ContainerEnvironment(), session_pair()[1], stdin=False))
    await asyncio.sleep(5)
    task.cancel()
    assert container.state is ContainerState.RUNNING


async def test_a_debug_container_needs_a_running_target(sim: Simulation) -> None:
    containerd = runtime(sim)
    await start_script(containerd, "sleep 5")
    with_target = await start_script(containerd, "sleep 99", "a", target_container_name="c")
    without_target = await start_script(containerd, "sleep 99", "b", target_container_name="")
    await asyncio.sleep(5)
    assert (with_target.exit_code, without_target.state) == (137, ContainerState.RUNNING)
    with pytest.raises(CriError, match=r"invalid target container: .* is not running - in state CONTAINER_EXITED"):
        await start_script(containerd, "sleep 99", "d", target_container_name="c")


async def test_any_process_can_write_the_termination_message(sim: Simulation) -> None:
    containerd = runtime(sim)
    by_script = await start_script(containerd, "hostname > /dev/termination-log", "a")
    by_hook = await start_script(containerd, "sleep 5")
    await containerd.exec_sync(by_hook, ["sh", "-c", "echo why > /dev/termination-log"], ContainerEnvironment())
    await asyncio.sleep(6)
    assert (by_script.message, by_hook.message) == ("web\n", "why\n")


async def test_a_long_termination_message_keeps_its_end(sim: Simulation) -> None:
    container = await start_script(runtime(sim), "seq 1100 > /dev/termination-log")
    await asyncio.sleep(1)
    assert (len(container.message), container.message[-5:]) == (4096, "1100\n")


async def test_the_memory_of_programs_counts_towards_the_limit_of_the_pod(sim: Simulation) -> None:
    containerd = runtime(sim)
    await containerd.run_pod_sandbox(msgspec.structs.replace(SANDBOX, limits={"memory": "100Mi"}))
    containers = [await start_script(containerd, "sleep 99", name) for name in "ab"]
    for container, mebibytes, reason in zip(containers, (70, 50), ("", "OOMKilled"), strict=True):
        containerd.control(container, ResourceUse(0, mebibytes << 20))
        await asyncio.sleep(1)
        assert [each.reason for each in containers] == [reason, ""]


async def test_a_probe_has_empty_input(sim: Simulation) -> None:
    containerd = runtime(sim)
    assert containerd.probe_exec(await start_script(containerd, "sleep 9"), ["grep", "x"]) == ExecProbeResult(1, "", 0)


async def test_only_containerd_reports_a_missing_program_as_an_error_of_the_call(sim: Simulation) -> None:
    docker = CriDockerd(sim, "node-2", EXACT, pod_cidr="10.244.2.0/24", present_images=["busybox:1.36"])
    for service, code in ((runtime(sim), 0), (docker, 127)):
        result = service.probe_exec(await start_script(service, "sleep 9"), ["curl"])
        assert isinstance(result, ExecProbeResult)
        assert (result.code, bool(result.error)) == (code, not code)


async def test_a_proxied_request_takes_the_response_time(sim: Simulation) -> None:
    containerd = runtime(sim, msgspec.structs.replace(EXACT, behaviours={"nginx": Behaviour(answer_seconds=2.0)}))
    sandbox = await containerd.run_pod_sandbox(SANDBOX)
    await containerd.start_container(
        await containerd.create_container(sandbox, Container(name="c", image="nginx:1.27"), 0)
    )
    began = sim.clock.now()
    assert await containerd.answer_http("uid-1", 80, HttpRequest("GET", "/", {})) is not None
    assert sim.clock.now() - began == pytest.approx(2)


def test_port_forwarding_ignores_a_content_length_that_is_not_a_number() -> None:
    assert parse_request(b"GET / HTTP/1.1\r\nContent-Length: \xb2\r\n\r\n") is not None
