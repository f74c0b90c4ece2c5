"""`why` names an overload with its demand and capacity, although every status is healthy."""

import pytest

from kubesim.addons import Addons
from kubesim.serve.control.symptom import explain_symptom
from kubesim.serve.control.why import explain_object
from tests.loaded import deploy, only_pod, start_load

pytestmark = pytest.mark.cluster(nodes=1)
NUMBERS = "need about 1000m CPU (10 per second, 100 ms each), and its CPU limit is 500m"


async def headline(cluster, wanted):
    return (await explain_object(cluster, {"object": wanted}))["summary"]["headline"]


async def problems(cluster):
    return (await explain_object(cluster, {}))["problems"]


async def test_an_overload_is_the_cause_until_it_ends(cluster):
    await deploy(cluster)
    load = start_load(cluster, 10, 6)
    await cluster.run_for(5)
    objects = ("deploy/web", "svc/web", f"pod/{only_pod(cluster).name}")
    for wanted in objects:
        assert NUMBERS in await headline(cluster, wanted)
    [problem] = await problems(cluster)
    assert problem["objects"] == ["deployment/web", "service/web"]
    assert NUMBERS in problem["cause"]
    answer = await explain_symptom(cluster, {"object": "http://web", "from": "deploy/web"})
    assert NUMBERS in answer["summary"]["headline"]
    assert "succeeds" not in answer["now"]
    assert answer["failed"]

    await load
    await cluster.run_for(6)
    assert await problems(cluster) == []
    for wanted in objects:
        assert "is overloaded" not in await headline(cluster, wanted)


async def test_a_timeout_in_a_queue_that_is_not_full_is_explained(cluster):
    await deploy(cluster)
    await start_load(cluster, 5.5, 8, timeout=0.8)
    said = " ".join((await explain_object(cluster, {"object": "svc/web"}))["said"])
    assert f"timed out. Pod {only_pod(cluster).name} was overloaded" in said
    assert "responses are slow" in said
    assert not (await explain_symptom(cluster, {"object": "http://web", "from": "deploy/web"}))["failed"]


async def test_the_replicas_behind_an_ingress_are_one_problem(cluster):
    await Addons(cluster).enable("ingress")
    await cluster.kubectl.run("create ingress web --rule=a.test/*=web:80")
    await deploy(cluster, replicas=2)
    await start_load(cluster, 40, 3)
    [problem] = await problems(cluster)
    answer = await explain_symptom(cluster, {"object": "http://a.test"})
    for text in (problem["cause"], await headline(cluster, "ingress/web"), answer["summary"]["headline"]):
        assert "2 overloaded containers" in text
        assert "can use 1000m" in text


async def test_the_revisions_of_a_deployment_are_one_problem_with_all_their_services(cluster):
    await deploy(cluster)
    await cluster.kubectl.run("""patch deployment web -p '{"spec": {"minReadySeconds": 15}}'""")
    await cluster.kubectl.run("rollout restart deployment web")
    await cluster.run_for(5)
    for name, pod in zip("ab", cluster.pods(), strict=True):
        await cluster.kubectl.run(f"expose pod {pod.name} --name={name}")
    await start_load(cluster, 30, 2)
    [problem] = await problems(cluster)
    assert problem["objects"] == ["deployment/web", "service/a", "service/b", "service/web"]


async def test_the_selector_of_an_external_name_service_is_ignored(cluster):
    await deploy(cluster)
    await cluster.kubectl.run("create service externalname alias --external-name=example.com")
    await cluster.kubectl.run("set selector service alias app=web")
    await start_load(cluster, 10, 3)
    assert "overloaded" not in str(await explain_object(cluster, {"object": "svc/alias"}))
    assert [each["objects"] for each in await problems(cluster)] == [["deployment/web", "service/web"]]
