"""An answer has the state, the cause, the path to it, and a remedy that fits the cause."""

import pytest

from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.serve.control.why import explain_object
from kubesim.why.conclusion.summary import PATH
from tests.why.test_questions import manifest
from tests.why.test_summary import printed

CLIENT = "run client --image=busybox -- sleep 36000"
SECRET = {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "credentials", "key": "password"}}}


async def ask(cluster, wanted, namespace="default", **body):
    return await explain_object(cluster, {"object": wanted, "namespace": namespace, **body})


async def run_commands(cluster, *commands, seconds=30):
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(seconds)


async def deploy(cluster, name, kind="Deployment", **fields):
    await cluster.apply(manifest(kind, name, fields))
    await cluster.apply(manifest("Service", name, {"selector": {"app": name}, "ports": [{"port": 80}]}))


def shell(script, image="busybox"):
    return {"name": "shell", "image": image, "command": ["sh", "-c", script]}


async def test_a_cause_behind_two_tiers_precedes_the_path_to_it(cluster):
    await deploy(cluster, "db", container={"env": [SECRET]})
    for name, needed in (("api", "db"), ("front", "api")):
        await deploy(cluster, name, pod={"initContainers": [shell(f"until wget -q {needed}; do sleep 2; done")]})
    await run_commands(cluster, CLIENT, seconds=60)

    for answer in (await ask(cluster, "deploy/front"), await ask(cluster, "http://front", **{"from": "client"})):
        summary = answer["summary"]
        assert summary["headline"].split(". ")[1] == "There is no Secret credentials in namespace default"
        (path,) = summary["reasons"]
        assert path.startswith(PATH)
        assert path.index("Service api") < path.index("Service db")
        assert ["Secret credentials" in each for each in summary["remedies"]] == [True]
        assert "init container" in printed(answer, verbose=True)


async def test_a_request_that_fails_for_the_same_cause_does_not_repeat_it(cluster):
    await deploy(cluster, "web", replicas=2, container=shell("ngInx", "nginx"))
    await run_commands(cluster, CLIENT, seconds=100)
    await run_commands(cluster, "exec client -- sh -c 'wget -q web || true'", seconds=1)
    answer = await ask(cluster, "deploy/web")
    assert printed(answer).count("ngInx") == 1
    assert "was refused" in printed(answer, verbose=True)


async def test_a_connection_that_has_succeeded_since_is_not_reported_beside_a_crash(cluster):
    await deploy(cluster, "db", replicas=0)
    await deploy(cluster, "app", container=shell("wget -q -O /dev/null db; echo wrong password; exit 1"))
    await cluster.run_for(10)
    await run_commands(cluster, "scale deployment db --replicas=1", seconds=100)
    text = printed(await ask(cluster, "deploy/app"))
    assert "wrong password" in text
    assert "refused" not in text


async def test_a_second_cause_in_another_pod_is_printed(cluster):
    await deploy(cluster, "web", container=shell("echo no license; exit 1"))
    await cluster.run_for(30)
    await run_commands(cluster, "set resources deployment web --requests=cpu=64", seconds=60)
    text = printed(await ask(cluster, "deploy/web"))
    assert "no license" in text
    assert "64 cpu" in text


async def test_the_remedy_for_a_workload_without_replicas_scales_it_up(cluster):
    await deploy(cluster, "web", replicas=0)
    await run_commands(cluster, CLIENT)
    for answer in (await ask(cluster, "svc/web"), await ask(cluster, "http://web", **{"from": "client"})):
        assert answer["summary"]["remedies"] == ["Scale it up: `kubectl scale deployment/web --replicas=1`."]
    await run_commands(cluster, "scale deployment/web --replicas=1")
    assert not (await ask(cluster, "http://web", **{"from": "client"}))["failed"]


@pytest.mark.parametrize(
    ("pods_in", "advice"),
    [("shop", "is web.shop."), ("default", "Create the Service in namespace default"), ("other", "no ready endpoints")],
)
async def test_a_service_in_another_namespace_is_suggested_only_if_it_has_an_endpoint(cluster, pods_in, advice):
    await boot_addons(cluster, ["dns"])
    await run_commands(cluster, "create namespace shop", "create namespace other", CLIENT, seconds=1)
    await run_commands(
        cluster, f"create deployment web --image=nginx -n {pods_in}", "create service clusterip web --tcp=80 -n shop"
    )
    (remedy,) = (await ask(cluster, "http://web", **{"from": "client"}))["summary"]["remedies"]
    assert advice in remedy
    assert ("web.shop" in remedy) == (pods_in == "shop")


