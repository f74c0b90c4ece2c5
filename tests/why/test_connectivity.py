"""`why` without an object finds a broken network before any request has failed, and changes nothing."""

import asyncio
from pathlib import Path

import pytest
import yaml

from kubesim.addons import Addons
from kubesim.api.resources import find_resource
from kubesim.lessons.exercise import exercises, find_exercise, load_exercise
from kubesim.lessons.exercise.files import resolve_values
from kubesim.lessons.exercise.trial import PATIENCE_SECONDS, attempt_at, solve
from kubesim.serve.control.why import explain_object
from kubesim.sim import run
from kubesim.why import ClusterHistory
from kubesim.why.inspection import endpoints, inspected_history
from tests.explained import ask
from tests.why.test_references import answer_after

CASES = yaml.safe_load(Path(__file__).with_name("networks.yaml").read_text(encoding="utf-8"))
BASE = ("create deployment web --image=nginx", "expose deploy web --port=80", "run client --image=busybox -- sleep 1d")
# By exercise: what is really wrong after its solution.
REMAINING = {
    "important-and-waiting": ["deployment/statistics"],  # Its preempted Pod does not fit again.
    "ghost-on-a-dead-machine": ["node/node-2 deployment/web"],  # The node stays powered off.
    "from-ingress-to-gateway": ["service/cart", "service/pages", "ingress/shop"],  # No Pods and no controller exist.
}

pytestmark = pytest.mark.cluster(nodes=2)


async def apply(cluster, steps, namespace="default"):
    for step in steps:
        if isinstance(step, str):
            await cluster.kubectl.run(f"-n {namespace} {step}")
            continue
        ((name, spec),) = step.items()
        kind, _, name = name.partition("/")
        version = find_resource(kind.lower()).api_version
        metadata = {"name": name, "namespace": namespace}
        await cluster.apply({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})


async def prepare(cluster, *steps):
    for addon in ("dns", "ingress"):
        await Addons(cluster).enable(addon)
    await apply(cluster, (*BASE, *steps))
    await cluster.run_for(45)


async def causes(cluster):
    return [each["cause"] for each in (await explain_object(cluster, {}))["problems"]]


async def test_a_broken_network_is_one_problem_and_a_healthy_one_is_none(cluster):
    for name in CASES:
        await cluster.kubectl.run(f"create namespace {name}")
    await prepare(cluster)
    for name in CASES:
        await apply(cluster, (*BASE, *CASES[name]["steps"]), name)
    await cluster.run_for(180)
    wrong = []
    for name in CASES:
        case = CASES[name]
        answer = await explain_object(cluster, {"namespace": name})
        listed = [each["objects"] for each in answer["problems"]]
        texts = [" ".join([*answer["possiblyIntended"], *answer["limits"], *answer["progressing"]])]
        if listed:
            details = await explain_object(cluster, {"object": listed[0][0], "namespace": name})
            texts = [answer["problems"][0]["cause"], " ".join(details["said"])]
        print(name, texts[0])
        is_said = all(case["says"] in text for text in texts) if "says" in case else not any(texts)
        if not is_said or listed != list(filter(None, [case.get("listed")])):
            wrong.append((name, listed, texts))
    assert not wrong, "\n".join(map(str, wrong))


async def test_faults_of_the_whole_cluster_are_listed_while_they_last(cluster):
    await prepare(cluster, "create ingress web --rule=a.test/*=web:80")
    for scale, expected in (
        ("scale -n kube-system deployment coredns", "cannot resolve names"),
        ("scale -n ingress-nginx deployment ingress-nginx-controller", "has no ready Pod"),
    ):
        await cluster.kubectl.run(f"{scale} --replicas=0")
        await cluster.run_for(40)
        [problem] = (await explain_object(cluster, {}))["problems"]
        assert expected in problem["cause"]
        assert problem["namespace"] == scale.split()[2]
        await cluster.kubectl.run(f"{scale} --replicas=1")
        await cluster.run_for(40)
    await cluster.faults.stop("kube-proxy/node-2")
    cluster.faults.partition("node-1", "node-2")
    proxy, partition = await causes(cluster)
    assert "kube-proxy is not running on node-2" in proxy
    assert "partitioned" in partition
    cluster.faults.restart("kube-proxy/node-2")
    cluster.faults.repair("node-1", "node-2")
    await cluster.run_for(5)
    assert await causes(cluster) == []

    await cluster.kubectl.run("""patch -n kube-system cm coredns -p '{"data": {"Corefile": ".:53 {\\nerrors\\n}"}}'""")
    await cluster.run_for(40)
    [cause] = await causes(cluster)
    assert "Corefile" in cause
    await cluster.kubectl.run("delete -n kube-system service kube-dns")
    await cluster.run_for(5)
    await cluster.kubectl.run("exec client -- sh -c 'wget web; true'")
    [cause] = await causes(cluster)
    assert "kube-dns in kube-system does not exist" in cause
    assert cause in ask(cluster, "pod/client")["summary"]["headline"]


