"""Complete runs on a cluster over HTTP, in this process: actions, cleanup, rejections and messages."""

import asyncio
import io
import json
import shlex
import socket
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import msgspec
import pytest

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import NAMESPACES, NODES, PODS, PRIORITY_CLASSES
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.http import HttpServer
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.cluster import ADMIN, SimCluster
from kubesim.compare.real_cluster import cleanup, retrying_transport
from kubesim.compare.real_cluster.batch import Batch
from kubesim.compare.real_cluster.cleaner import collecting_failed_cleanups
from kubesim.compare.real_cluster.drivers import Driver, choose
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.journal import Undo
from kubesim.compare.real_cluster.namespace_recording import attach
from kubesim.compare.real_cluster.node_repair import NodeBefore
from kubesim.compare.real_cluster.plan import Plan
from kubesim.compare.real_cluster.safety import OWNER_ANNOTATION, RUN_LABEL, UNDO_ANNOTATION
from kubesim.compare.real_cluster.scenario_draft import draft
from kubesim.compare.real_cluster.session import Options, Session
from kubesim.history.recording import decode_lines
from kubesim.scenario import Loaded, load_scenario
from kubesim.sim import Simulation, run

SPEED = 20.0
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 20s
  replayable: true
  cluster: {nodes: 2}
  steps:
    - {at: 1s, kubectl: [apply -f pod.yaml, cordon node-1]}
    - {at: 8s, fault: {crash: node-2}}
  expect:
    - eventually: {get: pod/hello, where: {status.phase: Running}}
      say: the Pod runs
"""
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: hello}
spec: {containers: [{name: c, image: busybox, command: [sleep, "99"]}]}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high}
value: 5
"""


class Playground:
    """A cluster that is served over HTTP, and a file in which an `exec` driver writes."""

    def __init__(self, cluster: SimCluster, http_server: HttpServer, access: Access, folder: Path) -> None:
        self.cluster = cluster
        self.http_server = http_server
        self.access = access
        self.log = folder / "driver.log"
        self.told: list[str] = []
        self.folder = folder
        driver = folder / "driver.yaml"
        lines = [f"  {verb}: sh -c 'echo {verb} {{node}} >> {self.log}'" for verb in ("crash", "restart")]
        driver.write_text("\n".join(["node:", *lines]) + "\n")
        self.options = Options(driver=f"exec:{driver}", allow_disruption=True)

    def session(self, **changes: Any) -> Session:
        options = msgspec.structs.replace(self.options, **changes)
        made = Session(Simulation(3), self.access, options, self.told.append)
        made._transport.patience = SPEED  # What `adopt` does for a cluster of `kubesim start`.
        return made

    def scenario(self, text: str = SCENARIO) -> Loaded:
        (self.folder / "scenario.yaml").write_text(text)
        (self.folder / "pod.yaml").write_text(POD)
        return load_scenario(self.folder / "scenario.yaml")

    async def play(self, text: str = SCENARIO, **changes: Any) -> list[dict[str, Any]]:
        """A run of the scenario; its recording."""
        loaded, recording = self.scenario(text), io.BytesIO()
        async with self.session(**changes) as session:
            plan = await session.plan(loaded)
            await session.check(plan)
            result = await session.play(loaded, plan, lambda _: None, trace_to=recording)
        assert result.ok
        return list(decode_lines(recording.getvalue().splitlines()))

    async def is_clean(self) -> bool:
        """Whether nothing is left of any run."""
        client = self.cluster.client
        names = [item.name for item in (await client.list(NAMESPACES)).items]
        nodes = [node.object["spec"].get("unschedulable") for node in (await client.list(NODES)).items]
        try:
            await client.get(PRIORITY_CLASSES, "high")
        except NotFoundError:
            return not any(name.startswith("kubesim-") for name in names) and not any(nodes)
        return False


@asynccontextmanager
async def playground(folder: Path, credential: ClientCertificate = ADMIN) -> AsyncIterator[Playground]:
    async with SimCluster(nodes=2, seed=7, writes_policy=True) as cluster:
        cluster.sim.loop.pace(SPEED)
        assert cluster.apiserver is not None
        http_server = HttpServer(cluster.apiserver, credentials=lambda _: credential)
        access = Access("kind-test", "c", "jane", f"http://127.0.0.1:{await http_server.start()}")
        try:
            yield Playground(cluster, http_server, access, folder)
        finally:
            await http_server.stop()


