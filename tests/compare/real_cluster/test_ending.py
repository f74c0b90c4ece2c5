"""How a run ends after a signal, a closed pipe, or a lost or stalled connection. These tests run in virtual time."""

import asyncio
import shlex
import signal
import socket
from unittest.mock import AsyncMock

import click
import pytest

from kubesim.api.conditions import has_terminated
from kubesim.api.errors import ForbiddenError, ServiceUnavailableError, TransportError
from kubesim.api.resources import DEPLOYMENTS, NAMESPACES, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from kubesim.api.wire import Request
from kubesim.cli.comparison import replay
from kubesim.cli.comparison.real_options import reporting_failed_cleanups
from kubesim.compare.real_cluster import cleanup, interruption, session
from kubesim.compare.real_cluster.batch import Batch
from kubesim.compare.real_cluster.cleaner import collecting_failed_cleanups
from kubesim.compare.real_cluster.drivers import driver
from kubesim.compare.real_cluster.errors import LostConnectionError, RealClusterError
from kubesim.compare.real_cluster.interruption import CLEANING_UP, Interruption
from kubesim.compare.real_cluster.journal import Journal
from kubesim.compare.real_cluster.node_repair import node_before
from kubesim.compare.real_cluster.safety import RUN_LABEL
from kubesim.sim.tasks import next_turn
from kubesim.system.interrupts import termination_as_interrupt
from tests.compare.real_cluster.test_safety import Target

CHANGES = {"kubectl": ["cordon node-1", "taint node node-1 a=b:NoSchedule", "label node node-1 c=d"]}
CRASH = {"fault": {"crash": "node-2"}}
CREATE = {"at": "5s", "kubectl": "create deployment web --image=nginx"}
AVAILABLE = [{"eventually": {"get": "deployment/web", "where": {"status.availableReplicas": 1}}}]
KILLED = f"{socket.gethostname()}/2147483646"


class Unreliable(Target):
    """A connection that can be slow, stall or break, and a driver that powers the simulated nodes off and on."""

    on_reachable = None

    def __init__(self, cluster, directory):
        super().__init__(cluster, directory)
        self.latency = 0
        self.state = "up"
        self.broken_watch = None  # A resource.
        self.off = set()
        self.command_seconds = 0
        self.on_command = lambda verb: None
        (directory / "driver.yaml").write_text("node: {crash: 'crash {node}', restart: 'restart {node}'}")
        self.options = session.Options(driver=f"exec:{directory / 'driver.yaml'}", allow_disruption=True)

    async def request(self, request):
        await self.transmit()
        return await super().request(request)

    async def watch(self, request):
        await self.transmit()
        return UnreliableWatch(await super().watch(request), self, request.resource)

    async def transmit(self, resource=None):
        await asyncio.sleep(self.latency)
        while self.state == "stalled" or (resource is not None and resource == self.broken_watch):  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        if self.state == "overloaded":
            raise ServiceUnavailableError("etcd is unavailable")
        if self.state == "lost":
            error = TransportError("connection refused", definite=True)
            self.on_reachable(error)
            raise error

    async def run_command(self, command):
        verb, node = command
        await asyncio.sleep(self.command_seconds)
        self.on_command(verb)
        getattr(self.cluster.sim.faults, verb)(node)
        (self.off.add if verb == "crash" else self.off.discard)(node)

    def session(self, tell=None):
        return session.Session(self.cluster.sim, self.access, self.options, tell or self.messages.append)

    async def replay(self, loaded, tell=None):
        async with self.session(tell) as opened:
            return await opened.play(loaded, await opened.plan(loaded), lambda _: None)

    def between(self, start, end, **changes):
        """Changes attributes for a while. The times count from now."""
        for name, value in changes.items():
            self.cluster.sim.loop.call_later(end, setattr, self, name, getattr(self, name))
            self.cluster.sim.loop.call_later(start, setattr, self, name, value)

    async def leftovers(self):
        nodes = [node_before(node.object) for node in (await self.cluster.client.list(NODES)).items]
        changed = [node for node in nodes if node.unschedulable or node.taints or "c" in node.labels]
        return [*await self.names(f"namespaces -l {RUN_LABEL}"), *changed, *self.off]


class UnreliableWatch:
    def __init__(self, inner, target, resource):
        self.close = inner.close
        self._inner = inner
        self._target = target
        self._resource = resource

    async def next(self):
        events = await self._inner.next()
        await self._target.transmit(self._resource)
        return events


