"""`kubesim why` without an object lists each root cause once, and raises no false alarm."""

import pytest

from kubesim.api.errors import ForbiddenError, NotFoundError
from kubesim.cluster import SimCluster
from kubesim.why.questions.overview import EXPLAINED_MAX
from tests.explained import ask
from tests.why.test_references import answer_after

HUGE = '{"spec":{"template":{"spec":{"containers":[{"name":"nginx","resources":{"requests":{"cpu":"99"}}}]}}}}'


async def run_all(cluster: SimCluster, *commands: str, seconds: float = 60) -> None:
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(seconds)


def affected(cluster: SimCluster) -> list[list[str]]:
    return [problem["objects"] for problem in ask(cluster, "")["problems"]]


async def test_there_is_no_problem_at_any_time_of_a_rollout(cluster: SimCluster) -> None:
    for command in (
        "create deployment web --image=nginx --replicas=3",
        "expose deployment web --port=80",
        "create job once --image=busybox -- sleep 3",
        "rollout restart deployment/web",
        "scale deployment web --replicas=1",
    ):
        await cluster.kubectl.run(command)
        for _ in range(20):
            await cluster.run_for(0.7)
            assert affected(cluster) == []


async def test_a_workload_stands_for_its_pods_and_its_service(cluster: SimCluster) -> None:
    await run_all(cluster, "create deployment web --image=busybox --replicas=3 -- false", "expose deploy web --port=80")
    [problem] = ask(cluster, "")["problems"]
    assert problem["objects"] == ["deployment/web", "service/web"]
    assert "code 1" in problem["cause"]


async def test_a_failed_node_is_one_problem(cluster: SimCluster) -> None:
    await run_all(cluster, *(f"create deployment {name} --image=nginx --replicas=3" for name in "ab"))
    cluster.faults.crash("node-2")
    await cluster.run_for(70)
    assert affected(cluster) == [["node/node-2", "deployment/a", "deployment/b"]]
    assert ask(cluster, "", "kube-public")["problems"] == []


async def test_a_drain_that_a_pdb_blocks_is_listed(cluster: SimCluster) -> None:
    await run_all(cluster, "create deployment web --image=nginx --replicas=3")
    await run_all(cluster, "create pdb web --selector=app=web --min-available=3")
    assert affected(cluster) == []
    await run_all(cluster, "cordon node-2", seconds=1)
    [problem] = ask(cluster, "")["problems"]
    assert problem["objects"] == ["node/node-2", "deployment/web"]
    assert "PodDisruptionBudget web allows no disruptions" in problem["cause"]
    await run_all(cluster, "scale deployment web --replicas=4", seconds=10)
    assert affected(cluster) == []


async def test_equal_causes_are_grouped_but_different_programs_that_crash_are_not(cluster: SimCluster) -> None:
    for name in "ab":
        await run_all(cluster, f"create deployment {name} --image=nginx", f"patch deployment {name} -p '{HUGE}'")
    await run_all(cluster, "run c --image=busybox -- false", "run d --image=busybox -- sh -c 'exit 1'")
    assert affected(cluster) == [["deployment/a", "deployment/b"], ["pod/c"], ["pod/d"]]


async def test_a_quota_that_blocks_two_workloads_is_one_problem(cluster: SimCluster) -> None:
    await run_all(cluster, "create quota none --hard pods=0", seconds=1)
    await run_all(cluster, "create deployment a --image=nginx", "create deployment b --image=httpd")
    assert affected(cluster) == [["deployment/a", "deployment/b"]]


async def test_objects_without_a_failing_pod_are_listed(cluster: SimCluster) -> None:
    await run_all(
        cluster,
        "create deployment web --image=nginx",
        "autoscale deployment web --max=3",
        "create service clusterip typo --tcp=80",
        "create ingress front --rule=/*=missing:80",
        seconds=120,
    )
    await run_all(cluster, "create quota none --hard pods=0", "create deployment late --image=nginx")
    assert affected(cluster) == [
        ["deployment/late"], ["service/typo"], ["ingress/front"], ["horizontalpodautoscaler/web"],
    ]  # fmt: skip


async def test_a_denied_request_is_listed_until_it_is_allowed(cluster: SimCluster) -> None:
    with pytest.raises(ForbiddenError):
        await cluster.kubectl.run("get pods --as ada")
    assert affected(cluster) == [["refusal/ada"]]
    await run_all(cluster, "create rolebinding ada --clusterrole=view --user=ada", seconds=1)
    assert affected(cluster) == []


