"""The answers about Services and workloads while a node is down, and after their Pods were replaced."""

import pytest

from kubesim.addons import Addons
from kubesim.serve.control.why import explain_object
from tests.explained import ask, said
from tests.why.test_questions import run_step

pytestmark = pytest.mark.cluster(nodes=2)

ON_NODE_2 = {"nodeSelector": {"kubernetes.io/hostname": "node-2"}}
MOUNT = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
EMPTY_DIR = {"volumes": [{"name": "data", "emptyDir": {}}]}
HOST_PATH = {"volumes": [{"name": "data", "hostPath": {"path": "/mnt"}}]}
REDIS = {"image": "redis"}
CUSTOM_POSTGRES = {"image": "example.com/ledger:1", "ports": [{"containerPort": 5432}]}


async def run_steps(cluster, *steps):
    for step in steps:
        await run_step(cluster, step, [])


def data_notes(cluster, wanted):
    return [each for each in ask(cluster, wanted)["notes"] if "without the data" in each]


async def test_a_count_is_not_stale_after_the_pod_of_a_stopped_node_was_replaced(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 2}}, 30, {"stop": "node-2"}, "cordon node-2")
    (pod,) = [pod.name for pod in cluster.pods(owner="web") if pod.object["spec"]["nodeName"] == "node-2"]
    await run_steps(cluster, f"delete pod {pod} --wait=false", 10)
    assert ask(cluster, "deploy/web")["summary"]["headline"].startswith("Deployment web has 2 of 2 Pods ready")


@pytest.mark.parametrize("replicas", [1, 2])
async def test_a_service_and_its_ingress_name_a_stopped_node_before_the_control_plane_notices_it(cluster, replicas):
    await run_steps(cluster, "cordon node-2")
    await Addons(cluster).enable("ingress")
    await run_steps(cluster, {"Deployment/other": {}}, 30, "uncordon node-2")
    await run_steps(cluster, {"Deployment/web": {"replicas": replicas, "pod": ON_NODE_2 if replicas == 1 else {}}})
    for name in ("web", "other"):
        await run_steps(cluster, f"expose deploy {name} --port=80", f"create ingress {name} --rule={name}/*={name}:80")
    await run_steps(cluster, 70, {"stop": "node-2"}, 5)
    (pod,) = [pod.name for pod in cluster.pods(owner="web") if pod.object["spec"]["nodeName"] == "node-2"]
    assert ask(cluster, "deploy/web")["summary"]["headline"].startswith(f"Deployment web still shows {replicas} of")
    for kind in ("svc", "ingress"):
        summary = ask(cluster, f"{kind}/web")["summary"]
        assert summary["headline"].endswith(f"has not noticed that yet, so it still counts {pod} as ready.")
        assert "kubesim node start node-2" in summary["remedies"][0]
        assert "node-2" not in said(cluster, f"{kind}/other")


async def test_no_restart_is_advised_while_the_replaced_pod_is_terminating(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 2}}, 20, {"stop": "node-2"}, 420)
    answer = ask(cluster, "deploy/web")
    assert "stays Terminating" in str(answer["reasons"])
    assert "rollout restart" not in str(answer["remedies"])


@pytest.mark.parametrize(
    ("container", "pod", "place"),
    [
        (CUSTOM_POSTGRES | MOUNT, EMPTY_DIR, "an emptyDir"),
        (REDIS, {}, "its file system"),
        (REDIS | MOUNT, HOST_PATH, ""),
        (REDIS | {"command": ["sleep", "1d"]}, {}, ""),
        (MOUNT, EMPTY_DIR, ""),
    ],
)
async def test_a_database_without_a_persistent_volume_loses_its_data_with_its_pod(cluster, container, pod, place):
    await run_steps(cluster, {"StatefulSet/db": {"container": container, "pod": pod | ON_NODE_2}}, 60)
    assert data_notes(cluster, "sts/db") == []
    await run_steps(cluster, {"stop": "node-2"}, 420, {"restart": "node-2"}, 60)
    for wanted in ("sts/db", "pod/db-0"):
        assert [place in each for each in data_notes(cluster, wanted)] == [True] * bool(place)
    assert (await explain_object(cluster, {}))["problems"] == []


@pytest.mark.parametrize(
    ("steps", "is_lost"),
    [
        (["delete pod -l app=db"], True),
        (["delete pod -l app=db --force"], True),
        (["rollout restart deploy/db"], True),
        (["scale deploy/db --replicas=2"], False),
        (["scale deploy/db --replicas=2", 30, "scale deploy/db --replicas=1"], False),
        (["set image deploy/db main=redis:nope", 30, "rollout undo deploy/db"], False),
        (["delete deploy db-old", 30, "scale deploy/db --replicas=2"], False),
    ],
)
async def test_a_deployment_loses_data_only_if_a_pod_is_replaced(cluster, steps, is_lost):
    await run_steps(cluster, {"Deployment/db": {"container": REDIS}}, {"Deployment/db-old": {"container": REDIS}})
    await run_steps(cluster, 30, *steps, 60)
    assert len(data_notes(cluster, "deploy/db")) == is_lost


