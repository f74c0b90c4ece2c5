"""Extenders: callables in this process on a whole cluster, and a real HTTP server with real sockets."""

import asyncio
import socket
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from msgspec.structs import replace

from kubesim.api.resources import EVENTS, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.scheduler import ConfigurationError, SchedulerConfiguration
from kubesim.scheduler.config.file import parse_configuration
from kubesim.scheduler.extenders.algorithm import Extenders
from kubesim.scheduler.extenders.config import ExtenderConfig, ExtenderError
from kubesim.scheduler.extenders.http import send
from kubesim.sim import Simulation
from kubesim.sim.loop import SimLoop

URL = "kubesim-extender"
VERBS = {"filter_verb": "filter", "prioritize_verb": "prioritize", "weight": 1}


class Answers:
    """An extender that answers as it is told, and keeps the questions."""

    def __init__(self, **answers: Any) -> None:
        self.answers = answers
        self.asked: list[tuple[str, dict[str, Any]]] = []

    def __call__(self, verb: str, arguments: dict[str, Any]) -> Any:
        self.asked.append((verb, arguments))
        answer = self.answers[verb]
        return answer(arguments) if callable(answer) else answer


def config(call: Any, **fields: Any) -> SchedulerConfiguration:
    return SchedulerConfiguration(extenders=(ExtenderConfig(URL, call=call, **{**VERBS, **fields}),))