async def test_a_failed_request_is_listed_although_every_object_is_healthy(cluster: SimCluster) -> None:
    await run_all(cluster, "run web --image=nginx", "expose pod web --port=80 --target-port=81")
    address = cluster.observer.latest["Service"]["default/web"].object["spec"]["clusterIP"]
    await run_all(cluster, f"run client --image=busybox -- sh -c 'wget -T1 {address}; sleep 999'", seconds=20)
    assert affected(cluster) == [["service/web"]]


async def test_a_stopped_scheduler_is_the_cause_of_the_pods_that_wait_for_it(cluster: SimCluster) -> None:
    await cluster.faults.stop("scheduler")
    await run_all(cluster, "run a --image=nginx", "run b --image=nginx")
    assert affected(cluster) == [["pod/a", "pod/b"]]


async def test_only_a_limited_number_of_objects_is_explained(cluster: SimCluster) -> None:
    await run_all(cluster, *(f"create service clusterip s{number} --tcp=80" for number in range(EXPLAINED_MAX + 2)))
    assert len(ask(cluster, "")["unexplained"]) == 2


async def test_a_missing_namespace_is_an_error(cluster: SimCluster) -> None:
    with pytest.raises(NotFoundError, match='there is no namespace "shop"'):
        ask(cluster, "", "shop")


async def test_the_missing_heartbeats_of_all_nodes_are_one_problem(cluster: SimCluster) -> None:
    await run_all(cluster, "create deployment web --image=nginx --replicas=3")
    await cluster.faults.stop("apiserver")
    await cluster.run_for(30)
    [problem] = ask(cluster, "")["problems"]
    assert "apiserver was stopped" in problem["cause"]
    cluster.faults.restart("apiserver")
    await cluster.run_for(60)


@pytest.mark.cluster(nodes=1)
async def test_a_stuck_deletion_and_a_cron_job_that_cannot_create_jobs_are_listed(cluster: SimCluster) -> None:
    kept = {"Deployment/web": {"replicas": 0, "metadata": {"finalizers": ["example.com/keep"]}}}
    steps = ["create quota none --hard=count/jobs.batch=0", {"CronJob/sums": {"schedule": "* * * * *"}}]
    await answer_after(cluster, [*steps, kept, "delete deploy web --wait=false", 30], "deploy/web")
    assert affected(cluster) == [["cronjob/sums"], ["deployment/web"]]


@pytest.mark.cluster(nodes=1)
async def test_the_delays_of_all_probes_apply_until_a_pod_has_been_ready(cluster: SimCluster) -> None:
    probe = {"exec": {"command": ["ls", "/etc/nginx/nginx.conf"]}}
    late = {"startupProbe": probe | {"initialDelaySeconds": 200}}
    patient = {"startupProbe": probe | {"failureThreshold": 60}, "readinessProbe": probe | {"failureThreshold": 1}}
    steps = [
        {"Pod/a": {"pod": {"initContainers": [{"name": "side", "image": "nginx", "restartPolicy": "Always", **late}]}}},
        {"Pod/b": {"container": {"readinessProbe": probe | {"periodSeconds": 60, "successThreshold": 5}}}},
        {"Pod/c": {"container": patient}},
    ]
    await answer_after(cluster, [*steps, 30, "exec c -- rm /etc/nginx/nginx.conf", 10], "pod/c")
    assert affected(cluster) == [["pod/c"]]


@pytest.mark.cluster(nodes=1)
async def test_finished_jobs_and_reboots_of_a_node_are_no_problem(cluster: SimCluster) -> None:
    spec = "/spec/jobTemplate/spec"
    steps = [
        "run web --image=nginx",
        "create cronjob sums --image=busybox --schedule=@yearly --restart=Never -- false",
        f"patch cronjob sums --type=json -p '[{{op: add, path: {spec}/backoffLimit, value: 0}}]'",
        "create job first --from=cronjob/sums",
        10,
        f"patch cronjob sums --type=json -p '[{{op: remove, path: {spec}/template/spec/containers/0/command}}]'",
        "create job second --from=cronjob/sums",
        {"Service/peers": {"clusterIP": "None", "selector": {"job-name": "second"}}},
    ]
    answer = await answer_after(cluster, steps, "cronjob/sums")
    for _ in range(2):
        cluster.faults.crash("node-1")
        cluster.faults.restart("node-1")
        await cluster.run_for(40)
    assert affected(cluster) == []
    assert "exited" not in answer["summary"]["headline"]


@pytest.mark.cluster(nodes=2, default_storage=False)
async def test_the_remedy_fits_a_workload_that_is_tied_to_one_node(cluster: SimCluster) -> None:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-1"]}]}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    steps = [
        {"Deployment/script": {"pod": {"nodeName": "node-1"}, "container": {"command": ["echo a\nsleep 5"]}}},
        {"PersistentVolume/disk": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}},
        {"PersistentVolumeClaim/data": {}},
        {"Deployment/web": {"replicas": 2, "pod": {"volumes": volumes}}},
    ]
    assert "share the ReadWriteOnce PVC data" in str((await answer_after(cluster, steps, "deploy/web"))["reasons"])
    assert '["sh", "-c", "echo a\\nsleep 5"]' in ask(cluster, "deploy/script")["remedies"][0]


