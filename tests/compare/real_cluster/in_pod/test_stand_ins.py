"""Which containers get a stand-in, and how a scenario sees them."""

import json

import pytest

from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.client.client import Client
from kubesim.cluster import ADMIN
from kubesim.compare.real_cluster.in_pod.container import COMMAND, IMAGE
from kubesim.compare.real_cluster.in_pod.own_hosts import OwnHosts
from kubesim.compare.real_cluster.in_pod.stand_in_transport import StandInTransport, with_stand_ins, without_stand_ins
from kubesim.compare.real_cluster.in_pod.stand_ins import StandIns
from kubesim.kubectl import Kubectl

LOCAL = {"image": "shop", "imagePullPolicy": "IfNotPresent"}
NGINX = {"image": "nginx:1.27"}
CALLS = {"calls": ["db:5432"]}
HELLO = {"image": "gcr.io/google-samples/hello-app:1.0"}
HTML = {"name": "html", "mountPath": "/usr/share/nginx/html"}


def runs(*command):
    return {"exec": {"command": list(command)}}


def pod(container, behavior=None, **spec):
    annotations = {"kubesim.dev/behavior": json.dumps(behavior)} if behavior else {}
    containers = [{"name": "app", **container}]
    return {"kind": "Pod", "metadata": {"annotations": annotations}, "spec": {"containers": containers, **spec}}


NO_SETTINGS = StandIns()


def settings_of(obj, stand_ins=NO_SETTINGS):
    return stand_ins.settings_for(obj["spec"]["containers"][0], obj, ends=False)


@pytest.mark.parametrize(
    ("container", "behavior", "is_replaced"),
    [
        (LOCAL, None, True),
        ({"image": "example.com/shop:1"}, None, True),
        ({"image": "example.com/job:1"}, {"runsFor": 3, "exitCode": 1}, True),
        ({"image": "ghcr.io/me/shop:1"}, CALLS, True),
        (NGINX, {"readyAfter": 10}, True),
        (NGINX, None, False),
        ({"image": "ghcr.io/me/shop:1"}, None, False),
        ({"image": "ghcr.io/me/shop:1"}, {"memory": "1Gi"}, False),
        ({"image": "postgres:16"}, {"readyAfter": 10}, False),
        ({"image": "shop"}, CALLS, False),  # Its pull policy is Always, so it fails on both sides.
        ({"image": "example.com/does-not-exist:1"}, None, False),
        (LOCAL, {**CALLS, "requestCpu": "50ms"}, False),
        (LOCAL, {"leak": "1Mi"}, False),
        ({**LOCAL, "resources": {"limits": {"memory": "16Mi"}}}, None, False),
        ({**LOCAL, "command": ["sh", "-c", "while true; do wget web; done"]}, None, False),
        (LOCAL, {"readyAftr": 1}, False),
        ({**NGINX, "volumeMounts": [HTML]}, {"readyAfter": 10}, False),
        ({**NGINX, "volumeMounts": [HTML]}, {"http": [{"body": "v1"}]}, True),
        (HELLO, {"readyAfter": 10}, False),
        (HELLO, {"http": [{"path": "/healthz", "code": 500}]}, False),
        (HELLO, {"http": [{"code": 500}]}, True),
        ({**LOCAL, "readinessProbe": {"grpc": {"port": 50051}}}, None, False),
        ({**LOCAL, "readinessProbe": runs("false")}, None, False),
        ({**LOCAL, "readinessProbe": runs("cat", "/tmp/ready")}, None, True),  # kubesim assumes that file.
        ({**NGINX, "readinessProbe": runs("cat", "/tmp/ready")}, {"readyAfter": 10}, False),
        ({**LOCAL, "readinessProbe": runs("curl", "-f", "localhost")}, {"http": [{"code": 500}]}, False),
        ({**LOCAL, "lifecycle": {"postStart": runs("curl", "db")}}, None, False),
    ],
)
def test_a_stand_in_replaces_only_what_it_can_imitate_and_the_cluster_lacks(container, behavior, is_replaced):
    assert (settings_of(pod(container, behavior)) is not None) == is_replaced


