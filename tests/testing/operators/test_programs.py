"""Programs in virtual time: the same seed gives the same run, even though they use HTTP and threads."""

import asyncio
import gc
import sched
import threading
import time
import timeit
from concurrent.futures import BrokenExecutor, ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from time import perf_counter

import anyio
import kopf
import pytest

from kubesim.api.resources import CONFIG_MAPS
from kubesim.cluster import SimCluster
from kubesim.sim import PollingError, run
from kubesim.testing import crd, eventually, faults, kopf_operator, program, simulate
from kubesim.testing.clusters import checked_cluster
from kubesim.testing.conditions.over_time import present
from tests.testing.operators.sites import DEFINITION, SITES, site

EXAMPLES = Path(__file__).parents[3] / "examples"
SITE = crd(EXAMPLES / "sites-crd.yaml")
PROGRAMS = Path(__file__).parent / "programs"
CLIENTS = "kubernetes kubernetes_blocking_its_loop kubernetes_asyncio pykube lightkube lightkube_async kr8s kr8s_async"


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def nothing(cluster):
    """The usual life of two Sites."""


async def live(cluster: SimCluster) -> None:
    await cluster.apply(SITE.definition)
    await cluster.run_for(1)
    cluster.add("sites", kopf_operator(EXAMPLES / "kopf_sites.py"))
    await cluster.apply(SITE.object("blog", text="hello"))
    await eventually(lambda c: c.count(SITE, characters=5) == 1, within=30)
    cluster.faults.crash("sites")
    await cluster.apply(SITE.object("blog", text="hello, world"))
    await cluster.run_for(60)
    assert cluster.count(SITE, characters=12) == 0, "nobody is there"
    cluster.faults.restart("sites")
    await eventually(lambda c: c.count(SITE, characters=12) == 1, within=30)
    await cluster.run_for(660)  # kopf, when it is cancelled, sets a timer that kills its process after ten minutes.


def test_an_operator_catches_up_after_downtime_at_the_same_time_in_every_run() -> None:
    async def main() -> list[tuple[int, str]]:
        async with checked_cluster(seed=3, behavior="hollow") as cluster:
            await live(cluster)
            return [(origin.time_ns, origin.by) for origin in cluster.sim.trace.origins.values()]

    first = run(main)
    assert any(by == "sites" for _, by in first)
    assert run(main) == first


def test_kopf_works_whichever_wake_up_is_delayed() -> None:
    async def one_site(cluster: SimCluster) -> None:
        await cluster.apply(SITE.object("blog", text="hello"))
        await eventually(lambda c: c.count(SITE, characters=5) == 1, within=60)

    operator = kopf_operator(EXAMPLES / "kopf_sites.py")
    simulate(operator=operator, explore=faults.each_delay(), runs=40, kinds=[SITE])(one_site)()


@pytest.mark.filterwarnings("default")  # Those of the clients.
@pytest.mark.parametrize("client", CLIENTS.split())
def test_any_client_reaches_the_apiserver_and_is_affected_by_faults(client, capsys):
    async def one_site(cluster):
        await cluster.apply(site("blog"))
        await eventually(lambda c: c.get(CONFIG_MAPS, "default/blog"))

    command = f"CLIENT={client} kopf run -A --standalone --liveness=http://127.0.0.1:8080/healthz {PROGRAMS}/clients.py"
    explore = faults.crash_after_each_write() | faults.refused_writes() | faults.lost_answers()
    simulate(operator=command, explore=explore, runs=7, kinds=[DEFINITION])(one_site)()
    assert "3 of 3 families, faults at 1 of 2 writes" in capsys.readouterr().out
    gc.collect()  # A crashed client leaves sockets open; their warnings belong to this test, not to a later one.


def test_a_program_that_exits_on_any_error_passes():
    """It is restarted, as a kubelet would restart it."""

    async def one_site(cluster):
        await cluster.apply(site("blog", 2))
        await eventually(lambda c: c.count(SITES, replicas=2) == 1)

    simulate(operator=f"python {PROGRAMS}/plain_loop.py", explore="all", runs=24, kinds=[DEFINITION])(one_site)()