async def test_a_quota_that_rejects_workloads_for_different_reasons_is_two_problems(cluster: SimCluster) -> None:
    await run_all(cluster, "create quota small --hard requests.cpu=1", seconds=1)
    await run_all(cluster, *(f"create deployment {name} --image=nginx --replicas=0" for name in "ab"), seconds=1)
    await run_all(cluster, f"patch deployment a -p '{HUGE}'", "scale deployment a b --replicas=1")
    assert affected(cluster) == [["deployment/a"], ["deployment/b"]]


async def test_a_request_of_a_student_does_not_hide_a_wrong_probe(cluster: SimCluster) -> None:
    probed = {"Deployment/web": {"container": {"readinessProbe": {"httpGet": {"port": 81}}}}}
    await answer_after(cluster, [probed, "create service clusterip db --tcp=80"], "deploy/web")
    await run_all(cluster, "exec deploy/web -- sh -c 'curl db || true'", seconds=40)
    assert affected(cluster) == [["deployment/web"], ["service/db"]]


async def test_clients_that_use_different_wrong_ports_are_separate_problems(cluster: SimCluster) -> None:
    await run_all(cluster, "run db --image=nginx --port=80 --expose", "run client --image=nginx")
    await run_all(cluster, "exec client -- sh -c 'curl -m 1 db:81; curl -m 1 db:82; true'", seconds=1)
    assert affected(cluster) == [["service/db"], ["service/db"]]


IGNORED_REQUEST = "wget -T1 nosuch || true"


def busybox(name: str, script: str, **more: object) -> dict:
    return {"name": name, "image": "busybox", "command": ["sh", "-c", script], **more}


@pytest.mark.parametrize(
    "pod",
    [
        {
            "container": {
                "image": "busybox",
                "command": ["sh", "-c", f"{IGNORED_REQUEST}; sleep 999"],
                "readinessProbe": {"exec": {"command": ["cat", "/tmp/ready"]}},
            }
        },
        {
            "pod": {
                "initContainers": [
                    {"name": "a", "image": "busybox", "command": ["sh", "-c", f"{IGNORED_REQUEST}; sleep 3"]},
                    {"name": "b", "image": "busybox", "command": ["sleep", "999"]},
                ]
            }
        },
        {
            "container": {"image": "NGINX"},
            "pod": {"initContainers": [{**busybox("a", f"{IGNORED_REQUEST}; sleep 999"), "restartPolicy": "Always"}]},
        },
    ],
    ids=["exec probe", "later init container", "sidecar"],
)
async def test_a_request_that_a_pod_does_not_need_is_not_its_root_cause(cluster: SimCluster, pod: dict) -> None:
    answer = await answer_after(cluster, [{"Pod/web": pod}, 40], "pod/web")
    assert "lookup of nosuch" not in answer["summary"]["headline"]
    assert any("lookup of nosuch" in each for each in answer["reasons"])


async def test_a_request_from_a_node_without_kube_proxy_names_it(cluster: SimCluster) -> None:
    await run_all(cluster, "run web --image=nginx", seconds=20)
    cluster.faults.crash(f"kube-proxy/{cluster.pods()[0].object['spec']['nodeName']}")
    await run_all(cluster, "expose pod web --port=80 --name=shop", seconds=2)
    await run_all(cluster, "exec web -- sh -c 'curl -m 1 shop || true'", seconds=1)
    assert "kube-proxy" in ask(cluster, "svc/shop")["summary"]["headline"]
    assert affected(cluster) == [["service/shop"]]


PROXY = "server { listen 80; location / { proxy_pass http://127.0.0.1:8080; } }"
SITE = {"ConfigMap/site": {"top": {"data": {"default.conf": PROXY}}}}
VOLUMES = {"volumes": [{"name": "site", "configMap": {"name": "site"}}]}
WRONG_KEY = [{"name": "site", "mountPath": "/etc/app/extra.conf", "subPath": "extra.conf"}]
WRONG_PATH = {"httpGet": {"port": 80, "path": "/nosuch"}}


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(
    ("container", "cause"),
    [
        (busybox("main", "cat /etc/app/extra.conf", volumeMounts=WRONG_KEY), "has no key extra.conf"),
        (busybox("main", "test -f /etc/app/extra.conf", volumeMounts=WRONG_KEY), "has no key extra.conf"),
        (busybox("main", "echo DB_HOST is not set; exit 1", volumeMounts=WRONG_KEY), "DB_HOST is not set"),
        ({"livenessProbe": {"tcpSocket": {"port": 81}}, "readinessProbe": WRONG_PATH}, "the kubelet killed"),
        ({"readinessProbe": {"exec": {"command": ["curl", "localhost:8080"]}}}, "the Pod listens on port 80"),
    ],
    ids=["subPath", "no log", "unused subPath", "liveness and readiness", "port of an exec probe"],
)
async def test_the_overview_names_the_cause_in_a_container(cluster: SimCluster, container: dict, cause: str) -> None:
    await answer_after(cluster, [SITE, {"Pod/web": {"container": container, "pod": VOLUMES}}, 25], "pod/web")
    [problem] = ask(cluster, "")["problems"]
    assert cause in problem["cause"]


