"""The cluster without `async`."""

import asyncio
import signal
import threading

import pytest

from kubesim.notebook import Cluster
from kubesim.scheduler.config.file import API_VERSION, KIND, parse_configuration
from kubesim.scheduler.framework.interface import Plugin
from kubesim.sim import UnknownTargetError, run
from kubesim.web import data_of


def story_of_a_crash() -> str:
    with Cluster(nodes=2) as c:
        c.kubectl("create deployment web --image=nginx:1.27 --replicas=2")
        assert c.now == 0
        c.run_for(10)
        c.faults.crash("node-2")
        c.faults.stop("scheduler")
        c.run_for(60)
        assert c.now == 70
        assert repr(c.shell("kubectl get nodes | grep -c NotReady")) == "1"
        assert "heartbeat" in c.why("node/node-2")
        assert "What would change it" in c.why("node/node-2")
        return c.story()


def test_the_same_calls_give_the_same_run_even_inside_another_event_loop() -> None:
    """A Jupyter cell runs as a task of a running event loop."""

    async def cell() -> str:
        with pytest.raises(RuntimeError, match=r"use kubesim\.notebook\.Cluster"):
            run(cell)
        return story_of_a_crash()

    story = asyncio.run(cell())
    assert "crash node-2" in story
    assert story == story_of_a_crash()


def test_errors_leave_the_cluster_usable() -> None:
    with Cluster(nodes=1) as c:
        with pytest.raises(UnknownTargetError):
            c.faults.crash("node-9")
        with pytest.raises(TimeoutError, match="has not ended in 5 virtual seconds"):
            c.kubectl("get pods -w", timeout=5)
        assert c.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}}) == "secret/a created\n"
        assert c._repr_html_().count("<") == 2  # The frame; all else is text in it.
    with pytest.raises(RuntimeError, match="closed"):
        c.run_for(1)


@pytest.mark.parametrize("raised", [KeyboardInterrupt, SystemExit])
@pytest.mark.parametrize("wakes_the_caller", [True, False])
def test_a_signal_interrupts_the_call_and_the_cluster_keeps_running(
    raised: type[BaseException], wakes_the_caller: bool
) -> None:
    """A signal wakes only the thread that receives it, and only if that thread is already sleeping."""

    def handler(*_: object) -> None:
        raise raised

    async def for_ever() -> None:
        hit = threading.main_thread() if wakes_the_caller else threading.current_thread()
        signal.pthread_kill(hit.ident or 0, signal.SIGINT)
        await asyncio.Event().wait()

    before = signal.signal(signal.SIGINT, handler)
    try:
        with Cluster(nodes=1) as c:
            with pytest.raises(raised):
                c.run(for_ever)
            assert c.kubectl("get nodes -o name") == "node/node-1\n"
    finally:
        signal.signal(signal.SIGINT, before)


def test_the_thread_of_an_unreferenced_cluster_ends() -> None:
    c = Cluster(nodes=1, addons=["metrics-server"])
    (thread,) = (each for each in threading.enumerate() if each.name == "kubesim-notebook")
    c.kubectl("get pods")
    del c
    thread.join(30)
    assert not thread.is_alive()


def test_the_page_has_the_faults_of_the_run_and_invents_none(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.notebook.report_of", list)
    with Cluster(nodes=1) as c:
        c.kubectl("run web --image=nginx")
        c.run_for(200)  # Idle time is skipped, and the heartbeats in it.
        c.faults.crash("node-1")
        c.run_for(20)
        rows = c.page()
        name = "-".join(["long"] * 12)
        c.kubectl(f"run {name} --image=nginx")
        assert "-\n" not in c.why(f"pod/{name}"), "a name is not split"
        assert repr(c) == "<kubesim cluster of 1 node, 220 s after its start>"
        with pytest.raises(ValueError, match="specify an object"):
            c.why("")
    assert [row for row in rows if "lease_gap" in row] == []
    data = data_of(rows, has_slider=False)
    assert "Step" not in [stop["title"] for stop in data["stops"]]
    assert "node-1 crashed" in data["explanations"][-1]["Node node-1"][0]
    crash = [stop["title"] for stop in data["stops"]].index("Crash")
    assert "node-1 crashed" in data["explanations"][crash]["Node node-1"][0]


def test_plugins_do_not_silently_replace_a_scheduler_configuration() -> None:
    class Mine(Plugin):
        name = "Mine"

        def score(self, *_: object) -> int:
            return 0

    configuration = parse_configuration({"apiVersion": API_VERSION, "kind": KIND})
    with pytest.warns(UserWarning, match="`scheduler` is ignored"):
        Cluster(nodes=0, plugins={Mine: 1}, scheduler=configuration).close()