async def test_a_program_sleeps_and_reads_the_date_in_virtual_time(cluster):
    seen, began = [], cluster.sim.clock.unix_seconds()

    def work(name):
        time.sleep(3600)
        seen.append((name, datetime.now(UTC).timestamp() - began))

    def main():
        with ThreadPoolExecutor(2) as pool:
            pool.map(work, "abc")
        threading.Event().wait()

    cluster.add("workers", program(main))
    await cluster.run_for(7201)
    assert seen == [("a", 3600), ("b", 3600), ("c", 7200)]


async def result_of(cluster, function):
    """Runs `function` in a program for 20 seconds."""
    results = []

    def main():
        results.append(function())
        threading.Event().wait()

    cluster.add("operator", program(main))
    await cluster.run_for(20)
    return results[0]


async def test_all_clocks_of_a_program_are_virtual(cluster):
    def read_clocks():
        seconds = [time.time(), time.monotonic(), time.perf_counter(), perf_counter(), timeit.default_timer()]
        nanoseconds = [time.monotonic_ns(), time.perf_counter_ns(), time.clock_gettime_ns(time.CLOCK_MONOTONIC)]
        return [*seconds, sched.scheduler().timefunc(), *(each / 1e9 for each in nanoseconds)]

    def measure():
        before = read_clocks()
        end = perf_counter() + 5.05
        time.sleep(5)
        while perf_counter() < end:
            pass
        return {round(now - then, 3) for then, now in zip(before, read_clocks(), strict=True)}

    assert await result_of(cluster, measure) == {5.1}


async def test_a_thread_pool_runs_its_initializer_once_for_each_worker(cluster):
    local = threading.local()

    def count():
        local.calls += 1
        return local.calls

    def use_pools():
        with ThreadPoolExecutor(initializer=lambda: 1 / 0) as pool:
            assert isinstance(pool.submit(count).exception(), BrokenExecutor)
        with ThreadPoolExecutor(initializer=setattr, initargs=(local, "calls", 0)) as pool:
            return [pool.submit(count).result() for _ in range(3)]

    assert await result_of(cluster, use_pools) == [1, 2, 3]


async def test_the_shutdown_of_a_thread_pool_can_cancel_queued_calls(cluster):
    def use_pool():
        pool = ThreadPoolExecutor(1)
        futures = [pool.submit(time.sleep, 5) for _ in range(2)]
        time.sleep(1)
        pool.shutdown(cancel_futures=True)
        return [future.cancelled() for future in futures]

    assert await result_of(cluster, use_pool) == [False, True]


async def test_a_program_never_reads_the_kubeconfig_of_its_user(cluster, tmp_path, monkeypatch):
    real, read = tmp_path / "config", []
    real.write_text("production")
    monkeypatch.setenv("KUBECONFIG", str(real))
    cluster.add("reader", program(lambda: (read.append(real.read_text()), time.sleep(1e6))))
    await cluster.run_for(1)
    assert '"current-context": "kubesim"' in read[0]
    assert real.read_text() == "production"


def test_threads_of_an_operator_take_no_time_and_end_in_order():
    seen, before = [], (time.sleep, threading.Lock, open)

    async def operator(sim, client):
        began = sim.clock.now()
        await asyncio.gather(*(asyncio.to_thread(seen.append, number) for number in range(30)))
        await anyio.to_thread.run_sync(sum, range(100_000))
        seen.append(sim.clock.now() - began)
        await asyncio.Event().wait()

    simulate(operator=operator, kinds=[DEFINITION])(nothing)()
    assert seen == [*range(30), 0.0]
    assert (time.sleep, threading.Lock, open) == before


def test_a_handler_that_always_raises_fails_the_test():
    """kopf only logs such errors. A handler that succeeds on its third try passes."""

    def operator(failures):
        registry = kopf.OperatorRegistry()

        @kopf.on.create("sites", registry=registry, id="publish")
        async def publish(retry, **_):
            if retry < failures:
                raise FileNotFoundError("template.html")
            await present().client.list(CONFIG_MAPS)

        return kopf_operator(registry)

    with pytest.raises(AssertionError, match="the handler publish raises on every call: FileNotFoundError"):
        simulate(operator=operator(1000), kinds=[DEFINITION])(nothing)()
    simulate(operator=operator(2), kinds=[DEFINITION])(nothing)()


