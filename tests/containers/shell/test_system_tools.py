"""Tools for inspecting a container: system information, pipelines, and the clients of well-known programs."""

import msgspec
import pytest

from kubesim.api.session import session_pair
from kubesim.api.views import Container
from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import Signal, Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.files import Files
from kubesim.containers.terminal import Terminal
from kubesim.runtime import PLAUSIBLE, Containerd
from kubesim.runtime.cri import Container as Started
from kubesim.runtime.cri import ContainerState, SandboxConfig
from kubesim.sim import Simulation

EXACT = msgspec.structs.replace(PLAUSIBLE, sandbox_seconds=(0.5, 0.5), create_seconds=0.1)
NAMES = {"/data/names": File(b"ann:1:blue\nbob:2:red\nbob:2:red\n")}


def run(script: str, image: str = "busybox:1.36", files: Files | None = None) -> tuple[str, str, int]:
    around = ContainerEnvironment("web", "10.0.0.2", {"PATH": "/bin"}, NAMES, main_command="nginx -g", image=image)
    program = Interpreter(around, files or Files(), lambda: 1_705_136_405 * 10**9).command(["sh", "-c", script])
    printed = {1: "", 2: ""}
    try:
        while True:
            effect = program.send(None)
            if isinstance(effect, Write):
                printed[effect.stream] += effect.data.decode()
    except StopIteration as end:
        return printed[1], printed[2], end.value


@pytest.mark.parametrize(
    ("script", "out"),
    [
        ("cut -d: -f1,3 /data/names", "ann:blue\nbob:red\nbob:red\n"),
        ("cut -c1-3 /data/names | uniq -c", "      1 ann\n      2 bob\n"),
        ("head -1 /data/names | tr a-z A-Z", "ANN:1:BLUE\n"),
        ("echo a b | tr -d ' '", "ab\n"),
        ("sed -n 2p /data/names", "bob:2:red\n"),
        ("sed 's/bob/eve/; /ann/d' /data/names | uniq", "eve:2:red\n"),
        ("sed -i s/ann/amy/ /data/names || true; echo x > /tmp/a; sed -i s/x/y/ /tmp/a; cat /tmp/a", "y\n"),
        ("awk -F: '{print $2, $NF}' /data/names | head -1", "1 blue\n"),
        ("awk '/red/ {print NR}' /data/names", "2\n3\n"),
        ("echo a b c | xargs -n 1 echo n", "n a\nn b\nn c\n"),
        ("ls /data | xargs -I% echo /data/%", "/data/names\n"),
        ("seq 9 | grep -A1 -m1 2", "2\n3\n"),
        ("seq 9 | grep -n -C1 -m1 '[23]'", "1-1\n2:2\n3-3\n"),
        ("seq 9 | grep -v -A1 -m2 2", "1\n2\n3\n4\n"),
        ("seq 9 | grep -c -A1 -m2 .; seq 9 | grep -q -m0 . || echo none", "2\nnone\n"),
        ("grep -h -B1 ann /data/names /data/names", "ann:1:blue\n--\nann:1:blue\n"),
        ("ip route", "default via 10.0.0.1 dev eth0 \n10.0.0.0/24 dev eth0 scope link  src 10.0.0.2 \n"),
        ("ip -4 addr | grep global", "    inet 10.0.0.2/24 brd 10.0.0.255 scope global eth0\n"),
        ("ip link add dummy0 type dummy 2>&1", "ip: RTNETLINK answers: Operation not permitted\n"),
        ("mount -t cgroup2 | cut -d' ' -f3", "/sys/fs/cgroup\n"),
        ("find /data -name 'na*' -type f", "/data/names\n"),
        ("basename /a/b.txt .txt; dirname /a/b.txt", "b\n/a\n"),
        ("which sh ls nosuch", "/bin/sh\n/bin/ls\n"),
        ("echo -n hi > /tmp/x; md5sum /tmp/x", "49f68a5c8493ec2c0bf489821c21fc3b  /tmp/x\n"),
        ("tac /data/names | head -1; nproc", "bob:2:red\n2\n"),
        ("df -h / | sed -n 2p | awk '{print $1, $2, $5}'", "overlay 58.4G 15%\n"),
        ("df /dev/shm / | awk '{print $1}'", "Filesystem\nshm\noverlay\n"),
        ("free -m | awk 'NR==2 {print $2}'", "3934\n"),
        ("pgrep nginx", "1\n"),
        ("head -1 /etc/resolv.conf", "search default.svc.cluster.local svc.cluster.local cluster.local\n"),
    ],
)
def test_common_pipelines_give_the_expected_output(script: str, out: str) -> None:
    assert run(script)[0] == out


@pytest.mark.parametrize(
    ("image", "script", "out"),
    [
        ("postgres:16.4", "psql --version", "psql (PostgreSQL) 16.4\n"),
        ("python:3.14", "python -c \"print('hi')\"", "hi\n"),
        ("node:22.1.0", "node --version; node -e 'console.log(6*7)'", "v22.1.0\n42\n"),
    ],
)
def test_clients_have_the_version_of_their_image(image: str, script: str, out: str) -> None:
    assert run(script, image)[0] == out


def test_a_client_is_missing_from_other_images() -> None:
    assert run("redis-cli ping", "nginx:1.29") == ("", "sh: 1: redis-cli: not found\n", 127)


@pytest.mark.parametrize(
    ("script", "numbers"),
    [("kill 1", [15]), ("kill -9 1", [9]), ("kill -s HUP 1", [1]), ("killall nginx", [15]), ("kill 99", [])],
)
def test_kill_sends_signals_to_process_1(script: str, numbers: list[int]) -> None:
    program = Interpreter(ContainerEnvironment(main_command="nginx"), Files(), lambda: 0).command(["sh", "-c", script])
    assert [effect.number for effect in program if isinstance(effect, Signal)] == numbers


@pytest.mark.parametrize(
    ("image", "command", "script", "ends"),
    [
        ("nginx:1.29", (), "kill 1", True),
        ("nginx:1.29", (), "kill -9 1", False),
        ("busybox:1.36", ("sleep", "1000"), "kill 1", False),
    ],
)
async def test_kill_1_in_a_container_stops_only_a_program_with_a_signal_handler(
    sim: Simulation, image: str, command: tuple[str, ...], script: str, ends: bool
) -> None:
    """The kernel ignores SIGKILL to process 1 from inside its container."""
    made = Containerd(sim, "node-1", EXACT, pod_cidr="10.244.1.0/24", present_images=[image])
    sandbox = await made.run_pod_sandbox(SandboxConfig("uid-1", "default", "web"))
    container = await made.create_container(sandbox, Container(name="c", image=image, command=command), 0)
    await made.start_container(container)
    await type_in(made, container, script)
    assert (container.state is ContainerState.EXITED) is ends


async def type_in(made: Containerd, container: Started, script: str) -> None:
    import asyncio

    _, ours = session_pair(None)
    terminal = Terminal(ours, stdin=False, tty=False, control=lambda request: made.control(container, request))
    around = ContainerEnvironment(image=container.image)
    await terminal.run(made.running_container(container).program(["sh", "-c", script], around, tty=False))
    await asyncio.sleep(1)


def test_each_image_has_its_own_package_manager() -> None:
    assert "Installing curl" in run("apk add --no-cache curl", "alpine")[0]
    assert "Setting up curl" in run("apt-get update && apt-get install -y curl", "nginx")[0]
    assert run("apt-get update", "alpine") == ("", "sh: apt-get: not found\n", 127)
    assert run("apk update", "busybox") == ("", "sh: apk: not found\n", 127)
