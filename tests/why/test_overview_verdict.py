"""The overview reports what no check of a status finds, states each cause once, and puts what is down first."""

from typing import Any

import pytest

from kubesim.api.conditions import is_ready
from kubesim.cluster import SimCluster
from kubesim.serve.control.why import explain_object
from tests.why.test_overview import affected, busybox, run_all
from tests.why.test_questions import run_step

pytestmark = pytest.mark.cluster(nodes=1)
FILLS_VOLUME = busybox(
    "main",
    "dd if=/dev/zero of=/cache/f bs=1M count=50; sleep 9999",
    volumeMounts=[{"name": "a", "mountPath": "/cache"}],
)


async def overview_after(cluster: SimCluster, *steps: Any, **body: Any) -> Any:
    for step in steps:
        await run_step(cluster, step, [])
    return await explain_object(cluster, body)


def cache(limit: str) -> dict[str, Any]:
    volumes = [{"name": "a", "emptyDir": {"sizeLimit": limit}}]
    return {"Deployment/cache": {"container": FILLS_VOLUME, "pod": {"volumes": volumes}}}


async def test_recurring_evictions_are_one_problem_until_the_workload_is_fixed(cluster: SimCluster) -> None:
    await overview_after(cluster, cache("10Mi"), 60)
    for _ in range(8):  # In every phase of the cycle.
        await cluster.run_for(0.9)
        [problem] = (await overview_after(cluster))["problems"]
        assert problem["objects"] == ["deployment/cache"]
        assert 'exceeds the limit "10Mi"' in problem["cause"]
    assert (await overview_after(cluster, cache("100Mi"), 10))["problems"] == []


async def test_a_ready_pod_whose_probe_keeps_failing_is_listed_until_that_ends(cluster: SimCluster) -> None:
    probe = {"exec": {"command": ["ls", "/etc/nginx/nginx.conf"]}, "failureThreshold": 100}
    steps = [{"Pod/web": {"container": {"readinessProbe": probe}}}, 20, "exec web -- rm /etc/nginx/nginx.conf", 60]
    [problem] = (await overview_after(cluster, *steps))["problems"]
    assert "Warning Unhealthy" in problem["cause"]
    assert (await overview_after(cluster, "exec web -- touch /etc/nginx/nginx.conf", 30))["problems"] == []


async def test_the_warnings_of_a_slow_start_are_no_problem(cluster: SimCluster) -> None:
    probe = {"exec": {"command": ["cat", "/tmp/up"]}, "periodSeconds": 5, "failureThreshold": 30}
    slow = busybox("main", "sleep 80; touch /tmp/up; sleep 999", startupProbe=probe)
    await overview_after(cluster, {"Deployment/web": {"container": slow}})
    for _ in range(25):
        assert (await overview_after(cluster, 4))["problems"] == []


async def test_a_long_wait_without_a_deadline_is_a_note(cluster: SimCluster) -> None:
    answer = await overview_after(cluster, {"CronJob/report": {"schedule": "* * * * *", "suspend": True}}, 40)
    assert answer["problems"] == []
    assert "CronJob report is suspended" in answer["possiblyIntended"][0]


async def test_a_program_that_is_not_run_is_named_as_a_limit(cluster: SimCluster) -> None:
    watcher = busybox("main", "while true; do kubectl get pods; sleep 15; done") | {"image": "bitnami/kubectl:1.32"}
    answer = await overview_after(cluster, {"Deployment/watcher": {"container": watcher}}, 40)
    assert answer["limits"] == ["what the programs of deployment/watcher do, because kubesim does not run them"]


async def test_a_request_that_no_rule_matches_is_listed_beside_another_fault_of_its_ingress(
    cluster: SimCluster,
) -> None:
    steps = [{"addon": "ingress"}, "run web --image=nginx --port=80 --expose", "run client --image=nginx"]
    steps += ["create ingress shop --class=nginx --rule=shop.local/api*=web:80", 60]
    request = "exec client -- curl -H 'Host: shop.local' http://ingress-nginx-controller.ingress-nginx/"
    backend, unmatched = (await overview_after(cluster, *steps, request, 1))["problems"]
    assert "sends a request for /api" in backend["cause"]
    assert "No Ingress rule matches the path /;" in unmatched["cause"]


@pytest.mark.parametrize("ending", ["echo cannot connect", "echo startup failed", "sleep 5; echo startup failed"])
async def test_a_crash_after_a_failed_request_is_one_problem_whatever_it_logs(cluster: SimCluster, ending: str) -> None:
    client = busybox("main", f"wget -q -T 1 db 2>/dev/null || {{ {ending}; exit 1; }}; sleep 999")
    steps = ["run db --image=nginx", "expose pod db --port=80 --target-port=81", 20]
    await overview_after(cluster, *steps, {"Deployment/web": {"container": client}}, 40)
    for _ in range(12):
        [problem] = (await overview_after(cluster, 4))["problems"]
        assert "targetPort 81" in problem["cause"]
        assert "deployment/web" not in problem["objects"] or ending.rpartition("echo ")[2] in problem["cause"]