@pytest.mark.parametrize(
    "stand_ins",
    [StandIns(loaded=frozenset(["docker.io/library/shop:latest"])), StandIns(written=frozenset(["shop"]))],
)
def test_an_image_that_the_user_has_provided_runs_itself(stand_ins):
    assert settings_of(pod(LOCAL, CALLS), stand_ins) is None


def test_calls_go_to_the_real_namespaces():
    stand_ins = StandIns().in_namespaces({"default": "run", "data": "run-data"})
    calls = ["db.data:5432", "http://api.default.svc/v1", "cache:11211"]
    hosts = [each["host"] for each in settings_of(pod(LOCAL, {"calls": calls}), stand_ins)["calls"]]
    assert hosts == ["db.run-data", "api.run.svc", "cache"]


@pytest.mark.parametrize(
    ("host", "real"),
    [
        ("api.run.svc.cluster.local", "api.run.svc.cluster.local"),
        ("db-0.db", "db-0.db"),
        ("db-0.db.default", "db-0.db.run"),
        ("localhost", "localhost"),
        *((host, None) for host in ("pay.example.com", "example.com", "192.0.2.1", "3221225985", "api.production")),
        *((host, None) for host in ("api.production.svc", "db-0.db.svc", "kubernetes.default.svc", "alias")),
    ],
)
def test_a_stand_in_never_calls_a_host_outside_its_replay(host, real):
    hosts = OwnHosts({"default": "run"}, headless=frozenset(["db"]), external=frozenset(["alias"]))
    for behavior in ({"calls": [f"{host}:80"]}, {"http": [{"calls": [f"{host}:80"]}]}):
        settings = settings_of(pod(LOCAL, behavior), StandIns(hosts=hosts))
        assert (settings and (settings["calls"] or settings["http"][0]["calls"])[0]["host"]) == real


def test_a_sidecar_leaves_the_ports_of_other_containers_free():
    obj = pod(LOCAL)
    obj["spec"]["containers"].append({"name": "web", **NGINX})
    assert settings_of(obj, StandIns(service_ports=(80, 9000)))["ports"] == [9000]


@pytest.mark.parametrize(
    ("requests", "limits", "has_quota", "expected"),
    [
        ({"cpu": "50m"}, {"cpu": "100m"}, False, "1"),
        ({"cpu": "50m"}, {"cpu": "100m"}, True, "100m"),
        ({"cpu": "50m"}, {"cpu": "2"}, False, "2"),
        ({}, {"cpu": "100m"}, False, "100m"),
        ({"cpu": "100m"}, {"cpu": "100m", "memory": "64Mi"}, False, "100m"),
    ],
)
def test_a_low_cpu_limit_is_raised_unless_something_else_depends_on_it(requests, limits, has_quota, expected):
    written = pod({**LOCAL, "resources": {"requests": requests, "limits": limits}})
    real = with_stand_ins(written, StandIns(has_quota=has_quota))
    assert real["spec"]["containers"][0]["resources"]["limits"]["cpu"] == expected
    assert without_stand_ins(real) == written


def test_nginx_does_not_listen_on_a_port_that_is_only_declared():
    assert settings_of(pod({**NGINX, "ports": [{"containerPort": 8080}]}, {"readyAfter": 1}))["ports"] == [80]


def test_hooks_and_probes_need_no_program_of_the_replaced_image():
    hooks = {"postStart": runs("/app/warm-up"), "preStop": runs("/bin/bash", "-c", "sleep 5")}
    probes = {"livenessProbe": runs("curl", "localhost"), "readinessProbe": {"httpGet": {"port": 1, "scheme": "HTTPS"}}}
    written = pod({**LOCAL, "lifecycle": hooks, **probes})
    real = with_stand_ins(written, StandIns())
    (replaced,) = real["spec"]["containers"]
    assert replaced["lifecycle"] == {"postStart": runs("sleep", "0"), "preStop": runs("sleep", "5")}
    assert replaced["livenessProbe"] == runs("test", "-e", "/dev/shm/kubesim-app")
    assert replaced["readinessProbe"]["httpGet"]["scheme"] == "HTTP"
    assert without_stand_ins(real) == written