async def test_the_checks_have_no_side_effects_even_on_a_slow_and_lossy_link(cluster, monkeypatch):
    await prepare(cluster, "create ingress web --rule=a.test/shop*=web:80", "expose deploy web --name=b --port=81")
    link = cluster.sim.network.link("node-1", "node-2")
    link.latency_seconds, link.loss = 1, 0.5
    packets = []
    monkeypatch.setattr(cluster.pod_network.attempts, "note_connection", lambda *each, **_: packets.append(each))
    log = await cluster.kubectl.run("logs deploy/web")

    def state():
        sim = cluster.sim
        pods = [runtime.pod_status(uid) for runtime in cluster.runtimes.values() for uid in runtime.pods()]
        load = [
            (each.requests, each.http_responses, dict(each.cpu_milliseconds)) for pod in pods for each in pod.containers
        ]
        return sim.clock.now_ns(), cluster.etcd.store.revision, sim.decisions.count, list(sim.trace.attempts), load

    before = state()
    with monkeypatch.context() as patch:
        for draw in ("random", "getrandbits"):
            patch.setattr(type(cluster.sim.network.random), draw, lambda *_: pytest.fail("a random number was drawn"))
        assert len(await causes(cluster)) == 2
    assert state() == before
    assert packets == []
    assert await cluster.kubectl.run("logs deploy/web") == log


async def test_an_inspection_is_bounded_and_lets_other_tasks_run(cluster, monkeypatch):
    monkeypatch.setattr(endpoints, "PODS_MAX", 5)
    await apply(cluster, ["create deployment web --image=nginx --replicas=7"])
    await cluster.run_for(20)
    task = asyncio.get_running_loop().create_task(inspected_history(cluster, "default"))
    for _ in range(5):
        await asyncio.sleep(0)
        assert not task.done()
    await task
    assert (await explain_object(cluster, {}))["limits"] == ["the ports of 2 more Pods"]


async def test_the_answer_says_where_it_did_not_look(cluster):
    await apply(cluster, ["run broken --image=busybox -- false"], "kube-public")
    await cluster.run_for(30)
    answer = await explain_object(cluster, {})
    assert answer["otherNamespaces"] == ["kube-public"]
    assert answer["limits"] == ["the connections in the namespaces that do have Pods (kube-public)"]
    [limit] = (await explain_object(cluster, {"at": "5s"}))["limits"]
    assert limit.startswith("connections to Services")


@pytest.mark.parametrize("name", exercises())
def test_a_solved_exercise_has_no_problems(name):
    exercise = load_exercise(find_exercise(name))
    if exercise.spec.needs:
        pytest.skip("its solution needs an external program")

    async def problems():
        async with attempt_at(exercise, None, {}) as attempt:
            cluster = attempt.cluster
            await cluster.run_for(60)
            assert await solve(cluster, exercise) == []
            for file, parts in exercise.spec.files.items():
                attempt.shell.write(file, "\n".join(resolve_values(parts, cluster.observer.latest)))
            assert await attempt.type(exercise.spec.scripts) == []
            await cluster.run_for(PATIENCE_SECONDS)
            namespaces = [each.name for each in ClusterHistory(cluster).living("Namespace")]
            answers = [await explain_object(cluster, {"namespace": each}) for each in namespaces]
            return [problem for answer in answers for problem in answer["problems"]]

    found = run(problems)
    assert [" ".join(each["objects"]) for each in found] == REMAINING.get(name, []), [each["cause"] for each in found]


async def test_an_egress_policy_can_block_the_ingress_controller(cluster):
    await prepare(cluster, "create ingress web --rule=a.test/*=web:80")
    await apply(cluster, [{"NetworkPolicy/deny": {"podSelector": {}, "policyTypes": ["Egress"]}}], "ingress-nginx")
    [cause] = await causes(cluster)
    assert "cannot reach a backend" in cause


@pytest.mark.cluster(nodes=1)
async def test_a_ping_an_external_name_and_a_pending_external_ip_do_not_explain_a_service(cluster):
    steps = [
        {"Deployment/web": {"replicas": 0, "container": {"ports": [{"name": "http", "containerPort": 80}]}}},
        "expose deploy web --port=80 --target-port=http --type=LoadBalancer",
        {"Pod/db-0": {"pod": {"hostname": "db-0", "subdomain": "db"}}},
        BASE[2],
        10,
        "exec client -- ping -c1 192.168.49.2",
        "exec client -- sh -c 'wget web; true'",
        "scale deploy web --replicas=1",
    ]
    answer = await answer_after(cluster, steps, "pod/client")
    assert await causes(cluster) == []
    assert "external IP" not in str(answer["said"])
    await apply(
        cluster, ["exec client -- sh -c 'wget web.payments.test; true'", "create svc clusterip db --clusterip=None"]
    )
    assert "payments" not in str(ask(cluster, "svc/web")["said"])
    assert "The name of Service" not in str(ask(cluster, "pod/client")["said"])
    for name in ("db-0", "db-0.db.default.cluster.local"):
        assert "db-0.db.default.svc" in str(await explain_object(cluster, {"object": f"{name}:80", "from": "client"}))


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        (lambda faults: None, "within a second (minSyncPeriod)"),
        (lambda faults: faults.crash("kube-proxy/node-1"), "The kube-proxy of node-1 crashed"),
        (lambda faults: faults.partition("kube-proxy/node-1", "apiserver"), "cannot reach the API server"),
    ],
    ids=["late", "crashed", "partitioned"],
)
async def test_a_refusal_in_spite_of_ready_endpoints_is_explained_by_the_nodes_rules(cluster, fault, expected):
    await apply(cluster, BASE)
    await cluster.run_for(45)
    await cluster.kubectl.run("set selector service web app=other")
    await cluster.run_for(0.1)
    fault(cluster.faults)
    await cluster.kubectl.run("set selector service web app=web")
    await cluster.run_for(0.1)
    text = " ".join((await explain_object(cluster, {"object": "http://web", "from": "client"}))["said"])
    assert "Service web has ready endpoints, but the rules of node-1 do not have them yet." in text
    assert expected in text