async def test_a_pod_from_scaling_up_is_not_called_a_replacement(cluster):
    await run_steps(cluster, {"Deployment/db": {"container": REDIS}}, 30, "rollout restart deploy/db", 60)
    await run_steps(cluster, "scale deploy/db --replicas=2", 30)
    notes = [note for pod in cluster.pods(owner="db") for note in data_notes(cluster, f"pod/{pod.name}")]
    assert notes
    assert "replaced" not in str(notes)


@pytest.mark.parametrize(
    ("workload", "is_advised"),
    [
        ({"replicas": 2}, True),
        ({"replicas": 2, "container": MOUNT, "pod": EMPTY_DIR}, True),
        ({"replicas": 1}, False),
        ({"replicas": 2, "container": REDIS}, False),
        ({"replicas": 2, "container": REDIS | MOUNT, "pod": EMPTY_DIR}, False),
        ({"replicas": 2, "container": REDIS | MOUNT, "pod": HOST_PATH}, False),
    ],
)
async def test_spreading_is_advised_only_for_several_replicas_that_lose_no_data(cluster, workload, is_advised):
    await run_steps(cluster, "cordon node-1", {"Deployment/app": workload}, 30, "uncordon node-1")
    await run_steps(cluster, {"stop": "node-2"}, 400, {"restart": "node-2"}, 60)
    answer = ask(cluster, "deploy/app")
    assert "running Pod" in answer["summary"]["headline"]
    assert ("rollout restart" in str(answer["remedies"])) == is_advised
    assert ("To spread the Pods" in str(answer["remedies"])) == is_advised


async def test_a_daemon_set_names_the_stopped_node_and_advises_only_starting_it(cluster):
    await run_steps(cluster, {"DaemonSet/agent": {}}, 30, {"stop": "node-2"}, 70)
    summary = ask(cluster, "ds/agent")["summary"]
    assert "Node node-2 was stopped" in summary["headline"]
    assert summary["remedies"] == ["Start node-2 again: `kubesim node start node-2`."]


async def test_a_pod_without_a_daemon_set_can_limit_its_toleration(cluster):
    pod = ON_NODE_2 | {"tolerations": [{"operator": "Exists"}]}
    await run_steps(cluster, {"Deployment/web": {"pod": pod}}, 30, {"stop": "node-2"}, 70)
    assert "tolerationSeconds" in str(ask(cluster, "deploy/web")["remedies"])


async def test_a_node_that_has_just_started_is_not_treated_as_lost(cluster):
    await run_steps(cluster, {"Deployment/web": {"pod": ON_NODE_2}}, {"DaemonSet/agent": {}}, 30)
    await run_steps(cluster, {"stop": "node-2"}, 400)
    assert "delete node" in str(ask(cluster, "node/node-2")["remedies"])
    cluster.faults.restart("node-2")
    for wanted in ("node/node-2", "deploy/web", "ds/agent"):
        remedies = str(ask(cluster, wanted)["remedies"]).lower()
        assert "delete" not in remedies
        assert "restore" not in remedies


async def test_a_container_is_not_said_to_end_when_its_node_starts(cluster):
    await run_steps(cluster, {"DaemonSet/agent": {}}, 30, {"stop": "node-2"}, 400, {"restart": "node-2"}, 60)
    ended, restarted, *_ = ask(cluster, "ds/agent")["reasons"]
    assert ended.startswith("7 min")
    assert "node node-2 went down" in ended
    assert "had lost its sandbox" in restarted.partition(",")[0]


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ("set image deploy/web *=nginx:1.277", "failed to pull image nginx:1.277"),
        ("set env deploy/web --from=configmap/settings", "ConfigMap"),
        ("set resources deploy/web --requests=cpu=100", "cpu"),
    ],
)
async def test_what_blocks_a_workload_now_precedes_the_outage_that_it_has_recovered_from(cluster, change, cause):
    await run_steps(cluster, {"Deployment/web": {"replicas": 2}}, "expose deploy web --port=80", 20, {"stop": "node-2"})
    await run_steps(
        cluster, 420, "create configmap settings --from-literal=A=1", change, "delete configmap settings", 30
    )
    summary = ask(cluster, "deploy/web")["summary"]
    assert cause in summary["headline"]
    assert "node start" not in str(summary["remedies"])
    assert "was stopped" not in ask(cluster, "svc/web")["summary"]["headline"]


async def test_the_outage_stays_the_cause_while_the_replacement_has_no_node(cluster):
    await run_steps(cluster, {"Deployment/web": {"pod": ON_NODE_2}}, 20, {"stop": "node-2"}, 420)
    assert "node-2 was stopped" in ask(cluster, "deploy/web")["summary"]["headline"]