@pytest.mark.cluster(nodes=1)
async def test_a_proxy_is_followed_to_another_port_of_its_pod(cluster: SimCluster) -> None:
    container = {"volumeMounts": [{"name": "site", "mountPath": "/etc/nginx/conf.d"}]}
    steps = [SITE, {"Deployment/web": {"container": container, "pod": VOLUMES}}, "expose deploy web --port=80"]
    await answer_after(cluster, [*steps, "run client --image=nginx", 30, "exec client -- curl web"], "svc/web")
    [problem] = ask(cluster, "")["problems"]
    assert "no process listens on port 8080" in problem["cause"]


@pytest.mark.cluster(nodes=1)
async def test_a_request_to_localhost_does_not_hide_the_upstream_of_a_proxy(cluster: SimCluster) -> None:
    site = {"ConfigMap/site": {"top": {"data": {"default.conf": PROXY.replace("127.0.0.1:8080", "api")}}}}
    container = {"volumeMounts": [{"name": "site", "mountPath": "/etc/nginx/conf.d"}]}
    steps = [site, "create service clusterip api --tcp=80", {"Pod/web": {"container": container, "pod": VOLUMES}}]
    steps += ["expose pod web --port=80", "run client --image=nginx", 30, "exec client -- curl web"]
    answer = await answer_after(cluster, [*steps, "exec web -- sh -c 'curl localhost:8080 || true'"], "svc/web")
    assert "Service api had no ready endpoints" in answer["reasons"][0]


@pytest.mark.cluster(nodes=1)
async def test_an_exec_probe_of_a_server_that_starts_after_its_sidecar_is_no_problem(cluster: SimCluster) -> None:
    redis = {"name": "main", "image": "redis", "command": ["sh", "-c", "sleep 20; exec redis-server"]}
    redis["readinessProbe"] = {"exec": {"command": ["redis-cli", "ping"]}}
    containers = [redis, {"name": "sidecar", "image": "nginx"}]
    await answer_after(cluster, [{"Pod/db": {"pod": {"containers": containers}}}, 10], "pod/db")
    assert affected(cluster) == []
    assert "refused" not in str(await answer_after(cluster, [50], "pod/db"))


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(("host", "problems"), [("db-1", 1), ("db-2", 2)])
async def test_a_blocked_statefulset_explains_only_its_own_names(cluster: SimCluster, host: str, problems: int) -> None:
    database = {"replicas": 2, "serviceName": "db", "container": {"readinessProbe": WRONG_PATH}}
    waiting = busybox("wait", f"until nslookup {host}.db.default.svc.cluster.local; do sleep 3; done")
    steps = [{"StatefulSet/db": database}, "create service clusterip db --clusterip=None"]
    await answer_after(cluster, [*steps, {"Pod/web": {"pod": {"initContainers": [waiting]}}}, 40], "pod/web")
    assert len(affected(cluster)) == problems


@pytest.mark.cluster(nodes=1)
async def test_an_overloaded_pod_is_not_taken_for_a_proxy(cluster: SimCluster) -> None:
    server = {"name": "main", "image": "registry.k8s.io/hpa-example", "resources": {"limits": {"cpu": "100m"}}}
    reporter = busybox("reporter", "while true; do wget -T1 10.96.9.9; sleep 10; done")
    client = busybox("main", "while true; do wget -qO- -T1 web; sleep 1; done")
    steps = [{"Deployment/web": {"pod": {"containers": [server, reporter]}}}, "expose deploy web --port=80", 40]
    await answer_after(cluster, [*steps, {"Pod/client": {"container": client}}], "svc/web")
    timeouts = []
    for _ in range(12):  # The latest failure is a timeout or a refusal.
        await cluster.run_for(5)
        timeouts += [each for each in ask(cluster, "svc/web")["reasons"] if "http://web/ timed out" in each]
    assert "was overloaded" in timeouts[-1]