@pytest.fixture
def target(cluster, tmp_path, monkeypatch):
    made = Unreliable(cluster, tmp_path)
    monkeypatch.setattr(session, "HttpTransport", lambda _: made)
    for module in (session, cleanup):
        monkeypatch.setattr(module, "run_command", made.run_command)
    monkeypatch.setattr("kubesim.compare.real_cluster.plan.program_needed", lambda _: "")
    return made


@pytest.fixture
def default_signals():
    """The test run itself may ignore some, as under nohup."""
    numbers = (signal.SIGTERM, signal.SIGHUP)
    before = {number: signal.signal(number, signal.SIG_DFL) for number in numbers}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


def closed_pipe(_):
    raise BrokenPipeError


async def interrupt(target, work, signals, tell=closed_pipe):
    """Sends each signal at its virtual time, and waits until `work` has ended."""
    loop = target.cluster.sim.loop
    running = asyncio.ensure_future(work)
    with termination_as_interrupt(), Interruption(loop, running.cancel, tell).handling_signals():
        for seconds, number in signals:
            await asyncio.sleep(seconds)
            signal.raise_signal(number)
            for _ in range(10_000):  # In virtual time, the loop only rarely looks for signals.
                await next_turn()
        with pytest.raises(asyncio.CancelledError):
            await running


@pytest.mark.usefixtures("default_signals")
@pytest.mark.parametrize(
    "signals",
    [
        [(20, signal.SIGINT)],
        [(20, signal.SIGTERM)],
        [(20, signal.SIGHUP)],
        [(20, signal.SIGINT), (1, signal.SIGTERM), (1, signal.SIGHUP)],
        [(2, signal.SIGINT)],
        [(32, signal.SIGINT)],
    ],
    ids=["ctrl-c", "term", "hup", "all-three", "during-a-driver-command", "during-the-cleanup"],
)
async def test_a_signal_leaves_nothing_behind_although_nothing_can_be_printed(target, monkeypatch, signals) -> None:
    monkeypatch.setattr(interruption, "DUPLICATE_SECONDS", 0)
    monkeypatch.setattr("kubesim.system.interrupts.discard_output", lambda _: None)
    target.command_seconds = 5
    await interrupt(target, target.replay(target.scenario(CHANGES, CRASH, until="30s"), closed_pipe), signals)
    assert await target.leftovers() == []


@pytest.mark.parametrize(("duplicate_seconds", "is_aborted"), [(0, True), (float("inf"), False)])
async def test_only_a_second_ctrl_c_aborts_the_cleanup(target, monkeypatch, duplicate_seconds, is_aborted) -> None:
    monkeypatch.setattr(interruption, "DUPLICATE_SECONDS", duplicate_seconds)
    target.command_seconds = 5
    with collecting_failed_cleanups() as failed:
        work = target.replay(target.scenario(CHANGES, CRASH, until="30s"))
        await interrupt(target, work, [(20, signal.SIGINT), (1, signal.SIGINT)])
    assert (bool(await target.leftovers()), "  restart node-2" in failed.report()) == (is_aborted, is_aborted)


@pytest.mark.parametrize("is_batch", [False, True])
async def test_a_second_ctrl_c_during_a_driver_command_skips_the_cleanup(target, monkeypatch, is_batch) -> None:
    monkeypatch.setattr(interruption, "DUPLICATE_SECONDS", 0)
    monkeypatch.setattr(session, "run_command", driver.run_command)  # It waits at the first cancellation.
    monkeypatch.setattr(driver, "_run_to_end", target.run_command)
    target.command_seconds = 20
    loaded = target.scenario(CHANGES, CRASH, until="30s")
    with collecting_failed_cleanups() as failed:
        batch = Batch(target.cluster.sim, target.access, target.options, {"mine": loaded}, print, print)
        work = batch.run(parallel=1) if is_batch else target.replay(loaded)
        await interrupt(target, work, [(10, signal.SIGINT), (1, signal.SIGINT)], target.messages.append)
    assert CLEANING_UP in target.messages
    assert {"  restart node-2", "  kubectl --context kind-test uncordon node-1"} <= set(failed.report())
    assert await target.leftovers()


async def test_a_command_that_has_nothing_to_clean_up_announces_no_cleanup(target) -> None:
    await interrupt(target, asyncio.sleep(60), [(1, signal.SIGINT)], target.messages.append)
    assert target.messages == []


async def test_a_batch_that_is_cancelled_repeatedly_waits_for_its_cleanups(target) -> None:
    """The event loop cancels it at each error of a task or callback that prints."""
    target.command_seconds = 5
    scenarios = {"mine": target.scenario(CHANGES, CRASH, until="60s")}
    batch = Batch(target.cluster.sim, target.access, target.options, scenarios, target.messages.append, print)
    running = asyncio.ensure_future(batch.run(parallel=1))
    await asyncio.sleep(30)
    assert target.off
    while not running.done():
        running.cancel()
        await asyncio.sleep(1)
    assert await target.leftovers() == []


