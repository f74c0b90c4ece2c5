"""Which clusters may be used, and what a replay may change there."""

import asyncio
import json
import socket
from unittest.mock import AsyncMock

import click
import pytest
from msgspec.structs import replace

from kubesim.api.errors import ApiError, ForbiddenError, TransportError
from kubesim.api.resources import NAMESPACES, NODES
from kubesim.api.wire import ClientCertificate, Request
from kubesim.cli.comparison import replay
from kubesim.client.kubeconfig import Access
from kubesim.cluster import ADMIN
from kubesim.compare.real_cluster import cleanup, namespace_recording, session
from kubesim.compare.real_cluster.drivers import Operation, choose
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.fitting import simulated_counterpart
from kubesim.compare.real_cluster.journal import Journal
from kubesim.compare.real_cluster.node_repair import node_before
from kubesim.compare.real_cluster.plan import make_plan
from kubesim.compare.real_cluster.safety import (
    OWNER_ANNOTATION,
    RUN_LABEL,
    UNDO_ANNOTATION,
    check_context,
    kind_of,
    run_namespace,
)
from kubesim.scenario import ScenarioError, library, load_scenario

NEAR = "https://127.0.0.1:6443"


def access(context: str, server: str = NEAR, **fields: str) -> Access:
    return Access(context, "c", "u", server, **fields)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("given", "kind"),
    [
        (access("minikube", "https://192.168.49.2:8443"), "minikube"),
        (access("lesson", provider="minikube.sigs.k8s.io"), "minikube"),
        (access("kind-kind"), "kind"),
        (access("k3d-lab", "https://0.0.0.0:6550"), "k3d"),
        (access("docker-desktop", "https://kubernetes.docker.internal:6443"), "docker-desktop"),
        (access("anything", profile="/home/me/.local/state/kubesim/anything"), "kubesim"),
    ],
)
def test_local_development_clusters_are_allowed(given: Access, kind: str) -> None:
    """They are recognized by the context name, or by the provider that wrote the context."""
    assert kind_of(given) == kind
    check_context(given, ())


@pytest.mark.parametrize("context", ["prod", "gke_shop_europe", "minikube-of-the-boss", "kindergarten"])
def test_every_other_context_must_be_allowed_by_name(context: str) -> None:
    with pytest.raises(RealClusterError, match=rf'^context "{context}" .* --allow-context {context}$'):
        check_context(access(context), ("another",))
    check_context(access(context), (context,))


def test_a_development_context_name_with_a_public_server_is_rejected() -> None:
    with pytest.raises(RealClusterError, match=r"is neither on this machine nor in a private network"):
        check_context(access("kind-prod", "https://34.90.1.2:443"), ())
    with pytest.raises(RealClusterError, match=r"is neither on this machine nor in a private network"):
        check_context(access("minikube", "https://api.shop.example"), ())


def test_the_namespace_of_a_run_is_a_dns_label() -> None:
    assert run_namespace("node-failure", "a1b2c") == "kubesim-node-failure-a1b2c"
    assert len(run_namespace("x" * 80, "a1b2c")) <= 63


class Target:
    """Replaces the HTTP transport, so that a replay runs on a simulated cluster in virtual time."""

    access = access("kind-test")
    patience = 1.0
    credential = ADMIN

    def __init__(self, cluster, directory):
        self.cluster = cluster
        self.directory = directory
        self.messages = []
        self.read = AsyncMock(return_value=b'{"gitVersion": "v1.37.0"}')
        self.close = AsyncMock()

    async def request(self, request):
        return await self.cluster.client.transport.request(replace(request, credential=self.credential))

    async def watch(self, request):
        return await self.cluster.client.transport.watch(replace(request, credential=self.credential))

    def scenario(self, *steps, name="mine", **more):
        spec = {"title": "T", "until": "1s", "cluster": {"nodes": 3}, "steps": steps, **more}
        scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": name}, "spec": spec}
        (self.directory / "scenario.yaml").write_text(json.dumps(scenario))
        return load_scenario(self.directory / "scenario.yaml")

    def session(self, **options):
        allowed = session.Options(driver="none", allow_disruption=True, **options)
        return session.Session(self.cluster.sim, self.access, allowed, self.messages.append)

    async def replay(self, loaded, **options):
        async with self.session(**options) as opened:
            return await opened.play(loaded, await opened.plan(loaded), lambda _: None)

    async def names(self, kinds):
        return (await self.cluster.kubectl(f"get {kinds} -o name")).split()

    async def leave(self, name, owner, **undo):
        annotations = {OWNER_ANNOTATION: owner, UNDO_ANNOTATION: json.dumps(undo)}
        metadata = {"name": name, "labels": {RUN_LABEL: name}, "annotations": annotations}
        await self.cluster.client.create(NAMESPACES, {"metadata": metadata})


@pytest.fixture
def target(cluster, tmp_path, monkeypatch):
    made = Target(cluster, tmp_path)
    for module in (session, namespace_recording):
        monkeypatch.setattr(module, "HttpTransport", lambda _: made)
    return made


