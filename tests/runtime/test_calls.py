"""A behavior's `calls` pass load, latency and failures through the tiers, and `why` follows them to the last hop."""

import asyncio
import json

import pytest

from kubesim.addons import Addons
from kubesim.api.conditions import is_ready
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, BehaviourError, annotated_behaviours
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Traffic
from kubesim.serve.control.symptom import explain_symptom
from kubesim.serve.control.why import explain_object
from kubesim.why.network.packet import trace_packet

pytestmark = pytest.mark.cluster(nodes=2, behavior="plausible")
POSTGRES = {"image": "postgres:17", "env": [{"name": "POSTGRES_PASSWORD", "value": "example"}]}


async def tier(cluster, name, behaviour=None, port=80, node="node-1", **container):
    container = {"name": name, "image": f"{name}:1", "ports": [{"containerPort": port}], **container}
    annotations = {BEHAVIOUR_ANNOTATION: json.dumps(behaviour)} if behaviour else {}
    pod = {"containers": [container], "nodeSelector": {"kubernetes.io/hostname": node}}
    template = {"metadata": {"labels": {"app": name}, "annotations": annotations}, "spec": pod}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec})
    await cluster.kubectl.run(f"expose deployment {name} --port={port}")
    await cluster.run_for(20)


async def three_tiers(cluster, **front):
    await tier(cluster, "db", port=5432, node="node-2", **POSTGRES)
    await tier(cluster, "back", {"calls": ["db:5432"]})
    await tier(cluster, "front", **(front or {"behaviour": {"calls": ["http://back"]}}))


async def load(cluster, to="http://front", rate=1, seconds=1, timeout=1):
    """Returns the report, and the cause of the first failure."""
    lines = []
    now = cluster.sim.clock.now
    traffic = Traffic.model_validate({"name": "visitors", "to": to, "rate": rate, "timeout": timeout})
    sender = Load(cluster, traffic, now() + seconds + timeout, now, lines.append)
    await sender.run()
    return sender.report, lines[0][3] if lines else ""


def pod_of(cluster, name):
    return next(pod for pod in cluster.pods() if pod.metadata.labels.get("app") == name)


def container_of(cluster, name):
    pod = pod_of(cluster, name)
    return cluster.runtimes[pod.object["spec"]["nodeName"]].pod_status(pod.uid).running()[0]


async def headline(cluster, wanted):
    if "://" in wanted:
        source = "outside" if ".test" in wanted else "deploy/back"
        return (await explain_symptom(cluster, {"object": wanted, "from": source}))["summary"]["headline"]
    return (await explain_object(cluster, {"object": wanted}))["summary"]["headline"]


async def test_each_request_reaches_each_tier_and_a_trace_leaves_no_mark(cluster):
    await three_tiers(cluster)
    report, _ = await load(cluster, rate=4, seconds=2)
    assert (await trace_packet(cluster, "node-1", "front")).code == 200
    assert report.answered == report.sent == container_of(cluster, "back").requests
    assert container_of(cluster, "back").explains_empty_log


async def test_latencies_add_up_and_a_waiting_caller_uses_no_capacity(cluster):
    await tier(cluster, "back", {"answerTime": "1s", "http": [{"delay": "2s"}]})
    await tier(cluster, "front", {"calls": ["back:80"], "requestCpu": "20ms", "answerTime": "500ms"})
    report, _ = await load(cluster, rate=20, seconds=2, timeout=5)
    assert report.answered == report.sent
    assert report.quantile(1.0) == pytest.approx(3.5)


@pytest.mark.parametrize("url", ["http://front", "http://back"])
async def test_why_does_not_wait_for_a_server_that_hangs(cluster, url):
    await tier(cluster, "back", {"http": [{"delay": "1h"}]})
    await tier(cluster, "front", {"calls": ["back:80"]})
    began = cluster.sim.clock.now()
    assert f"Pod {pod_of(cluster, 'back').name} did not respond in time" in await headline(cluster, url)
    assert cluster.sim.clock.now() - began < 30


async def test_an_overloaded_backend_is_the_cause(cluster):
    await tier(cluster, "back", {"requestCpu": "400ms"})
    await tier(cluster, "front", {"calls": ["back:80"]})
    sending = asyncio.ensure_future(load(cluster, rate=20, seconds=8, timeout=3))
    await cluster.run_for(5)
    assert "overloaded" in await headline(cluster, "http://front")
    assert "overloaded" in await headline(cluster, "svc/front")
    assert f"the request queue of the Pod {pod_of(cluster, 'back').key} is full" in (await sending)[1]


