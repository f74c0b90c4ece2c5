"""When the probe manager runs each probe and what it records, with a fake container runtime."""

import asyncio
from random import Random
from types import SimpleNamespace

import msgspec
import pytest

from kubesim.api.views import PodSpec
from kubesim.kubelet.pod_state import Stage
from kubesim.kubelet.prober import probe_rules as rules
from kubesim.kubelet.prober.prober_manager import ProbeManager
from kubesim.runtime.cri import ContainerState

EXEC = {"exec": {"command": ["check"]}, "periodSeconds": 10}


class Probed:
    """The container c of a Pod that was admitted at 0 s. It is also its own runtime. The container d never fails."""

    is_hollow = True
    always_ready = False

    def unavailable(self):
        return "connection refused"

    def __init__(self, sim, *, is_up=True, failing=(), status=None, started_ns=None, **probes):
        self.sim = sim
        sim.loop.skips_idle_time = False  # The tests count every run of a probe.
        self.is_up = is_up
        self.failing = failing
        self.runs = []
        self.rules = []
        self.changes = []
        container = {"name": "c"} | {f"{kind}Probe": EXEC | probe for kind, probe in probes.items()}
        self.pod = SimpleNamespace(
            spec=msgspec.convert({"containers": [container, container | {"name": "d"}]}, PodSpec),
            uid="u", stored=SimpleNamespace(key="web"),
            status={"containerStatuses": [{"name": "c", **(status or {})}]}, admitted_ns=0, stage=Stage.SYNC,
            started={}, ready={}, kills={}, failed_probes={}, starting=(), kill_cause=lambda _: "",
        )  # fmt: skip
        events = SimpleNamespace(warning=lambda *_: None)
        decisions = SimpleNamespace(record=lambda _, decision: self.rules.append(decision.rule))
        self.manager = ProbeManager(
            sim, self, events, decisions, Random(0),
            on_readiness=lambda _: self.changes.append("readiness"),
            on_sync_needed=lambda _: self.changes.append("sync"),
        )  # fmt: skip
        started_ns = sim.clock.now_ns() if started_ns is None else started_ns
        self.other_runs = []
        self.container = self.start("c", started_ns)

    def start(self, name, started_ns=0):
        container = SimpleNamespace(
            name=name, id=name, started_ns=started_ns, state=ContainerState.RUNNING, spec=None, is_assumed_healthy=False
        )
        self.manager.container_started(self.pod, container)
        return container

    def probe(self, container, kind):
        if container.name == "d":
            self.other_runs.append((kind, self.sim.clock.now()))
            return False, 0, True
        self.runs.append((kind, self.sim.clock.now()))
        return self.sim.clock.now() in self.failing, 0, True

    def postpone_probe(self, *_):
        return False

    def pod_status(self, _uid):
        return SimpleNamespace(sandbox=lambda: None)

    async def run_until(self, second):
        await asyncio.sleep(second - self.sim.clock.now())
        self.manager.stop()


async def test_only_readiness_is_probed_as_soon_as_the_startup_probe_has_passed(sim):
    await asyncio.sleep(1)
    probed = Probed(sim, startup={"periodSeconds": 4}, readiness={}, liveness={})
    await probed.run_until(15)
    assert probed.runs == [("startup", 4), ("readiness", 4), ("liveness", 10), ("readiness", 14)]
    assert probed.changes == ["readiness", "sync", "readiness"]
    assert probed.rules == [rules.STARTUP_PENDING, rules.PROBE_PASSED]


async def test_a_success_resets_the_failures_of_a_liveness_probe(sim):
    probed = Probed(sim, failing=(10, 20, 50, 60), liveness={})
    await probed.run_until(65)
    failed = [rules.LIVENESS_FAILED] * 2
    assert probed.rules == [*failed, rules.LIVENESS_RECOVERED, *failed]
    assert probed.changes == []


@pytest.mark.parametrize(("kind", "recorded"), [("readiness", [rules.INITIAL_DELAY]), ("liveness", [])])
async def test_no_probe_counts_during_the_initial_delay(sim, kind, recorded):
    probed = Probed(sim, **{kind: {"initialDelaySeconds": 5}})
    await probed.run_until(9)
    assert (probed.rules, probed.changes) == (recorded, [])