async def test_a_lesson_does_not_delete_the_users_definition_of_the_same_name(target) -> None:
    manifests = library()["custom-resource"].parent / "manifests"
    (target.directory / "crd.yaml").write_bytes((manifests / "definition.yaml").read_bytes())
    await target.cluster.kubectl("apply -f -", stdin=(manifests / "definition.yaml").read_text())
    with pytest.raises(ScenarioError, match="did not create"):
        await target.replay(target.scenario({"kubectl": ["apply -f crd.yaml", "delete -f crd.yaml"]}))
    assert await target.names("crd")


async def test_the_cluster_has_the_same_objects_after_a_replay(target) -> None:
    for name, key in (("applied", "name"), ("replaced", "name"), ("generated", "generateName")):
        manifest = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {key: name}, "value": 1}
        (target.directory / f"{name}.json").write_text(json.dumps(manifest))
    (target.directory / "node.yaml").write_text("{apiVersion: v1, kind: Node, metadata: {name: extra}}")
    await target.cluster.kubectl("create priorityclass theirs")
    await target.cluster.kubectl(f"label priorityclass theirs {RUN_LABEL}=another")
    before = await target.names("priorityclasses,nodes,namespaces")
    allowed = ["apply --server-side -f applied.json", "create -f replaced.json", "replace -f replaced.json"]
    allowed += ["label priorityclass applied a=b", "create -f node.yaml", "cordon extra"]
    refused = ["create priorityclass theirs", "create -f generated.json", "delete node node-2"]
    steps = [{"kubectl": allowed}, {"kubectl": refused, "mayFail": True}]
    await target.replay(target.scenario(*steps))
    assert set(await target.names("priorityclasses,nodes,namespaces")) == set(before)


async def test_impossible_commands_are_skipped(target) -> None:
    steps = [{"kubectl": ["create configmap a -n kube-system", "create configmap b", "get configmap b"]}]
    await target.replay(target.scenario(*steps), skip_impossible=True)
    assert "left out: kubectl create configmap a -n kube-system" in target.messages


def test_a_comparison_skips_impossible_commands_on_both_sides(tmp_path) -> None:
    loaded = Target(None, tmp_path).scenario({"kubectl": ["get pods -A", "get pods"]})
    plan = make_plan(loaded, choose("none", Target.access), {}, 3)
    counterpart = simulated_counterpart(loaded, session.describe_replay(plan, {}, []))
    assert counterpart.scenario.spec.steps[0].kubectl == ["get pods"]


def test_a_plan_warns_about_reboots_and_checks_of_other_namespaces(tmp_path) -> None:
    steps = [{"fault": {verb: "node-1"}} for verb in ("crash", "restart", "restart")]
    expect = [{"never": {"get": "pods", "namespace": name}} for name in ("default", "kube-system")]
    loaded = Target(None, tmp_path).scenario(*steps, expect=expect)
    assert make_plan(loaded, choose("kind", Target.access), {"node-1": "worker"}, 3).warnings == [
        "checks find no objects in kube-system, because a replay watches only its own namespaces",
        "step 2 does not reboot node-1 if it is running; stop it in an earlier step",
    ]


async def test_expectations_and_errors_use_the_scenarios_namespaces(target) -> None:
    steps = [{"kubectl": ["create namespace shop", "create serviceaccount app -n shop"]}]
    steps += [{"kubectl": "create namespace shop", "refused": '"shop" already exists'}]
    expect = [{"eventually": {"get": "serviceaccount/app", "namespace": "shop"}}]
    assert (await target.replay(target.scenario(*steps, expect=expect, replay={"namespaces": ["shop"]}))).ok


async def test_a_node_can_be_deleted_only_while_the_cleanup_would_start_it(cluster) -> None:
    journal = Journal(cluster.client, "default", "kind")
    deletion = Request("delete", NODES, name="node-2")
    await journal.record(Operation("node", "crash", "node-2"))
    await journal.about_to_write(deletion)
    await journal.record(Operation("node", "restart", "node-2"))
    with pytest.raises(ForbiddenError):
        await journal.about_to_write(deletion)


async def test_a_scenario_may_have_a_long_name(target) -> None:
    await target.replay(target.scenario({"say": "hello"}, name="x" * 60))


async def test_a_namespace_that_already_existed_is_not_deleted(target, monkeypatch) -> None:
    monkeypatch.setattr(session.safety, "run_namespace", lambda *_: "taken")
    await target.cluster.kubectl("create namespace taken")
    with pytest.raises(RealClusterError, match="already exists"):
        await target.replay(target.scenario({"say": "hello"}))
    assert "namespace/taken" in await target.names("namespaces")


async def test_a_node_that_cannot_be_read_is_not_recorded_as_having_no_labels() -> None:
    client = AsyncMock(get=AsyncMock(side_effect=ForbiddenError("no")))
    with pytest.raises(ApiError):
        await Journal(client, "run", "none").look("node-1")


