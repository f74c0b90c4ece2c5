"""The event loop keeps running while the log and the files of an old container are computed."""

import asyncio
from collections import Counter
from collections.abc import Iterator

import pytest

from kubesim.api.resources import PODS
from kubesim.api.session import STDOUT
from kubesim.cluster import SimCluster
from kubesim.containers.log import STEPS_PER_READ, ContainerLog
from kubesim.sim import NANOSECONDS_PER_SECOND, SimLoop
from tests.containers.conftest import Pods
from tests.serve.control.test_ssh import ssh

BUSYBOX = "busybox:1.36"
COUNTER = "i=0; while true; do echo $i; echo $i > /tmp/index.html; i=$((i+1)); sleep 0.125; done"
AGE_SECONDS = 100


@pytest.fixture
def pods(cluster: SimCluster) -> Pods:
    return Pods(cluster)


@pytest.fixture(autouse=True)
def bounded_turns(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Fails a test in which one turn of the event loop computes more than one read's steps."""
    steps_by_turn = Counter[int]()
    turns = [0]
    run_round = SimLoop._run_round
    step = ContainerLog._step

    def counted_round(loop: SimLoop) -> None:
        turns[0] += 1
        run_round(loop)

    def counted_step(log: ContainerLog, unix_ns: int) -> bool:
        has_stepped = step(log, unix_ns)
        if has_stepped:
            steps_by_turn[turns[0]] += 1
        return has_stepped

    monkeypatch.setattr(SimLoop, "_run_round", counted_round)
    monkeypatch.setattr(ContainerLog, "_step", counted_step)
    yield
    assert steps_by_turn.total() > 3 * STEPS_PER_READ, "the test needs a long backlog"
    assert max(steps_by_turn.values()) <= STEPS_PER_READ + 32


def last_count(pods: Pods, name: str = "x") -> int:
    """The last number that the counter has printed by now."""
    pod = pods.cluster.get(PODS, f"default/{name}")
    assert pod is not None
    container = pods.cluster.runtimes[pod.object["spec"]["nodeName"]].pod_status(pod.uid).containers[-1]
    end_ns = container.finished_ns or pods.cluster.sim.clock.now_ns()
    return (end_ns - container.started_ns) // 125_000_000


async def test_logs_wait_for_the_backlog_while_other_requests_are_answered(pods: Pods) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, seconds=AGE_SECONDS)
    client = pods.cluster.client
    tail = asyncio.ensure_future(client.logs("x", tailLines=1))
    for _ in range(10):
        await client.get(PODS, "x", "default")
    assert not tail.done()
    assert await tail == f"{last_count(pods)}\n"
    assert (await pods.log("x")).split() == [str(number) for number in range(last_count(pods) + 1)]


async def test_the_tail_is_counted_from_the_time_of_the_request(pods: Pods) -> None:
    """In a served cluster, time passes during the catch-up, but `--tail=1` must still return one line."""
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, seconds=AGE_SECONDS)
    expected = f"{last_count(pods)}\n"
    tail = asyncio.ensure_future(pods.cluster.client.logs("x", tailLines=1))
    for _ in range(10):
        await pods.cluster.client.get(PODS, "x", "default")
    pods.cluster.sim.loop.now_ns += NANOSECONDS_PER_SECOND
    assert await tail == expected


async def test_a_followed_log_continues_after_the_backlog(pods: Pods) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, seconds=AGE_SECONDS)
    first = last_count(pods)
    session = await pods.cluster.client.connect("x", "log", "default", verb="get", follow=True, tailLines=1)
    frames = [await session.receive() for _ in range(3)]
    session.close()
    assert frames == [(STDOUT, f"{first + offset}\n".encode()) for offset in range(3)]


async def test_exec_sees_the_files_as_they_are_now(pods: Pods) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, seconds=AGE_SECONDS)
    assert await pods.sh("x", "cat /tmp/index.html") == f"{last_count(pods)}\n"


async def test_crictl_waits_for_the_backlog(pods: Pods) -> None:
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, pod={"nodeName": "node-1"}, seconds=AGE_SECONDS)
    printed = await ssh(pods.cluster, "crictl logs $(crictl ps -q --name '^(m+)+ain$')")
    assert printed.split()[-1] == str(last_count(pods))


async def test_a_log_file_says_that_it_is_incomplete_until_the_backlog_is_computed(pods: Pods) -> None:
    """A file read cannot wait, but it starts the catch-up."""
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, pod={"nodeName": "node-1"}, seconds=AGE_SECONDS)
    command = "tail -n 1 /var/log/pods/default_x_*/main/0.log"
    assert "still being computed" in await ssh(pods.cluster, command)
    await pods.cluster.run_for(1)
    assert (await ssh(pods.cluster, command)).endswith(f" stdout F {last_count(pods)}\n")


async def test_a_request_gets_the_page_as_it_is_now(pods: Pods) -> None:
    script = "nginx; " + COUNTER.replace("/tmp", "/usr/share/nginx/html")
    await pods.run("client", BUSYBOX, "sleep", "1d")
    await pods.run("x", "nginx:1.27", "sh", "-c", script, seconds=AGE_SECONDS)
    assert await pods.sh("client", f"wget -qO- {pods.status('x')['podIP']}") == f"{last_count(pods)}\n"


async def test_a_rare_probe_waits_for_the_backlog(pods: Pods) -> None:
    command = ["sh", "-c", "test $(cat /tmp/index.html) -gt 400"]
    probe = {"exec": {"command": command}, "periodSeconds": 60}
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, readinessProbe=probe, seconds=55)
    assert not pods.status("x")["containerStatuses"][0]["ready"]
    await pods.cluster.run_for(15)
    assert pods.status("x")["containerStatuses"][0]["ready"]


async def test_the_termination_message_is_the_end_of_the_log(pods: Pods) -> None:
    deadline = {"activeDeadlineSeconds": AGE_SECONDS, "terminationGracePeriodSeconds": 1}
    policy = "FallbackToLogsOnError"
    await pods.run("x", BUSYBOX, "sh", "-c", COUNTER, pod=deadline, terminationMessagePolicy=policy, seconds=200)
    assert pods.state("x")["message"].endswith(f"\n{last_count(pods)}\n")


@pytest.mark.parametrize("is_trap", [True, False])
async def test_a_trap_and_a_hook_run_after_the_backlog(pods: Pods, is_trap: bool) -> None:
    report = "echo last $(cat /tmp/index.html) >> /tmp/report; cat /tmp/report; sleep 5"
    script = f"trap '{report}; exit 0' TERM; {COUNTER}" if is_trap else COUNTER
    lifecycle = {} if is_trap else {"preStop": {"exec": {"command": ["sh", "-c", report]}}}
    await pods.run("x", BUSYBOX, "sh", "-c", script, lifecycle=lifecycle, seconds=AGE_SECONDS)
    count = last_count(pods)
    await pods.cluster.client.delete(PODS, "x", "default")
    await pods.cluster.run_for(2)
    assert int((await pods.sh("x", "cat /tmp/report")).split()[1]) in (count, count + 1)