@pytest.mark.parametrize(
    ("pod", "words"),
    [
        ({"nodeSelector": {"kubernetes.io/hostname": "node-2"}}, ["labels"]),
        ({}, ["toleration"]),
        ({"nodeName": "node-2"}, ["nodeName"]),
    ],
)
async def test_the_remedy_for_an_excluded_node_fits_the_reason(cluster, pod, words):
    await cluster.kubectl.run("taint node node-1 gpu=yes:NoSchedule")
    await deploy(cluster, "agent", "DaemonSet", pod=pod)
    await cluster.run_for(30)
    (remedy,) = (await ask(cluster, "ds/agent"))["summary"]["remedies"]
    assert [each for each in ("labels", "toleration", "nodeName") if each in remedy] == words


async def test_the_remedy_of_a_statement_that_is_not_printed_is_not_printed_either(cluster):
    await cluster.apply(manifest("CronJob", "report", {"schedule": "@daily"}))
    await run_commands(cluster, """patch cronjob report -p '{"spec":{"suspend":true}}'""")
    answer = await ask(cluster, "cronjob/report")
    assert answer["summary"]["remedies"] == answer["remedies"][:1]
    assert len(answer["remedies"]) == 2


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet", "Job"])
async def test_a_rejected_pod_has_only_the_remedy_for_the_rejection(cluster, kind):
    await cluster.kubectl.run("label namespace default pod-security.kubernetes.io/enforce=baseline")
    await deploy(cluster, "web", kind, pod={"hostNetwork": True})
    await cluster.run_for(60)
    answer = await ask(cluster, f"{kind}/web")
    assert ["pod-security" in each for each in answer["summary"]["remedies"]] == [True]
    assert printed(answer).count("hostNetwork=true") == 1


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet", "Job"])
async def test_a_request_can_come_from_a_workload_without_its_kind(cluster, kind):
    await deploy(cluster, "web")
    await deploy(cluster, "watcher", kind)
    await cluster.run_for(30)
    answer = await ask(cluster, "http://web", **{"from": "watcher"})
    assert answer["now"].startswith("A request from Pod watcher-")


async def test_a_program_that_is_not_run_precedes_a_finished_rollout(cluster):
    await deploy(
        cluster, "watcher", container=shell("while true; do kubectl get pods; sleep 15; done", "bitnami/kubectl")
    )
    await cluster.run_for(200)
    for wanted in ("deploy/watcher", "watcher"):
        assert "kubesim does not run the program kubectl" in printed(await ask(cluster, wanted))
    assert "does not run" in (await ask(cluster, "deploy/watcher"))["summary"]["headline"]


async def test_an_unreachable_node_leads_with_the_time_until_its_pods_are_evicted(cluster):
    await run_commands(cluster, "create deployment web --image=nginx --replicas=6")
    await cluster.faults.stop("node-2")
    await cluster.run_for(90)
    headline = (await ask(cluster, "node/node-2"))["summary"]["headline"]
    assert headline.split(". ")[1].startswith("Its NoExecute taint evicts 2 Pods in 4 min")
    await cluster.run_for(300)
    assert "evicts" not in (await ask(cluster, "node/node-2"))["now"]


async def test_a_new_hpa_has_not_been_evaluated_while_the_controller_manager_is_down(cluster):
    await cluster.faults.stop("controller-manager")
    await run_commands(cluster, "create deployment web --image=nginx", "autoscale deployment web --max=3", seconds=1)
    assert "has not evaluated it yet" in (await ask(cluster, "hpa/web"))["now"]
    cluster.faults.restart("controller-manager")
    await cluster.run_for(20)
    assert "evaluated" not in printed(await ask(cluster, "hpa/web"))


@pytest.mark.parametrize(("command", "is_kept"), [("set env deploy/web A=1", True), ("rollout restart deploy", False)])
async def test_a_field_that_apply_keeps_is_printed_with_its_remedy_if_there_is_no_other(cluster, command, is_kept):
    await deploy(cluster, "web")
    await run_commands(cluster, command)
    await deploy(cluster, "web")
    text = printed(await ask(cluster, "deploy/web"))
    assert ("last-applied-configuration" in text, "Add the field to the manifest" in text) == (is_kept, is_kept)


async def test_a_daemon_set_needs_no_toleration_for_a_failed_node(cluster):
    await deploy(cluster, "agent", "DaemonSet")
    await cluster.run_for(30)
    await cluster.faults.stop("node-2")
    await cluster.run_for(90)
    text = printed(await ask(cluster, "ds/agent"))
    assert "kubesim node start node-2" in text
    assert "add a toleration" not in text