def test_a_stand_in_listens_on_the_ports_of_its_container_or_else_on_those_of_the_services():
    stand_ins = StandIns(service_ports=(9000,))
    declared = {**LOCAL, "ports": [{"containerPort": 3000}], "livenessProbe": {"tcpSocket": {"port": 3001}}}
    ports = [settings_of(pod(each, CALLS), stand_ins)["ports"] for each in (declared, NGINX, LOCAL)]
    assert ports == [[3000, 3001], [80], [9000]]


def test_the_scenario_sees_its_container_as_it_wrote_it():
    probe = {"exec": {"command": ["curl", "localhost"]}, "periodSeconds": 2}
    container = {**LOCAL, "command": ["npm", "start"], "readinessProbe": probe, "env": [{"name": "A", "value": "$(B)"}]}
    written = pod(container | {"securityContext": {"runAsNonRoot": True}}, CALLS)
    real = with_stand_ins(written, StandIns())
    (replaced,) = real["spec"]["containers"]
    assert (replaced["image"], replaced["command"]) == (IMAGE, COMMAND)
    assert replaced["readinessProbe"]["exec"]["command"][0] == "test"
    assert replaced["securityContext"] == {"runAsNonRoot": True, "runAsUser": 65534}
    assert without_stand_ins(real) == written


async def test_commands_that_change_the_image_add_and_remove_the_stand_in(cluster):
    client = Client(StandInTransport(cluster.client.transport, StandIns()), "test", ADMIN)
    kubectl = Kubectl(client)

    async def images(command):
        await kubectl.run(command)
        await cluster.run_for(10)
        sides = [(await each.get(DEPLOYMENTS, "web", "default")).object for each in (client, cluster.client)]
        containers = [each["spec"]["template"]["spec"]["containers"][0] for each in sides]
        assert "command" not in containers[0]
        assert ("command" in containers[1]) == ("env" in containers[1]) == (containers[1]["image"] == IMAGE)
        return [each["image"] for each in containers]

    assert await images("create deployment web --image=example.com/web:1") == ["example.com/web:1", IMAGE]
    (seen,) = (await client.list(PODS, "default")).items
    assert seen.object["status"]["containerStatuses"][0]["image"] == "example.com/web:1"
    assert await images("set image deployment/web web=example.com/web:2") == ["example.com/web:2", IMAGE]
    assert await images("set image deployment/web web=nginx:1.27") == ["nginx:1.27", "nginx:1.27"]
    assert await images("rollout undo deployment/web") == ["example.com/web:2", IMAGE]
    assert await images("label deployment/web team=a") == ["example.com/web:2", IMAGE]
    assert (await client.get(DEPLOYMENTS, "web", "default")).object["metadata"]["generation"] == 4
    await kubectl.run("set env deployment/web MODE=fast")
    assert await images("set env deployment/web MODE-") == ["example.com/web:2", IMAGE]
    cluster.sim.trace.doubts.clear()  # kubesim does not run the program.


async def test_the_pod_of_a_job_can_be_labeled(cluster):
    kubectl = Kubectl(Client(StandInTransport(cluster.client.transport, StandIns()), "test", ADMIN))
    await kubectl.run("create job report --image=example.com/report:1")
    await cluster.run_for(1)
    await kubectl.run("label pods --all team=a")
    assert {pod.object["metadata"]["labels"]["team"] for pod in cluster.all(PODS)} == {"a"}
    await kubectl.run("delete job report")
    await cluster.run_for(60)
    cluster.sim.trace.doubts.clear()  # kubesim does not run the program.