@pytest.mark.parametrize(
    ("start", "end", "change", "reason"),
    [
        (6, 41, {"state": "stalled"}, "had no response for 10 s"),
        (6, 35, {"state": "lost"}, r"was lost \(connection refused\)"),
        (6, 8, {"state": "lost"}, r"was lost \(connection refused\)"),
        (6, 26, {"state": "overloaded"}, "had no response for 10 s"),
        (39, 70, {"state": "stalled"}, "had no response for 10 s"),
        (2, 25, {"broken_watch": DEPLOYMENTS}, r"delayed the watch of deployments.apps by \d+ s"),
        (2, 1000, {"broken_watch": PODS}, "delayed the watch of pods by 10 s"),
    ],
    ids=["stalled", "lost", "briefly-lost", "overloaded", "stalled-at-the-end", "late-watch", "silent-watch"],
)
async def test_a_lost_or_stalled_connection_gives_no_verdict(target, start, end, change, reason) -> None:
    target.between(start, end, **change)
    with pytest.raises(LostConnectionError, match=f'context "kind-test" {reason}, so the run has no verdict'):
        await target.replay(target.scenario(CHANGES, CREATE, until="40s", expect=AVAILABLE))
    assert await target.leftovers() == []


async def test_a_deletion_that_a_watch_has_not_reported_gives_no_verdict(target) -> None:
    target.between(15, 1000, broken_watch=DEPLOYMENTS)
    with pytest.raises(LostConnectionError, match="the watch of deployments"):
        await target.replay(target.scenario(CREATE, {"at": "20s", "kubectl": "delete deployment web"}, until="22s"))


async def test_a_volume_that_another_namespace_binds_is_not_a_late_watch(target) -> None:
    client = target.cluster.client
    size, modes = {"storage": "1Gi"}, ["ReadWriteOnce"]
    volume = {"capacity": size, "accessModes": modes, "hostPath": {"path": "/data"}}
    claim = {"resources": {"requests": size}, "accessModes": modes, "storageClassName": ""}
    await client.create(PERSISTENT_VOLUMES, {"metadata": {"name": "data"}, "spec": volume})
    loaded = target.scenario({"say": "hello"}, until="60s", expect=[{"eventually": {"get": "pv/data"}}])
    running = asyncio.ensure_future(target.replay(loaded))
    await asyncio.sleep(20)
    await client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "data", "namespace": "default"}, "spec": claim})
    assert (await running).ok
    assert (await client.get(PERSISTENT_VOLUMES, "data")).object["status"]["phase"] == "Bound"


async def test_a_step_that_waits_in_vain_for_a_stalled_watch_is_not_blamed(target) -> None:
    target.between(2, 1000, broken_watch=DEPLOYMENTS)
    with pytest.raises(LostConnectionError):
        await target.replay(target.scenario(CREATE, {"when": {"get": "deployment/web"}, "say": "hi"}, until="20s"))


@pytest.mark.parametrize(
    ("start", "end", "change"), [(0, 1000, {"latency": 2}), (10, 18, {"state": "stalled"})], ids=["slow", "short-stall"]
)
async def test_a_slow_cluster_is_not_aborted(target, start, end, change) -> None:
    target.between(start, end, **change)
    assert (await target.replay(target.scenario(CREATE, until="90s", expect=AVAILABLE))).ok


async def test_a_cluster_that_is_always_slow_gets_more_time(target) -> None:
    target.latency = 11
    await target.replay(target.scenario({"say": "hello"}, until="60s"))


async def test_an_expectation_that_fails_counts_only_without_a_short_stall(target) -> None:
    loaded = target.scenario({"say": "hello"}, until="20s", expect=AVAILABLE)
    assert (await target.replay(loaded)).has_failed
    target.between(5, 11, state="stalled")
    with pytest.raises(LostConnectionError, match=r"had no response for \d s"):
        await target.replay(loaded)


@pytest.mark.parametrize("state", ["lost", "stalled"])
async def test_a_planned_fault_may_stop_the_api_server_for_a_while(target, state) -> None:
    def stop_api_server(verb):
        if verb == "crash":
            target.between(0, 20, state=state)
            target.state = state

    target.on_command = stop_api_server
    steps = {"kubectl": "cordon node-2"}, CREATE, CRASH
    assert (await target.replay(target.scenario(*steps, until="60s", expect=AVAILABLE))).ok
    assert await target.leftovers() == []