def test_kopf_1_45_forgets_an_object_if_the_answer_to_its_finalizer_is_lost():
    """This is a bug in kopf (docs/known-controller-bugs.md). Check whether it is fixed when upgrading kopf."""
    assert kopf.__version__ == "1.45.2"
    registry = kopf.OperatorRegistry()
    kopf.on.create("sites", registry=registry, id="made")(lambda patch, **_: patch.status.update(made=True))
    kopf.on.delete("sites", registry=registry, id="gone")(lambda **_: None)

    async def one_site(cluster):
        await cluster.apply(site("blog"))
        await eventually(lambda c: c.count(SITES, made=True) == 1, within=1000)

    report = r"^Known bug in kopf 1.45.2.*\n.*\n.* was 0 at .*\nthe condition is at .*\nwith lost response to write 1,"
    with pytest.raises(AssertionError, match=report):
        simulate(operator=kopf_operator(registry), explore=faults.lost_answers(), runs=3, kinds=[DEFINITION])(
            one_site
        )()


@pytest.mark.parametrize("has_bug", [False, True])
def test_the_search_continues_after_the_known_bug_of_kopf(has_bug, capsys):
    registry = kopf.OperatorRegistry()
    kopf.on.delete("sites", registry=registry, id="gone")(lambda **_: None)

    @kopf.on.create("sites", registry=registry, id="made")
    async def made(patch, **_):
        patch.status["made"] = True

    async def one_site(cluster):
        await cluster.apply(site("blog"))
        await eventually(lambda c: c.count(SITES, made=True) == 1, within=10 if has_bug else 60)

    explore = faults.everything()
    explore.families = (faults.lost_answers().first(1) | faults.late_events(20).first(1)).families
    test = simulate(operator=kopf_operator(registry), explore=explore, runs=5, kinds=[DEFINITION])(one_site)
    if has_bug:
        with pytest.raises(AssertionError, match=r"(?s)^timed out.*with late events.*finding 2 of 2:\s+Known bug in"):
            test()
    else:
        test()
        assert "Known bug in kopf 1.45.2, not in your handlers" in capsys.readouterr().out


def test_a_verdict_does_not_depend_on_when_python_collects_garbage():
    """A crashed program must leave no task behind, because asyncio reports it when it is collected."""

    async def collecting(cluster):
        await cluster.apply(SITE.object("blog", text="hello"))
        for _ in range(3):
            await cluster.run_for(20)
            gc.collect()

    explore = faults.crash_after_each_write() | faults.lost_answers() | faults.away_during_each_step()
    simulate(operator=kopf_operator(EXAMPLES / "kopf_sites.py"), explore=explore, runs=6, kinds=[SITE])(collecting)()


def test_a_program_that_polls_without_sleeping_gets_an_error_that_names_its_request(monkeypatch) -> None:
    """Time does advance after a thread's first turns, but far too slowly for such a loop to end."""
    monkeypatch.setattr("kubesim.sim.threads.POLLS_MAX", 10)
    monkeypatch.setattr("kubesim.client.throttle.OPERATOR_REPEATS_PER_SECOND_MAX", 50)

    def poll() -> None:
        import kubernetes

        kubernetes.config.load_kube_config()
        api = kubernetes.client.CoreV1Api()
        while not api.list_namespaced_pod("default").items:
            pass

    async def main() -> None:
        async with checked_cluster(nodes=0) as cluster:
            cluster.add("poller", program(poll))
            await cluster.run_for(5)

    with pytest.raises(PollingError, match='"list pods in namespace default" 50 times'):
        run(main)


async def test_a_join_with_a_negative_timeout_returns_immediately(cluster):
    def join_late():
        thread = threading.Thread(target=time.sleep, args=(5,))
        thread.start()
        thread.join(-0.5)
        return thread.is_alive()

    assert await result_of(cluster, join_late)


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (lambda: time.sleep(-1), "sleep length must be non-negative"),
        (lambda: threading.current_thread().join(), "cannot join current thread"),
        (lambda: threading.current_thread().start(), "threads can only be started once"),
    ],
)
async def test_a_mistake_in_a_thread_raises_the_error_of_python(cluster, mistake, message):
    def attempt():
        with ThreadPoolExecutor() as pool:
            return str(pool.submit(mistake).exception())

    assert await result_of(cluster, attempt) == message