@pytest.mark.parametrize(
    ("kind", "is_ready", "recorded"),
    [
        ("liveness", True, [rules.LIVENESS_ERRORED]),
        ("startup", True, [rules.STARTUP_PENDING, rules.CANNOT_PROBE, rules.CANNOT_PROBE]),
        ("readiness", False, [rules.CANNOT_PROBE, rules.CANNOT_PROBE]),
        ("readiness", True, []),
    ],
)
async def test_a_probe_that_cannot_run_changes_nothing(sim, kind, is_ready, recorded):
    probed = Probed(sim, is_up=False, failing=(0,), **{kind: {"failureThreshold": 1}})
    probed.pod.ready["c"] = is_ready
    await probed.run_until(15)
    assert (probed.rules, probed.changes) == (recorded, [])


@pytest.mark.parametrize(
    ("started_ns", "was_ready", "is_ready"), [(0, True, True), (0, False, False), (None, True, False)]
)
async def test_only_a_container_from_before_a_kubelet_restart_keeps_its_readiness(sim, started_ns, was_ready, is_ready):
    await asyncio.sleep(1)
    probed = Probed(sim, failing=(1,), status={"ready": was_ready}, started_ns=started_ns, readiness={})
    assert probed.pod.ready["c"] == is_ready
    await probed.run_until(1)


@pytest.mark.parametrize(("started", "ready"), [(True, False), (False, True)])
async def test_a_passed_startup_probe_survives_a_kubelet_restart(sim, started, ready):
    await asyncio.sleep(1)
    probed = Probed(sim, status={"started": started, "ready": ready}, started_ns=0, startup={})
    assert probed.pod.started["c"] == started
    await probed.run_until(15)
    assert len(probed.runs) == (0 if started else 1)


async def test_after_a_kubelet_restart_the_first_probe_is_at_a_random_offset(sim):
    await asyncio.sleep(1)
    probed = Probed(sim, started_ns=0, liveness={})
    await probed.run_until(11)
    assert probed.runs == [("liveness", pytest.approx(1 + Random(0).random() * 10))]


def times(runs, kind):
    return [time for each, time in runs if each == kind]


async def test_a_failed_liveness_probe_stops_only_itself(sim):
    probed = Probed(sim, failing=(10,), liveness={"failureThreshold": 1}, readiness={})
    probed.start("d")
    await probed.run_until(25)
    assert probed.pod.failed_probes == {"c": "liveness"}
    assert times(probed.runs, "liveness") == [0, 10]
    assert times(probed.runs, "readiness")[-1] == 20
    assert times(probed.other_runs, "liveness") == [0, 10, 20]


async def test_a_passed_startup_probe_triggers_only_the_readiness_probe_of_its_container(sim):
    probed = Probed(sim, failing=(0,), startup={"periodSeconds": 4}, readiness={})
    probed.start("d")
    await probed.run_until(15)
    assert times(probed.runs, "readiness")[-2:] == [4, 14]
    assert times(probed.other_runs, "readiness")[-2:] == [0, 10]


async def test_a_container_that_has_ended_loses_its_probes_and_their_results(sim):
    probed = Probed(sim, readiness={}, liveness={})
    probed.start("d")
    probed.pod.failed_probes["c"] = "liveness"
    await asyncio.sleep(1)
    probed.manager.container_ended(probed.pod, probed.container)
    await probed.run_until(15)
    assert (probed.pod.ready, probed.pod.failed_probes) == ({"c": False, "d": True}, {})
    assert (probed.runs[-1][1], probed.other_runs[-1][1]) == (0, 10)


async def test_a_terminating_pod_keeps_only_its_readiness_probes(sim):
    probed = Probed(sim, readiness={}, liveness={})
    await asyncio.sleep(1)
    probed.manager.stop_liveness_and_startup(probed.pod)
    await asyncio.sleep(10)
    probed.manager.remove(probed.pod)
    await probed.run_until(25)
    assert [run for run in probed.runs if run[1]] == [("readiness", 10)]


async def test_a_container_that_is_reported_twice_is_probed_once(sim):
    probed = Probed(sim, liveness={})
    probed.manager.container_started(probed.pod, probed.container)
    await asyncio.sleep(15)
    assert probed.runs == [("liveness", 0), ("liveness", 10)]


async def test_a_startup_probe_that_passed_before_a_kubelet_restart_has_no_worker(sim):
    """Its timer would keep idle time from being skipped."""
    assert not Probed(sim, startup={}, status={"started": True}, started_ns=-1).manager._workers