@pytest.mark.parametrize("is_planned", [False, True])
async def test_a_batch_reports_a_short_stall_unless_a_fault_has_caused_it(target, is_planned) -> None:
    def stop_api_server(verb):
        if verb == "crash":
            target.between(0, 8, state="stalled")
            target.state = "stalled"

    if is_planned:
        target.on_command = stop_api_server
    else:
        target.between(4.5, 13, state="stalled")
    scenarios = {"mine": target.scenario(CREATE, CRASH if is_planned else {"say": "hello"}, until="40s")}
    saved = {}
    batch = Batch(target.cluster.sim, target.access, target.options, scenarios, print, saved.__setitem__)
    await batch.run(parallel=1)
    assert (list(saved), len(batch.results["mine"].stalls)) == (["mine"], 0 if is_planned else 1)


async def test_the_cleanup_starts_an_api_server_that_a_fault_has_stopped_for_too_long(target) -> None:
    target.on_command = lambda verb: setattr(target, "state", "lost" if verb == "crash" else "up")
    with pytest.raises(LostConnectionError, match="had no response for 30 s"):
        await target.replay(target.scenario(CHANGES, CRASH, until="120s"))
    assert await target.leftovers() == []


async def test_a_run_that_ends_during_a_planned_outage_has_no_verdict(target) -> None:
    target.on_command = lambda verb: setattr(target, "state", "lost" if verb == "crash" else "up")
    with pytest.raises(LostConnectionError, match="had not recovered from a fault"):
        await target.replay(target.scenario(CRASH, until="5s"))


async def test_a_fault_does_not_excuse_a_later_stall(target) -> None:
    target.between(5.1, 25, state="stalled")
    with pytest.raises(LostConnectionError):
        await target.replay(target.scenario({"at": "5s", **CRASH}, until="40s"))


async def test_a_run_without_a_verdict_writes_no_recording(target, tmp_path) -> None:
    target.between(6, 30, state="stalled")
    given = target.cluster.sim, target.scenario(CREATE, until="40s"), target.access, target.options
    with pytest.raises(LostConnectionError):
        await replay.play(*given, tmp_path / "run.jsonl", dry_run=False, quiet=True)
    assert not (tmp_path / "run.jsonl").exists()


async def test_record_keeps_its_recording_if_an_expectation_fails_after_a_short_stall(target, tmp_path, capsys) -> None:
    target.between(5, 11, state="stalled")
    loaded = target.scenario({"say": "hello"}, until="20s", expect=AVAILABLE)
    given = target.cluster.sim, loaded, target.access, target.options
    await replay.play(*given, tmp_path / "run.jsonl", dry_run=False, quiet=True, needs_verdict=False)
    assert (tmp_path / "run.jsonl").exists()
    assert "so some times in the recording may be late" in capsys.readouterr().err


async def test_the_commands_of_a_failed_cleanup_restore_cordons_taints_and_labels(target) -> None:
    target.between(6, 1000, state="lost")
    with collecting_failed_cleanups() as failed, pytest.raises(LostConnectionError):
        await target.replay(target.scenario(CHANGES, until="40s"))
    for line in failed.report()[1:-1]:
        await target.cluster.kubectl(shlex.join(shlex.split(line)[3:]))
    await target.cluster.run_for(30)
    assert await target.leftovers() == []


async def test_the_next_run_of_a_process_finishes_a_cleanup_that_has_failed(target) -> None:
    target.between(6, 100, state="lost")
    with collecting_failed_cleanups() as failed:
        with pytest.raises(LostConnectionError):
            await target.replay(target.scenario(CHANGES, until="40s"))
        assert failed
        await asyncio.sleep(100)
        await target.session().clean_leftovers()
    assert (failed.report(), await target.leftovers()) == ([], [])


async def test_no_run_follows_on_a_node_that_could_not_be_restored(target, monkeypatch) -> None:
    monkeypatch.setattr(cleanup, "run_command", AsyncMock())
    with collecting_failed_cleanups():
        await target.replay(target.scenario(CRASH))
        with pytest.raises(RealClusterError, match="has failed, which could change the result"):
            await target.session().clean_leftovers()
    target.cluster.sim.faults.restart("node-2")