@pytest.mark.parametrize(
    ("image", "port", "path"),
    [
        ("nginx", 80, "/missing"),
        ("redis", 6379, ""),
        ("rabbitmq", 5672, ""),
        ("mongo", 27017, ""),
        ("registry", 5000, ""),
    ],
)
async def test_a_server_that_works_is_no_failure(cluster, image, port, path):
    await tier(cluster, "other", port=port, image=image)
    await tier(cluster, "front", {"calls": [f"other:{port}{path}"]})
    await cluster.run_for(40)
    assert (await load(cluster))[0].answered == 1
    assert not cluster.sim.trace.attempts


async def test_the_calls_of_a_response_replace_those_of_the_behavior(cluster):
    await tier(cluster, "front", {"calls": ["missing:80"], "http": [{"path": "/static", "calls": []}]})
    report, cause = await load(cluster)
    assert report.failures == {"HTTP 502": 1}
    assert 'cannot resolve the name "missing"' in cause
    assert (await load(cluster, "http://front/static"))[0].answered == 1


@pytest.mark.parametrize(
    "probe", [{"httpGet": {"port": 80}}, {"exec": {"command": ["curl", "-f", "localhost"]}}], ids=["http", "exec"]
)
async def test_probes_make_no_calls(cluster, probe):
    behaviour = {"calls": ["missing:80"], "http": [{"delay": "100ms"}]}
    await tier(cluster, "front", behaviour, image="nginx", readinessProbe=probe)
    assert is_ready(pod_of(cluster, "front").object)


async def test_a_cycle_ends_at_once(cluster):
    await tier(cluster, "front", {"calls": ["back:80"] * 3})
    await tier(cluster, "back", {"calls": ["front:80"] * 3})
    report, cause = await load(cluster)
    assert report.failures == {"HTTP 508": 1}
    assert "cycle" in cause
    assert container_of(cluster, "back").requests == 1
    assert "cycle" in await headline(cluster, "svc/front")


async def test_fan_out_is_limited(cluster):
    answers = [{"path": f"/{depth}", "calls": [f"front:80/{depth + 1}"] * 10} for depth in range(9)]
    await tier(cluster, "front", {"http": answers})
    report, cause = await load(cluster, "http://front/0")
    assert report.failures == {"HTTP 508": 1}
    assert "too many calls" in cause


NGINX = "echo 'server { listen 80; location / { proxy_pass http://back; } }' > /etc/nginx/conf.d/default.conf"


@pytest.mark.parametrize("front", [{}, {"image": "nginx", "command": ["sh", "-c", f"{NGINX}; nginx -g 'daemon off;'"]}])
@pytest.mark.parametrize("seconds", [1, 60], ids=["still ready", "not ready"])
@pytest.mark.parametrize("url", ["http://front", "http://shop.test"])
async def test_the_cause_is_the_node_of_the_database(cluster, front, seconds, url):
    await cluster.kubectl.run("cordon node-2")
    await Addons(cluster).enable("ingress")
    await cluster.run_for(30)
    await cluster.kubectl.run("uncordon node-2")
    await cluster.kubectl.run("create ingress shop --rule=shop.test/*=front:80")
    await three_tiers(cluster, **front)
    assert (await load(cluster, url))[0].answered == 1
    cluster.sim.faults.crash("node-2")
    await cluster.run_for(seconds)
    report, cause = await load(cluster, url)
    assert not report.answered
    assert "calls db:5432" in cause
    assert "node-2, which is down" in cause
    for wanted in (url, "svc/front", "deploy/front", "svc/back", "deploy/back"):
        assert "node-2" in await headline(cluster, wanted)


async def test_the_cause_is_a_port_that_the_service_lacks(cluster):
    await tier(cluster, "back")
    await tier(cluster, "front", {"calls": ["back:5000"]})
    assert "the Service back has no port 5000" in (await load(cluster))[1]


@pytest.mark.parametrize(("app", "direction"), [("db", "Ingress"), ("back", "Egress")])
async def test_a_network_policy_applies_to_a_call_and_its_lookup(cluster, app, direction):
    await three_tiers(cluster)
    spec = {"podSelector": {"matchLabels": {"app": app}}, "policyTypes": [direction]}
    head = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}}
    await cluster.apply(head | {"spec": spec})
    await cluster.run_for(2)
    _, cause = await load(cluster)
    assert "closed" in cause
    assert "NetworkPolicy closed" in await headline(cluster, "svc/front")


@pytest.mark.parametrize("entry", ["db", "postgres://db:5432", "db:99999", "http://", "a b:80"])
def test_an_invalid_entry_is_rejected(entry):
    for behaviour in ({"calls": [entry]}, {"http": [{"calls": [entry]}]}):
        with pytest.raises(BehaviourError, match=f'calls: .*"{entry}"'):
            annotated_behaviours(json.dumps(behaviour))
