"""Answers that depend on the number of Pods."""

import pytest

from tests.explained import ask, rules_of, said, stated
from tests.why.test_after_outage import run_steps

pytestmark = pytest.mark.cluster(nodes=2)


async def test_an_hpa_at_its_maximum_names_the_surge_of_a_rollout(cluster):
    await run_steps(
        cluster,
        {"addon": "metrics-server"},
        {"Deployment/api": {"replicas": 4, "container": {"resources": {"requests": {"memory": "100Mi"}}}}},
        """patch deploy api -p '{"spec": {"minReadySeconds": 120, "strategy": {"rollingUpdate": {"maxSurge": 4, """
        """"maxUnavailable": 0}}, "template": {"metadata": {"annotations": """
        """{"kubesim.dev/behavior": "{\\"memory\\": \\"68Mi\\"}"}}}}}'""",
        200,
        "autoscale deploy api --min=2 --max=8 --memory=80%",
        60,
        "set env deploy/api V=2",
        90,
    )
    assert "comes from 12 Pods, not from 8" in said(cluster, "hpa/api")
    assert "Raise" not in str(ask(cluster, "hpa/api")["remedies"])


async def test_pods_are_not_counted_unless_all_were_examined(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 60, "pod": {"nodeSelector": {"disk": "ssd"}}}}, 30)
    (repetition,) = [each for each in ask(cluster, "deploy/web")["reasons"] if each.startswith("The same applies")]
    assert repetition.endswith(" and others.")


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
async def test_a_long_scale_up_waits_for_the_rate_limit_and_its_pods_are_counted(cluster, kind):
    spec = {"podManagementPolicy": "Parallel", "serviceName": "web"} if kind == "StatefulSet" else {}
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
    spec |= {"selector": {"matchLabels": labels}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec})
    await run_steps(cluster, 20, f"scale {kind} web --replicas=150", 4)
    answer = ask(cluster, f"{kind}/web")
    ready = cluster.count("pods", ready=True)
    assert ready > 30
    assert answer["now"].startswith(f"{kind} web has {ready} of 150 Pods ready")
    assert answer["now"].endswith("but its status shows 1 ready.")
    stated(answer, "rate-limit.waits", qps=20)
    assert "20 API requests per second" in answer["summary"]["headline"]
    await cluster.run_for(60)
    answer = ask(cluster, f"{kind}/web")
    assert answer["now"] == f"{kind} web has 150 of 150 Pods ready."
    assert not any(rule.startswith("rate-limit.") for rule in rules_of(answer))


async def test_a_scale_up_within_the_burst_records_no_wait(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 25}}, 30)
    assert not [each for each in cluster.sim.decisions.current() if each.rule.topic == "rate-limit"]


async def test_the_pods_are_counted_while_no_controller_updates_the_status(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 3}}, {"Deployment/web-2": {"replicas": 1}}, 30)
    await cluster.faults.stop("controller-manager")
    await run_steps(cluster, "delete pods -l app=web", 5)
    assert ask(cluster, "deploy/web")["now"] == "Deployment web has 0 of 3 Pods ready, but its status shows 3 ready."


async def test_an_hpa_does_not_keep_a_number_that_a_user_has_just_changed(cluster):
    container = {"resources": {"requests": {"cpu": "100m"}}}
    await run_steps(
        cluster,
        {"addon": "metrics-server"},
        {"Deployment/web": {"replicas": 2, "container": container}},
        "autoscale deploy web --min=2 --max=8 --cpu=80%",
        91,
        "scale deploy web --replicas=5",
    )
    assert "last chose 2 replicas for Deployment web, which now has 5" in ask(cluster, "hpa/web")["now"]


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
async def test_a_terminating_pod_that_is_ready_counts_as_it_does_for_its_controller(cluster, kind):
    labels = {"app": "web"}
    container = {"name": "web", "image": "nginx", "lifecycle": {"preStop": {"sleep": {"seconds": 25}}}}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"selector": {"matchLabels": labels}, "template": template} | (
        {"replicas": 2} if kind == "StatefulSet" else {}
    )
    await cluster.apply({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec})
    await run_steps(cluster, 30, "delete pods --all --wait=false", 5)
    assert ask(cluster, f"{kind}/web")["now"] == f"{kind} web has 2 of 2 Pods ready."


async def test_a_daemon_set_with_a_surge_has_one_ready_pod_for_each_node(cluster):
    labels = {"app": "web"}
    container = {"name": "web", "image": "nginx", "lifecycle": {"preStop": {"sleep": {"seconds": 25}}}}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    spec = {"selector": {"matchLabels": labels}, "template": template, "updateStrategy": strategy}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "web"}, "spec": spec})
    await run_steps(cluster, 30, "set image ds/web web=nginx:1.27", 10)
    assert ask(cluster, "ds/web")["now"] == "DaemonSet web has 2 of 2 Pods ready."


async def test_a_job_says_that_its_status_is_behind_its_pods(cluster):
    await run_steps(cluster, "create job pi --image=busybox -- sleep 10", 5)
    await cluster.faults.stop("controller-manager")
    await cluster.run_for(30)
    assert ask(cluster, "job/pi")["now"].endswith("0 Pods active, but its status shows 1 active.")


async def test_a_kubelet_that_is_stopping_a_pod_is_not_to_be_started(cluster):
    await run_steps(cluster, "run slow --image=busybox -- sleep 9999", 20, "delete pod slow --wait=false", 2)
    assert "kubelet is down" not in str(ask(cluster, "pod/slow")["remedies"])
    cluster.faults.crash(cluster.get("pod", "slow").object["spec"]["nodeName"])
    await cluster.run_for(2)
    assert "kubelet is down" in str(ask(cluster, "pod/slow")["remedies"])