@pytest.mark.parametrize("is_output_closed", [False, True])
async def test_a_command_fails_if_it_cannot_remove_leftovers(target, capsys, is_output_closed) -> None:
    await target.leave("old", KILLED, operations=[("runtime", "stop", "node-1")])

    async def command():
        with reporting_failed_cleanups():
            await target.session().clean_leftovers()
            if is_output_closed:
                raise BrokenPipeError

    with pytest.raises(click.ClickException, match="not everything could be cleaned up"):
        await command()
    assert (
        "  kubectl --context kind-test delete namespace old\nor: kubesim replay --clean-up" in capsys.readouterr().err
    )


async def test_the_pods_of_a_run_that_was_killed_during_its_cleanup_are_waited_for(target) -> None:
    await target.leave("old", KILLED)
    await target.cluster.run_for(1)
    await target.cluster.kubectl("run slow -n old --image=busybox -- sleep 1000")
    await target.cluster.run_for(20)
    await target.cluster.kubectl("delete namespace old --wait=false")
    await target.session().clean_leftovers()
    assert all(has_terminated(pod.object) for pod in (await target.cluster.client.list(PODS, "old")).items)


@pytest.mark.parametrize("cause", ["finalizer", "unbound", "node-off"])
async def test_a_namespace_that_is_stuck_in_terminating_is_not_waited_for(target, cause) -> None:
    await target.leave("old", KILLED)
    await target.cluster.run_for(1)
    node = "none" if cause == "unbound" else "node-2"
    spec = {"nodeSelector": {"kubernetes.io/hostname": node}, "containers": [{"name": "a", "image": "nginx"}]}
    metadata = {"name": "stuck", "namespace": "old", "finalizers": ["example.com/keep"]}
    await target.cluster.client.create(PODS, {"metadata": metadata, "spec": spec})
    await target.cluster.run_for(20)
    if cause == "node-off":
        target.cluster.sim.faults.crash("node-2")
    await target.cluster.kubectl("delete namespace old --wait=false")
    await target.cluster.run_for(70 if cause == "node-off" else 15)
    began = target.cluster.sim.clock.now()
    await target.session().clean_leftovers()
    assert target.cluster.sim.clock.now() - began < 1
    assert (target.messages, await target.names("pods -n old")) == ([], ["pod/stuck"])


async def test_a_node_that_another_run_has_changed_is_refused(target) -> None:
    await target.leave("first", "elsewhere/1", nodes={"node-1": {}})
    journal = Journal(target.cluster.client, "default", "none")
    await journal.about_to_write(
        Request("update", NODES, name="node-2", body=target.cluster.get("nodes", "node-2").object)
    )
    with pytest.raises(ForbiddenError, match="the run in the namespace first has changed it"):
        await journal.about_to_write(Request("patch", NODES, name="node-1"))


@pytest.mark.parametrize("commit", ["kubesim", "df11db1c"])
async def test_only_the_server_decides_whether_it_is_a_kubesim(target, capsys, tmp_path, commit) -> None:
    target.read.return_value = b'{"gitVersion": "v1.37.0", "gitCommit": "%s"}' % commit.encode()
    given = target.cluster.sim, target.scenario({"say": "hello"}), target.access, target.options
    await replay.play(*given, tmp_path / "run.jsonl", dry_run=False, quiet=True)
    out, err = capsys.readouterr()
    is_kubesim = commit == "kubesim"
    assert err.startswith('warning: context "kind-test" is a kubesim cluster') == is_kubesim
    assert ("The cluster was a kubesim" in out) == is_kubesim
    assert ('"cluster":"kubesim"' in (tmp_path / "run.jsonl").read_text()) == is_kubesim


async def test_the_cleanup_names_an_unavailable_api_service_instead_of_waiting(target) -> None:
    service = {"name": "missing", "namespace": "default"}
    spec = {"group": "a.example.com", "version": "v1", "service": service, "insecureSkipTLSVerify": True}
    spec |= {"groupPriorityMinimum": 100, "versionPriority": 100}
    head = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.a.example.com"}}
    await target.cluster.apply({**head, "spec": spec})
    await target.replay(target.scenario(CREATE, until="20s"))
    assert target.cluster.sim.clock.now_ns() / 1e9 < cleanup.GONE_SECONDS_MAX
    assert (await target.cluster.client.list(PODS)).items == []
    reports = [message for message in target.messages if "stays Terminating" in message]
    assert len(reports) == 2
    assert all("a.example.com/v1" in report for report in reports)


async def test_the_cleanup_names_the_finalizer_that_keeps_a_namespace(target) -> None:
    client = target.cluster.client
    await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "held"}})
    metadata = {"name": "a", "namespace": "held", "finalizers": ["example.com/hold"]}
    await target.cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    await cleanup.delete_namespace(client, "held", target.messages.append)
    assert "example.com/hold in 1 resource instances" in target.messages[-1]