async def test_cleaning_up_everything_skips_a_replay_that_runs_on_this_machine(target) -> None:
    await target.leave("running", cleanup.owner())
    await target.leave("remote", "elsewhere/1")
    await target.session().clean_leftovers(everything=True)
    assert await target.names(f"namespaces -l {RUN_LABEL}") == ["namespace/running"]


async def test_cleaning_up_everything_skips_a_replay_that_runs_on_another_machine(target, monkeypatch) -> None:
    monkeypatch.setattr(cleanup, "owner", lambda: "elsewhere/1")
    loaded = target.scenario({"kubectl": "create configmap a"}, {"at": "50s", "kubectl": "get cm a"}, until="1m")
    replaying = asyncio.ensure_future(target.replay(loaded))
    await target.cluster.run_for(5)
    await target.session().clean_leftovers(everything=True)
    assert target.messages[-1].endswith("because it is still in use on another machine")
    assert (await replaying).ok


async def test_the_cleanup_keeps_what_the_user_has_changed_on_a_node_during_the_run(target) -> None:
    await target.cluster.kubectl("label node node-1 disk=old")
    commands = ["label node node-1 disk=new zone=a --overwrite", "taint node node-1 theirs=1:NoSchedule"]
    replaying = asyncio.ensure_future(target.replay(target.scenario({"kubectl": commands}, until="20s")))
    await target.cluster.run_for(10)
    for command in ("label node node-1 mine=1", "taint node node-1 mine=1:NoSchedule", "cordon node-1"):
        await target.cluster.kubectl(command)
    await replaying
    node = node_before(target.cluster.get("nodes", "node-1").object)
    assert {key: node.labels.get(key) for key in ("disk", "zone", "mine")} == {"disk": "old", "zone": None, "mine": "1"}
    assert [taint["key"] for taint in node.taints] == ["mine"]
    assert node.unschedulable


async def test_a_node_that_was_removed_does_not_block_the_cleanup(target) -> None:
    await target.leave("old", "elsewhere/1", nodes={"removed": {}})
    assert await target.session().clean_leftovers(everything=True) == []
    assert "namespace/old" not in await target.names("namespaces")


async def test_a_failed_automatic_cleanup_is_reported(target) -> None:
    await target.leave("old", f"{socket.gethostname()}/2147483646", operations=[("runtime", "stop", "node-1")])
    await target.session().clean_leftovers()
    assert "cannot restart runtime/node-1" in target.messages[-1]


async def test_a_replay_restores_the_nodes_of_a_killed_run_before_it_counts_them(target) -> None:
    nodes = {node.name: {} for node in (await target.cluster.client.list(NODES)).items}
    await target.cluster.kubectl(f"cordon {' '.join(nodes)}")
    await target.leave("old", f"{socket.gethostname()}/2147483646", nodes=nodes)
    given = target.cluster.sim, target.scenario({"say": "hello"}), target.access, session.Options(driver="none")
    assert await replay.play(*given, None, dry_run=False, quiet=True) == 0


def test_a_dry_run_never_cleans_up(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(replay, "until_interrupted", lambda _: 0)
    clusters = [{"name": "c", "cluster": {"server": NEAR}}]
    config = {"clusters": clusters, "contexts": [{"name": "kind-a", "context": {"cluster": "c"}}]}
    (tmp_path / "config").write_text(json.dumps(config))
    words = ["--clean-up", "--dry-run", "--context=kind-a", f"--kubeconfig={tmp_path / 'config'}"]
    with pytest.raises(click.UsageError, match="--dry-run"):
        replay.replay.main(words, standalone_mode=False)


async def test_a_failed_request_is_an_error_of_the_cluster(target) -> None:
    target.request = AsyncMock(side_effect=TransportError("EOF", definite=False))
    with pytest.raises(RealClusterError, match="EOF"):
        async with target.session() as opened:
            await opened.clean_leftovers()


async def test_a_recording_needs_permission_for_every_kind_that_it_watches(target) -> None:
    await target.cluster.kubectl("create clusterrole r --verb=get,list,watch --resource=nodes,pods,events,namespaces")
    await target.cluster.kubectl("create clusterrolebinding r --clusterrole=r --user=jane")
    target.credential = ClientCertificate("jane")
    sim = target.cluster.sim
    with pytest.raises(RealClusterError, match=r"list deployments\.apps in default"):
        async with asyncio.timeout(60):
            await namespace_recording.attach(
                sim, target.access, "default", print, sim.loop.create_future(), seconds=1, any_version=False
            )


@pytest.mark.parametrize("action", [{"fault": {"crash": "node-2"}}, {"registry": {"down": "quay.io"}}])
def test_a_comparison_skips_impossible_faults_on_both_sides(tmp_path, action) -> None:
    loaded = Target(None, tmp_path).scenario({"kubectl": "get pods"}, action)
    plan = make_plan(loaded, choose("none", Target.access), {}, 3)
    first, second = simulated_counterpart(loaded, session.describe_replay(plan, {}, [])).scenario.spec.steps
    assert (first.kubectl, second.fault, second.registry) == (["get pods"], None, [])
    assert len(plan.left_out) == 1