def pod(name: str = "web", **spec: Any) -> dict[str, Any]:
    full = {"containers": [{"name": "c", "image": "nginx"}], **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"}, "spec": full}


def node_of(cluster: SimCluster, name: str = "web") -> str:
    stored = cluster.get(PODS, f"default/{name}")
    assert stored is not None
    return str(stored.object["spec"].get("nodeName", ""))


def told(cluster: SimCluster) -> list[str]:
    return [each.object["message"] for each in cluster.all(EVENTS) if each.object["reason"] == "FailedScheduling"]


def keep(*names: str) -> Any:
    def answer(arguments: dict[str, Any]) -> Any:
        items = [node for node in arguments["Nodes"]["items"] if node["metadata"]["name"] in names]
        failed = {n["metadata"]["name"]: "too far" for n in arguments["Nodes"]["items"] if n not in items}
        return {"nodes": {"items": items}, "failedNodes": failed}

    return answer


async def test_an_extender_filters_and_scores_nodes() -> None:
    """An extender's score of 10 equals a plugin's score of 100."""
    answers = Answers(filter=keep("node-2", "node-3"), prioritize=[{"Host": "node-3", "Score": 10}])
    async with SimCluster(3, scheduler=config(answers)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(2)
        assert node_of(cluster) == "node-3"
        of_web = [(verb, args) for verb, args in answers.asked if args["Pod"]["metadata"]["name"] == "web"]
        assert [verb for verb, _ in of_web] == ["filter", "prioritize"]
        assert [len(args["Nodes"]["items"]) for _, args in of_web] == [3, 2]


async def test_a_node_cache_capable_extender_gets_node_names_and_its_reasons_are_reported() -> None:
    answers = Answers(filter={"NodeNames": [], "FailedNodes": {"node-1": "no licence", "node-2": "no licence"}})
    async with SimCluster(2, scheduler=config(answers, node_cache_capable=True, prioritize_verb="")) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(2)
        assert answers.asked[-1][1]["NodeNames"] == ["node-1", "node-2"]
        assert told(cluster)[0].startswith("0/2 nodes are available: 2 no licence. ")
        answers.answers["filter"] = {"nodenames": ["node-2"]}
        await cluster.client.merge_patch(PODS, "web", {"metadata": {"labels": {"changed": "yes"}}}, "default")
        await cluster.run_for(10)
        assert node_of(cluster) == "node-2"  # Any event wakes a Pod that an extender turned down.


async def test_an_extender_is_called_only_for_pods_that_request_its_managed_resources() -> None:
    answers = Answers(filter=keep("node-1"))
    scheduler = config(answers, managed_resources=("example.com/gpu",))
    async with SimCluster(2, scheduler=scheduler) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(2)
        assert node_of(cluster)
        assert not answers.asked


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        ("nonsense", f'extender "{URL}" returned a malformed response: expected a JSON object'),
        ({"nodenames": 3}, f'extender "{URL}" returned a malformed response: nodenames is 3'),
        ({"nodenames": ["nowhere"]},
         f'extender "{URL}" claims a filtered node "nowhere" which is not found in the input node list'),
        ({"nodenames": [{}]},
         f'extender "{URL}" claims a filtered node "{{}}" which is not found in the input node list'),
        ({"error": "database is down"}, "database is down"),
        (lambda _: [][1], f"extender \"{URL}\" failed to filter: IndexError('list index out of range')"),
    ],
)  # fmt: skip
async def test_an_extender_failure_requeues_the_pod(answer: Any, message: str) -> None:
    answers = Answers(filter=answer)
    async with SimCluster(1, scheduler=config(answers, node_cache_capable=True)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(2)
        assert set(told(cluster)) == {message}
        assert node_of(cluster) == ""
        answers.answers["filter"] = {"nodenames": ["node-1"]}
        await cluster.run_for(10)
        assert node_of(cluster) == "node-1"


async def test_scheduling_continues_when_an_ignorable_extender_fails() -> None:
    async with SimCluster(1, scheduler=config(Answers(filter="nonsense"), ignorable=True)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(2)
        assert node_of(cluster) == "node-1"


async def test_an_extender_can_bind_instead_of_the_bind_plugins() -> None:
    answers = Answers(bind={"error": "not now"})
    scheduler = config(answers, filter_verb="", prioritize_verb="", bind_verb="bind")
    async with SimCluster(1, scheduler=scheduler) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(0.5)
        (uid,) = [each.uid for each in cluster.all(PODS) if each.name == "web"]
        asked = {"PodName": "web", "PodNamespace": "default", "PodUID": uid, "Node": "node-1"}
        assert answers.asked[-1] == ("bind", asked)
        assert (node_of(cluster), told(cluster)) == ("", ["not now"])

        async def bind(arguments: dict[str, Any]) -> dict[str, Any]:
            name, namespace = arguments["PodName"], arguments["PodNamespace"]
            await cluster.client.bind(namespace, name, arguments["PodUID"], arguments["Node"])
            return {}

        answers.answers["bind"] = bind
        await cluster.run_for(5)
        assert node_of(cluster) == "node-1"


async def test_an_extender_can_veto_preemption_victims() -> None:
    def spare_node_1(arguments: dict[str, Any]) -> dict[str, Any]:
        victims = arguments["NodeNameToVictims"]
        return {"NodeNameToMetaVictims": {
            node: {"Pods": [{"UID": each["metadata"]["uid"]} for each in said["Pods"]]}
            for node, said in victims.items() if node != "node-1"
        }}  # fmt: skip

    answers = Answers(preempt=spare_node_1)
    scheduler = config(answers, filter_verb="", prioritize_verb="", preempt_verb="preempt")
    async with SimCluster(2, scheduler=scheduler) as cluster:
        big = [{"name": "c", "image": "nginx", "resources": {"requests": {"cpu": "1500m"}}}]
        for name in ("old-1", "old-2"):
            await cluster.apply(pod(name, containers=big))
        await cluster.run_for(5)
        spared = next(name for name in ("old-1", "old-2") if node_of(cluster, name) == "node-1")
        await cluster.apply(pod("urgent", containers=big, priorityClassName="system-node-critical"))
        await cluster.run_for(60)
        assert node_of(cluster, "urgent") == "node-2"
        assert told(cluster)[0].endswith(" placement for pod on node node-2, preempting 1 victims")
        assert cluster.get(PODS, f"default/{spared}") is not None


HEAD = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}


@pytest.mark.parametrize(
    ("extenders", "problem"),
    [
        ([{"urlPrefix": "http://x", "prioritizeVerb": "p", "weight": -1}],
         "extenders[0].weight: Invalid value: -1: must have a positive weight applied to it"),
        ([{"urlPrefix": "http://x", "bindVerb": "b"}] * 2,
         'extenders: Invalid value: "found 2 extenders implementing bind": only one extender can implement bind'),
        ([{"urlPrefix": "http://x", "managedResources": [{"name": "cpu"}]}],
         'extenders[0].managedResources[0].name: Invalid value: "cpu": is an invalid extended resource name'),
        ([{"urlPrefix": "http://x", "managedResources": [{"name": "a.b/c"}, {"name": "a.b/c"}]}],
         'extenders[0].managedResources[1].name: Invalid value: "a.b/c": duplicate extender managed resource name'),
        ([{"urlPrefix": "nowhere"}], 'extenders[0].urlPrefix: Invalid value: "nowhere": '
         "must be a URL, or a reference to a callable such as file.py:function"),
        ([{"urlPrefix": "none.py:f"}],
         'extenders[0].urlPrefix: Invalid value: "none.py:f": the extender cannot be loaded'),
        ([{"urlPrefix": "http://x", "managedResources": 3}], "extenders[0].managedResources: Invalid value: 3"),
        ([{"urlPrefix": "http://x", "tlsConfig": {"insecure": "false"}}], "extenders[0].tlsConfig.insecure: Invalid"),
        ([{"filterVerb": "f"}], "extenders[0].urlPrefix: Required value"),
        ([{"urlPrefix": "http://x", "verb": "f"}], 'strict decoding error: unknown field "extenders[0].verb"'),
    ],
)  # fmt: skip
def test_an_invalid_extender_configuration_is_rejected(extenders: list[dict[str, Any]], problem: str) -> None:
    with pytest.raises(ConfigurationError) as refused:
        parse_configuration({**HEAD, "extenders": extenders})
    assert len(refused.value.problems) == 1
    assert refused.value.problems[0].startswith(problem)


def test_an_extender_is_read_with_its_defaults(tmp_path: Path) -> None:
    (tmp_path / "own.py").write_text("def call(verb, arguments):\n    return {}\n")
    managed = [{"name": "example.com/gpu", "ignoredByScheduler": True}]
    read = parse_configuration(
        {**HEAD, "extenders": [
            {"urlPrefix": "own.py:call", "filterVerb": "f", "managedResources": managed},
            {"urlPrefix": "https://x/", "enableHTTPS": True, "httpTimeout": "100ms", "nodeCacheCapable": True},
        ]}, tmp_path,
    )  # fmt: skip
    own, outside = read.extenders
    assert own.call is not None
    assert (own.timeout_seconds, outside.timeout_seconds) == (5.0, 0.1)
    fit = next(row for row in read.profiles[0].plugins if row.name == "NodeResourcesFit")
    assert fit.make.keywords == {"ignored_resources": ("example.com/gpu",)}  # type: ignore[attr-defined]


async def test_an_http_extender_cannot_be_called_in_virtual_time(sim: Simulation) -> None:
    with pytest.raises(
        ExtenderError, match=r'Post "http://127.0.0.1:1/filter": HTTP extenders cannot be called in virtual time'
    ):
        await send(ExtenderConfig("http://127.0.0.1:1/"), "filter", {})


async def test_http_requests_and_network_errors_of_a_real_extender(sim: Simulation) -> None:
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop)

    async def answer(request: web.Request) -> web.StreamResponse:
        asked = await request.json()
        match request.match_info["verb"]:
            case "filter":
                return web.json_response({"asked": asked, "type": request.content_type})
            case "slow":
                await waits.wait()
            case "broken":
                return web.Response(status=500)
        return web.Response(text="nonsense")

    waits = asyncio.Event()
    app = web.Application()
    app.router.add_post("/prefix/{verb}", answer)
    loop.pace(1000.0)
    runner = web.AppRunner(app)
    await runner.setup()
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        closed = free.getsockname()[1]
    try:
        site = web.TCPSite(runner, "127.0.0.1", 0)
        await site.start()
        port = runner.addresses[0][1]
        prefix = f"http://127.0.0.1:{port}/prefix"
        there = ExtenderConfig(f"{prefix}/", timeout_seconds=30)
        assert await send(there, "filter", {"Pod": 1}) == {"asked": {"Pod": 1}, "type": "application/json"}
        with pytest.raises(ExtenderError, match=f"^failed broken with extender at URL {prefix}/broken, code 500$"):
            await send(there, "broken", {})
        with pytest.raises(ExtenderError, match=f'^extender "{prefix}/" returned a malformed response to odd: '):
            await send(there, "odd", {})
        late = ExtenderConfig(prefix, timeout_seconds=0.05)
        words = f'^Post "{prefix}/slow": context deadline exceeded .Client.Timeout exceeded while awaiting headers.$'
        with pytest.raises(ExtenderError, match=words):
            await send(late, "slow", {})
        nobody = ExtenderConfig(f"http://127.0.0.1:{closed}", timeout_seconds=30)
        with pytest.raises(ExtenderError, match=f"dial tcp 127.0.0.1:{closed}: connect: connection refused$"):
            await send(nobody, "filter", {})
    finally:
        waits.set()
        await runner.cleanup()
        loop.virtual()