async def until(holds: Callable[[], bool]) -> None:
    """Looks once a second of the cluster's."""
    while True:
        if holds():
            return
        await asyncio.sleep(1)


def play(main: Callable[[], Coroutine[Any, Any, None]]) -> None:
    run(main)


def test_a_run_leaves_nothing_behind(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            lines = await here.play()
            assert await here.is_clean()
            assert here.log.read_text().splitlines() == ["crash node-2", "restart node-2"]
            pods = [line for line in lines if line.get("kind") == "Pod"]
            assert {(line["namespace"], line["name"]) for line in pods} == {("default", "hello")}
            assert [line["n"] for line in lines if "step" in line] == [0, 1]
            assert lines[-1]["end"]
            assert [text for text in here.told if "node-1" in text] == ["clean up: restoring node node-1"]

    play(main)


REJOINING = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 120s
  replayable: true
  cluster: {nodes: 2}
  steps:
    - {at: 1s, kubectl: [label node/node-2 disk=ssd, cordon node-2]}
    - {at: 5s, fault: {crash: node-2}}
    - {at: 10s, fault: {restart: node-2}}
  expect:
    - eventually: {get: node/node-2, where: {metadata.labels.disk: ssd, spec.unschedulable: true}}
      say: the node is what it was
"""


@pytest.mark.full("real-time")
def test_a_node_that_rejoins_as_a_new_object_is_restored(tmp_path: Path) -> None:
    """`minikube node start` deletes a VM's Node and joins it again, without its labels and its cordon."""

    async def join_anew(here: Playground) -> None:
        """What minikube does while its command runs."""
        client = here.cluster.client
        await until(lambda: here.log.exists() and "restart" in here.log.read_text())
        await client.delete(NODES, "node-2")
        await client.create(NODES, {"metadata": {"name": "node-2", "labels": {"minikube.k8s.io/name": "m"}}})
        (tmp_path / "joined").touch()

    async def main() -> None:
        async with playground(tmp_path) as here:
            joining = f"echo restart >> {here.log}; until [ -e {tmp_path}/joined ]; do sleep 0.05; done"
            commands = {"crash": "true", "restart": shlex.join(["sh", "-c", joining])}
            (tmp_path / "driver.yaml").write_text(json.dumps({"node": commands}))
            minikube = asyncio.ensure_future(join_anew(here))
            loaded = here.scenario(REJOINING)
            async with here.session() as session:
                plan = await session.plan(loaded)
                result = await session.play(loaded, plan, lambda _: None)
            await minikube
            assert result.ok
            assert "node node-2 rejoined as a new Node object: restoring its labels, taints and cordon" in here.told
            node = (await here.cluster.client.get(NODES, "node-2")).object
            assert "disk" not in node["metadata"]["labels"], "the run is over"

    play(main)


def test_an_interrupted_run_cleans_up_as_well(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            running = asyncio.ensure_future(here.play())
            await until(here.log.exists)
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running
            assert await here.is_clean()
            assert here.log.read_text().splitlines() == ["crash node-2", "restart node-2"]

    play(main)


def test_an_interrupted_fault_finishes_before_the_node_is_started_again(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            crash = (
                f"echo halting >> {here.log}; until [ -e {tmp_path}/go ]; do sleep 0.05; done; echo off >> {here.log}"
            )
            commands = {"crash": shlex.join(["sh", "-c", crash]), "restart": f"sh -c 'echo start >> {here.log}'"}
            (tmp_path / "driver.yaml").write_text(json.dumps({"node": commands}))
            running = asyncio.ensure_future(here.play())
            await until(here.log.exists)
            running.cancel()
            await asyncio.sleep(5)
            (tmp_path / "go").touch()
            with pytest.raises(asyncio.CancelledError):
                await running
            assert here.log.read_text().split() == ["halting", "off", "start"]
            assert "clean up: waiting until node node-2 is Ready" in here.told

    play(main)


async def test_a_node_that_still_shows_as_ready_but_is_off_is_reported(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create namespace kubesim-old")
    cluster.sim.faults.crash("node-2")
    driver = choose("none", Access("kind-test", "c", "u", "https://127.0.0.1:1"))
    undo = Undo(operations=[("node", "crash", "node-2"), ("node", "crash", "node-1")])
    problems = await cleanup.clean(cluster.client, driver, "kubesim-old", undo, lambda _: None)
    assert problems == ["node node-2 is not Ready"]
    assert "deletionTimestamp" not in (await cluster.client.get(NAMESPACES, "kubesim-old")).object["metadata"]


@pytest.mark.parametrize("commands", [None, ["false"]])
@pytest.mark.parametrize(
    ("what", "verb", "repair"),
    [("static-pods", "write", "remove"), ("runtime", "stop", "restart"), ("scheduler", "stop", "restart")],
)
async def test_the_journal_is_kept_until_a_ready_node_is_restored(
    cluster, monkeypatch, commands, what, verb, repair
) -> None:
    monkeypatch.setattr(cleanup, "run_command", AsyncMock(side_effect=cleanup.CommandFailedError("failed")))
    await cluster.kubectl.run("create namespace kubesim-old")
    driver = Driver("exec", {(what, repair): commands} if commands else {}, {})
    undo = Undo(operations=[(what, verb, "node-2")])
    assert await cleanup.clean(cluster.client, driver, "kubesim-old", undo, lambda _: None)
    assert "deletionTimestamp" not in (await cluster.client.get(NAMESPACES, "kubesim-old")).object["metadata"]


@pytest.mark.full("real-time")
def test_the_cleanup_repeats_a_repair_that_failed(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            (tmp_path / "driver.yaml").write_text('runtime: {stop: "true", restart: "false"}')
            faults = "stop: runtime/node-2}}\n    - {fault: {restart: runtime/node-2"
            with pytest.raises(RealClusterError, match="restart runtime/node-2"):
                await here.play(SCENARIO.replace("crash: node-2", faults))
            assert "clean up: false" in here.told

    play(main)


def test_a_batch_skips_aborts_and_records_each_scenario_separately(tmp_path: Path) -> None:
    head = (
        "{apiVersion: kubesim.dev/v1alpha1, kind: Scenario, metadata: {name: mine}, spec: {title: T, until: 12s, %s}}"
    )
    specs = {
        "pulls": "steps: [{kubectl: run a --image=nginx}]",
        "rejected": "steps: [{kubectl: delete pod nothing}]",
        "large": "replay: {minNodes: 3}, steps: [{say: hello}]",
    }

    async def main() -> None:
        async with playground(tmp_path) as here:
            scenarios = {name: here.scenario(head % spec) for name, spec in specs.items()}
            saved: list[tuple[str, bytes]] = []
            access = msgspec.structs.replace(here.access, context="replay-3", provider="minikube.sigs.k8s.io")
            batch = Batch(
                Simulation(3), access, here.options, scenarios, here.told.append, lambda *run: saved.append(run)
            )
            await batch.run(parallel=2)
            assert batch.results["large"].skipped == (
                "needs 3 schedulable nodes, and the cluster has 2; create a cluster with "
                "`minikube start -p replay-3-new --nodes=3`, and use `--context replay-3-new`"
            )
            assert 'pods "nothing" not found' in batch.results["rejected"].error
            ((name, recording),) = saved
            assert name == "pulls"
            lines = list(decode_lines(recording.splitlines()))
            assert [node["images"] for node in lines[0]["meta"]["replay"]["nodes"]] == [["nginx"], ["nginx"]]
            assert {line["name"] for line in lines if line.get("kind") == "Pod"} == {"a"}
            assert here.told.index("pulling nginx before the clock starts") < next(
                index for index, text in enumerate(here.told) if text.endswith("kubectl run a --image=nginx")
            )
            assert len(set(here.told)) == len(here.told)
            assert await here.is_clean()

    play(main)


def test_the_next_run_removes_the_leftovers_of_a_killed_run(tmp_path: Path) -> None:
    """The journal is stored in the cluster, so any later run can read it."""

    async def main() -> None:
        async with playground(tmp_path) as here:
            undo = Undo(operations=[("node", "crash", "node-2")], nodes={"node-1": NodeBefore()})
            annotations = {OWNER_ANNOTATION: f"{socket.gethostname()}/2147483646"}
            annotations[UNDO_ANNOTATION] = msgspec.json.encode(undo).decode()
            metadata = {"name": "kubesim-old", "labels": {RUN_LABEL: "old"}, "annotations": annotations}
            client = here.cluster.client
            await client.create(NAMESPACES, {"metadata": metadata, "apiVersion": "v1", "kind": "Namespace"})
            await client.merge_patch(NODES, "node-1", {"spec": {"unschedulable": True}})
            async with here.session() as session:
                assert await session.clean_leftovers() == []
            assert await here.is_clean()
            assert here.log.read_text() == "restart node-2\n"
            assert here.told[1] == "an earlier run has left the namespace kubesim-old behind"

    play(main)


def test_disruptive_and_impossible_steps_are_rejected_before_the_run(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            with pytest.raises(RealClusterError, match=r"--allow-disruption: step 0 \(at 1s\): kubectl apply"):
                await here.play(allow_disruption=False)
            words = r"step 1 \(at 8s\): crash node-2: the driver none cannot do that \(--skip-impossible"
            with pytest.raises(RealClusterError, match=words):
                await here.play(driver="none")
            assert await here.is_clean()
            assert set(here.told) == {'warning: context "kind-test" is a kubesim cluster, not a real one'}
            await here.play(driver="none", skip_impossible=True)
            assert "left out: crash node-2" in here.told

    play(main)


IMPOSSIBLE = """\
    - {at: 1s, kubectl: run a --image=busybox -n other}
    - {at: 2s, kubectl: create namespace b}
    - {at: 3s, kubectl: delete pods --all -A}
    - {at: 4s, kubectl: apply -f elsewhere.yaml}
    - {at: 5s, fault: {crash: apiserver}}
    - {at: 6s, fault: {slow: [node-1, control-plane], latency: 1s}}
    - {at: 7s, registry: {down: docker.io}}
"""


def test_a_plan_names_every_step_that_cannot_be_taken(tmp_path: Path) -> None:
    head, _, rest = SCENARIO.partition("    - {at: 1s")
    text = head + IMPOSSIBLE + "  expect" + rest.partition("  expect")[2]
    (tmp_path / "elsewhere.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: b}}")

    async def main() -> None:
        async with playground(tmp_path) as here, here.session() as session:
            plan = await session.plan(here.scenario(text))
            reasons = [why.partition(": ")[2] for why in plan.impossible]
            assert len(reasons) == 7, reasons
            assert [step.number for step in plan.steps if step.impossible] == list(range(7))
            assert reasons[4] == "the fault crash of apiserver cannot be injected into a real cluster"

    play(main)


def test_missing_permissions_are_named_all_at_once(tmp_path: Path) -> None:
    nobody = ClientCertificate("jane", ("developers",))

    async def main() -> None:
        async with playground(tmp_path, nobody) as here:
            with pytest.raises(
                RealClusterError, match=r'nodes of the cluster cannot be read: .* User "jane" cannot list'
            ):
                await here.play()
            async with here.session() as session:
                with pytest.raises(RealClusterError, match=r'^user "jane" of context "kind-test" may not create names'):
                    await session.check(Plan([], {}, []))
            with pytest.raises(RealClusterError, match=r"may not list nodes, watch nodes, .*list pods"):
                await attach(
                    Simulation(1), here.access, "default", here.told.append, here.cluster.sim.loop.create_future(),
                    seconds=1, any_version=False,
                )  # fmt: skip

    play(main)


def test_losing_the_cluster_aborts_the_run_and_prints_the_cleanup_commands(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retrying_transport, "WAIT_SECONDS_MAX", 0.2)

    async def main() -> None:
        async with playground(tmp_path) as here:
            running = asyncio.ensure_future(here.play(SCENARIO.replace("until: 20s", "until: 1h")))
            await until(here.log.exists)
            await here.http_server.stop()
            with pytest.raises(RealClusterError, match="so the run has no verdict"):
                await running
            namespace = next(
                item.name for item in (await here.cluster.client.list(NAMESPACES)).items if "kubesim-" in item.name
            )
            label = f"{RUN_LABEL}={namespace.removeprefix('kubesim-')}"
            heading, *commands = failed.report()
            assert heading.startswith(f"The cleanup of {namespace} has failed: the cluster has not responded for 0.2 s")
            assert [line for line in commands if " patch node " not in line] == [
                f"  sh -c 'echo restart node-2 >> {here.log}'",
                "  kubectl --context kind-test uncordon node-1",
                "  kubectl --context kind-test uncordon node-2",
                f"  kubectl --context kind-test delete namespaces -l {label}",
                f"  kubectl --context kind-test delete priorityclasses.scheduling.k8s.io -l {label}",
                f"  kubectl --context kind-test delete namespace {namespace}",
                f"or: kubesim replay --clean-up --context kind-test --driver {here.options.driver}",
            ]

    with collecting_failed_cleanups() as failed:
        play(main)


def test_a_namespace_is_recorded_without_changes_and_becomes_a_draft(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            kubectl = here.cluster.kubectl
            await kubectl.run("create namespace shop")
            ending = here.cluster.sim.loop.create_future()
            recording = asyncio.ensure_future(
                attach(Simulation(1), here.access, "shop", here.told.append, ending, seconds=None, any_version=False)
            )
            await until(lambda: bool(here.told))
            await kubectl.run("create deployment web --image=nginx -n shop")
            await asyncio.sleep(10)
            await kubectl.run("scale deployment/web --replicas=3 -n shop")
            await asyncio.sleep(20)
            ending.set_result(None)
            steps = draft("shop", (await recording).lines).scenario["spec"]["steps"]
            assert [step["kubectl"] for step in steps] == [
                "apply -f manifests/01-deployment-web.yaml",
                "scale deployment/web --replicas=3",
            ]
            with pytest.raises(RealClusterError, match='namespaces "nowhere" not found'):
                await attach(Simulation(1), here.access, "nowhere", print, ending, seconds=1, any_version=False)

    play(main)


def test_a_session_rejects_a_context_that_is_not_allowed(tmp_path: Path) -> None:
    async def main() -> None:
        access = Access("production", "c", "u", "https://127.0.0.1:1")
        with pytest.raises(RealClusterError, match="--allow-context production"):
            Session(Simulation(1), access, Options(), print)

    play(main)


def test_logs_and_exec_reach_a_container_over_http(tmp_path: Path) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            await here.cluster.kubectl.run("run web --image=nginx")
            await here.cluster.run_until(lambda: is_running(here.cluster, "web"), timeout_seconds=60)
            transport = HttpTransport(here.access)
            transport.patience = SPEED
            client = Client(transport, "tester")
            assert "nginx" in await client.logs("web")
            done = await client.execute("web", ["sh", "-c", "cat; echo oops >&2; exit 3"], stdin="hello\n")
            assert (done.stdout, done.stderr, done.code) == ("hello\n", "oops\n", 3)
            with pytest.raises(NotFoundError, match='pods "nobody" not found'):
                await client.execute("nobody", ["true"])
            with pytest.raises(NotFoundError, match='pods "nobody" not found'):
                await client.logs("nobody")
            await transport.close()

    play(main)


def is_running(cluster: SimCluster, name: str) -> bool:
    pod = cluster.get(PODS, f"default/{name}")
    return pod is not None and pod.object["status"]["phase"] == "Running"


@pytest.mark.parametrize(
    "commands", ["{crash: no-such-program, restart: sh}", "{crash: sh, restart: ./no-such-program}"]
)
def test_a_missing_program_of_the_driver_is_refused_before_anything_is_created(tmp_path: Path, commands: str) -> None:
    async def main() -> None:
        async with playground(tmp_path) as here:
            (tmp_path / "driver.yaml").write_text(f"node: {commands}")
            with pytest.raises(RealClusterError, match=r"needs the driver's program (\./)?no-such-program, which is"):
                await here.play(skip_impossible=True)
            assert not any(text.startswith("clean up") for text in here.told)

    play(main)