@pytest.mark.parametrize("variable", ["API_KEY", "EMAIL_ADDRESS"])
async def test_an_optional_request_does_not_hide_the_message_of_a_crash(cluster: SimCluster, variable: str) -> None:
    client = busybox("main", f"wget -q -T 1 telemetry; echo error: {variable} is not set; exit 1")
    [problem] = (await overview_after(cluster, {"Deployment/web": {"container": client}}, 60))["problems"]
    assert problem["cause"].index(f"{variable} is not set") < problem["cause"].index("lookup of telemetry")


async def test_a_namespace_and_the_object_that_it_waits_for_are_one_problem(cluster: SimCluster) -> None:
    kept = {"ConfigMap/keep": {"metadata": {"namespace": "old", "finalizers": ["example.com/keep"]}, "top": {}}}
    answer = await overview_after(cluster, "create ns old", kept, "delete ns old --wait=false", 60, namespace="old")
    assert [each["objects"] for each in answer["problems"]] == [["configmap/keep", "namespace/old"]]


async def test_what_a_problem_states_is_not_also_possibly_intended(cluster: SimCluster) -> None:
    resolver = {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["192.0.2.53"]}}
    steps = ["run db --image=nginx --port=80 --expose", {"Pod/web": {"pod": resolver}}, 20]
    assert len((await overview_after(cluster, *steps))["possiblyIntended"]) == 1
    answer = await overview_after(cluster, "exec web -- sh -c 'curl db || true'", 1)
    assert (len(answer["problems"]), answer["possiblyIntended"]) == (1, [])


async def test_an_exec_probe_is_quoted_by_the_last_line_of_its_output(cluster: SimCluster) -> None:
    probe = {"exec": {"command": ["sh", "-c", "cat /etc/nginx/nginx.conf; cat /tmp/up"]}}
    [problem] = (await overview_after(cluster, {"Pod/web": {"container": {"readinessProbe": probe}}}, 60))["problems"]
    assert problem["cause"].endswith('results in "cat: /tmp/up: No such file or directory".')


@pytest.mark.cluster(nodes=2)
async def test_what_is_still_down_is_named_before_what_has_recovered(cluster: SimCluster) -> None:
    steps = ["cordon node-1", {"Deployment/web": {}}, {"StatefulSet/db": {}}, 20, "uncordon node-1"]
    await overview_after(cluster, *steps)
    cluster.faults.crash("node-2")
    [problem] = (await overview_after(cluster, 400))["problems"]
    assert problem["objects"] == ["node/node-2", "statefulset/db", "deployment/web"]
    assert problem["recovered"] == ["deployment/web"]
    await run_all(cluster, "delete statefulset db", "delete pod db-0 --force", "run late --image=busybox -- false")
    assert affected(cluster) == [["pod/late"], ["node/node-2", "deployment/web"]]


@pytest.mark.cluster(nodes=2)
async def test_a_cause_that_several_namespaces_share_is_one_problem(cluster: SimCluster) -> None:
    steps = ["create ns shop", *(f"create deploy web --image=nginx --replicas=2 -n {n}" for n in ("default", "shop"))]
    assert (await overview_after(cluster, *steps, 20, allNamespaces=True))["problems"] == []
    cluster.faults.crash("node-2")
    answer = await overview_after(cluster, "create service clusterip typo --tcp=80 -n shop", 70, allNamespaces=True)
    assert [(each["objects"], each["namespace"]) for each in answer["problems"]] == [
        (["node/node-2", "default/deployment/web", "shop/deployment/web"], ""),
        (["shop/service/typo"], "shop"),
    ]


async def test_a_webhook_that_rejects_leases_is_the_cause_of_lost_leadership(cluster: SimCluster) -> None:
    rule = {"operations": ["UPDATE"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["leases"]}
    hook = {"name": "all.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "rules": [rule]}
    hook["clientConfig"] = {"service": {"name": "missing", "namespace": "default"}}
    top = {"apiVersion": "admissionregistration.k8s.io/v1", "webhooks": [hook]}
    steps = ["run web --image=nginx", 20, {"ValidatingWebhookConfiguration/all": {"top": top}}, 400]
    [problem] = (await overview_after(cluster, *steps))["problems"]
    assert "controller-manager stopped leading" in problem["cause"]
    assert "webhook all.example.com" in problem["cause"]
    assert (await overview_after(cluster, "delete validatingwebhookconfiguration all", 120))["problems"] == []


@pytest.mark.cluster(nodes=2)
async def test_the_overview_of_all_namespaces_has_a_failed_node_without_pods(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    [problem] = (await overview_after(cluster, 70, allNamespaces=True))["problems"]
    assert problem["objects"] == ["node/node-2"]


async def test_a_pod_that_keeps_losing_its_readiness_is_listed_whenever_it_is_unready(cluster: SimCluster) -> None:
    probe = {"exec": {"command": ["cat", "/tmp/up"]}, "periodSeconds": 5}
    flapping = busybox("main", "while true; do touch /tmp/up; sleep 30; rm /tmp/up; sleep 30; done")
    await overview_after(cluster, {"Pod/web": {"container": flapping | {"readinessProbe": probe}}}, 200)
    while is_ready(cluster.pods()[0].object):
        await cluster.run_for(1)
    [problem] = (await overview_after(cluster, 6))["problems"]
    assert "Warning Unhealthy" in problem["cause"]