def test_an_extender_without_verbs_needs_no_url_and_replaces_the_ignored_resources() -> None:
    extender = {"managedResources": [{"name": "a.b/new", "ignoredByScheduler": True}]}
    profile = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"ignoredResources": ["a.b/old"]}}]}
    (read,) = parse_configuration({**HEAD, "extenders": [extender], "profiles": [profile]}).profiles
    fit: Any = next(row.make for row in read.plugins if row.name == "NodeResourcesFit")
    assert fit.keywords == {"ignored_resources": ("a.b/new",)}


async def test_ignorable_extenders_are_called_last() -> None:
    answers = Answers(optional=keep("node-1"), required=keep("node-1"))
    both = (
        ExtenderConfig(URL, "optional", ignorable=True, call=answers),
        ExtenderConfig(URL, "required", call=answers),
    )
    async with SimCluster(1, scheduler=SchedulerConfiguration(extenders=both)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(1)
        assert [verb for verb, _ in answers.asked] == ["required", "optional"]


async def test_a_python_extender_gets_copies_of_the_objects() -> None:
    def answer(arguments: dict[str, Any]) -> Any:
        arguments["Pod"]["metadata"]["labels"] = {"changed": "yes"}
        return {"Nodes": arguments["Nodes"]}

    async with SimCluster(1, scheduler=config(Answers(filter=answer))) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(1)
        assert [each.object["metadata"].get("labels") for each in cluster.all(PODS)] == [None]


@pytest.mark.parametrize("answer", [None, {"failedNodes": {"unknown": "too far"}}])
async def test_a_response_without_known_nodes_makes_the_pod_unschedulable(answer: Any) -> None:
    async with SimCluster(1, scheduler=config(Answers(filter=answer))) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(1)
        assert told(cluster)[0].endswith("1 Preemption is not helpful for scheduling.")


async def test_an_attempt_with_extenders_counts_the_rejected_nodes(world: Any, node: Any, info: Any) -> None:
    two = world([node("a"), node("b", unschedulable=True)])
    result = await Extenders([]).schedule(two.algorithm, two.framework, info())
    assert result.evaluation is not None
    assert [status.plugin for status in result.evaluation.rejections()] == ["NodeUnschedulable"]


async def test_a_veto_of_all_candidates_is_reported_as_a_result_of_preemption() -> None:
    answers = Answers(preempt={})
    async with SimCluster(1, scheduler=config(answers, filter_verb="", preempt_verb="preempt")) as cluster:
        big = [{"name": "c", "image": "nginx", "resources": {"requests": {"cpu": "1500m"}}}]
        await cluster.apply(pod("old", containers=big))
        await cluster.run_for(1)
        await cluster.apply(pod("urgent", containers=big, priorityClassName="system-node-critical"))
        await cluster.run_for(1)
        assert told(cluster)[0].endswith(" preemption: no candidate node for preemption")
        assert answers.asked[0][1]["NodeNameToMetaVictims"] is None


async def test_the_annotations_of_an_attempt_do_not_retry_a_pod_that_an_extender_rejected() -> None:
    answers = Answers(filter=keep())
    async with SimCluster(1, scheduler=replace(config(answers), annotates=True)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(1)
        assert len(answers.asked) == 1


async def test_a_node_annotation_retries_a_pod_that_an_extender_rejected() -> None:
    answers = Answers(filter=keep())
    async with SimCluster(1, scheduler=config(answers)) as cluster:
        await cluster.apply(pod())
        await cluster.run_for(1)
        answers.answers["filter"] = keep("node-1")
        await cluster.client.merge_patch(NODES, "node-1", {"metadata": {"annotations": {"free-gpus": "1"}}})
        await cluster.run_for(1)
        assert node_of(cluster) == "node-1"
