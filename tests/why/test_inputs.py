"""A chain follows what changed the values in a decision, whatever triggered the sync."""

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from tests.explained import ask, rules_of, said


def newest_pod(cluster: SimCluster) -> str:
    return "pod/" + max(cluster.all(PODS), key=lambda pod: pod.object["metadata"]["creationTimestamp"]).name


async def test_a_replacement_names_the_node_failure_although_restarts_lost_every_trigger(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(20)
    node = cluster.all(PODS)[0].object["spec"]["nodeName"]
    await cluster.kubectl.run("create quota none --hard pods=0")
    cluster.faults.crash(node)
    for seconds in (120, 600):  # Before the eviction, and before the replacement is admitted.
        await cluster.run_for(seconds)
        await cluster.faults.stop("controller-manager")
        await cluster.kubectl.run("delete quota none" if seconds == 600 else "get quota")
        cluster.faults.restart("controller-manager")
    await cluster.run_for(60)
    answer = ask(cluster, newest_pod(cluster))
    assert rules_of(answer)[1:4] == ["replicaset.scale-up", "taint-eviction.toleration-expired", "node.no-execute.add"]
    assert f"{node} crashed" in " ".join(answer["said"])


async def test_a_scale_up_is_not_blamed_on_a_pod_that_was_replaced_earlier(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(20)
    await cluster.kubectl.run(f"delete {newest_pod(cluster)}")
    await cluster.run_for(60)
    await cluster.kubectl.run("scale deployment web --replicas=2")
    await cluster.run_for(20)
    text = said(cluster, newest_pod(cluster))
    assert "scaled" in text
    assert "deleted" not in text


async def test_a_deletion_leads_to_the_scale_down_that_a_restarted_controller_found(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(20)
    pod = cluster.all(PODS)[0]
    await cluster.faults.stop("controller-manager")
    await cluster.kubectl.run("scale deployment web --replicas=0")
    await cluster.kubectl.run(f"scale rs {pod.object['metadata']['ownerReferences'][0]['name']} --replicas=0")
    await cluster.run_for(300)
    cluster.faults.restart("controller-manager")
    await cluster.run_for(60)
    answer = ask(cluster, f"pod/{pod.name}")
    assert "was scaled" in " ".join(answer["reasons"])


async def test_the_timeline_omits_the_causes_that_the_narration_omits(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(20)
    lines = ask(cluster, newest_pod(cluster))["lines"]
    assert [line["obvious"] for line in lines if line["type"] == "pod_bound"] == [False]
    assert lines[-1]["obvious"]
