"""Questions from public threads that need a decision not to act, or where the trigger is not the reason."""

from __future__ import annotations

import json
from pathlib import Path

import yaml

from kubesim.addons import Addons
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from tests.explained import ask, rules_of, stated

MANIFESTS = Path(__file__).parent / "manifests"


async def apply(cluster: SimCluster, file: str, *names: str) -> None:
    """Applies the objects of a file that have one of these names."""
    for obj in yaml.safe_load_all((MANIFESTS / file).read_text()):
        if obj["metadata"]["name"] in names:
            await cluster.apply(obj)


async def test_an_unready_pod_can_be_evicted_under_always_allow(cluster: SimCluster) -> None:
    await apply(cluster, "misleading_triggers.yaml", "broken")
    await cluster.run_for(60)
    answer = ask(cluster, "broken")
    assert rules_of(answer)[0] == "kubelet.container.crash-loop"
    stated(answer, "eviction.check.always-allow", budget="broken")


async def test_equal_pods_are_explained_once(cluster: SimCluster) -> None:
    await apply(cluster, "misleading_triggers.yaml", "broken")
    await cluster.run_for(60)
    answer = ask(cluster, "deploy/broken")
    assert rules_of(answer).count("kubelet.container.crash-loop") == 1
    assert any(each.startswith("The same applies to Pod broken-") for each in answer["reasons"])
    assert "kubectl logs" in answer["remedies"][0]  # The root cause is first.


async def test_an_adopted_pod_was_deleted_as_surplus(cluster: SimCluster) -> None:
    await apply(cluster, "misleading_triggers.yaml", "single")
    await cluster.run_for(20)
    await cluster.kubectl.run("run stray --image=nginx -l app=single")
    await cluster.run_for(40)
    answer = ask(cluster, "pod/stray")
    assert rules_of(answer)[:2] == ["pod-ranking.phase", "ownership.adopted"]
    stated(answer, "pod-ranking.phase", desired=1, actual=2)


async def test_a_job_waits_for_the_kubelet_and_not_for_a_finalizer(cluster: SimCluster) -> None:
    await apply(cluster, "misleading_triggers.yaml", "long")
    await cluster.run_for(20)
    await cluster.faults.stop("node-2")
    await cluster.run_for(450)
    answer = ask(cluster, "job/long")
    assert rules_of(answer)[:3] == ["job.replacement-waits", "pod-gc.kubelet-unreachable", "node.heartbeat.unreachable"]
    assert "kubesim node start node-2" in answer["remedies"][0]
    stated(ask(cluster, "long"), "deletion.awaits-kubelet-and-finalizers", node="node-2")


async def test_a_replica_set_backs_off_although_the_quota_has_room(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create quota few --hard pods=0")
    await cluster.kubectl.run("create deployment shop --image=nginx")
    await cluster.run_for(700)
    await cluster.kubectl.run("""patch quota few -p '{"spec":{"hard":{"pods":"5"}}}'""")
    await cluster.run_for(30)
    answer = ask(cluster, "deploy/shop")
    assert rules_of(answer)[:2] == ["workqueue.back-off", "admission.outdated"]
    retry = stated(answer, "workqueue.back-off", failures=18)["until"]["seconds"]
    assert [each["seconds"] for each in answer["awaited"]] == [retry]
    await cluster.run_for(retry - answer["seconds"] - 1)
    assert not cluster.all(PODS)
    await cluster.run_for(2)
    assert cluster.all(PODS)


async def test_a_cron_job_skips_runs_while_an_image_cannot_be_pulled(cluster: SimCluster) -> None:
    cluster.registries.is_strict = True
    await apply(cluster, "decisions_not_to_act.yaml", "backup")
    await cluster.run_for(200)
    assert rules_of(ask(cluster, "cronjob/backup"))[:3] == [
        "cronjob.forbid",
        "job.running",
        "kubelet.container.image-pull-back-off",
    ]


async def test_an_hpa_rounds_up(cluster: SimCluster) -> None:
    await Addons(cluster).enable("metrics-server")
    await apply(cluster, "decisions_not_to_act.yaml", "steady")
    await cluster.run_for(400)
    answer = ask(cluster, "hpa/steady")
    assert rules_of(answer)[0] == "hpa.steady"
    assert "10Mi / 14Mi = 2.14" in answer["reasons"][0]
    assert sorted(rules_of(ask(cluster, "deploy/steady"))[:2]) == ["deployment.complete", "hpa.steady"]


async def test_a_completed_pod_protects_its_pvc(cluster: SimCluster) -> None:
    for addon in ("storage-provisioner", "default-storageclass"):
        await Addons(cluster).enable(addon)
    await apply(cluster, "decisions_not_to_act.yaml", "scratch", "done")
    await cluster.run_for(60)
    await cluster.kubectl.run("delete pvc scratch --wait=false")
    await cluster.run_for(30)
    first = ask(cluster, "pvc/scratch")["decisions"][0]
    assert (first["rule"], first["waitsFor"]) == ("pvc-protection.in-use", ["Pod default/done"])


async def test_a_preempted_pod_names_both_priorities(cluster: SimCluster) -> None:
    await apply(cluster, "decisions_not_to_act.yaml", "urgent", "filler")
    await cluster.run_for(20)
    before = {pod.name for pod in cluster.all(PODS)}
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": "1100m"}}}
    spec = {"priorityClassName": "urgent", "containers": [container]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "vip"}, "spec": spec})
    await cluster.run_for(60)
    (victim,) = before - {pod.name for pod in cluster.all(PODS)}
    first = ask(cluster, f"pod/{victim}")["decisions"][0]
    assert first["rule"] == "preemption.victim.lower-priority"
    assert (first["values"]["priority"], first["values"]["preemptor_priority"]) == (0, 1000)


async def test_recreate_waits_for_a_pod_on_a_failed_node(cluster: SimCluster) -> None:
    await apply(cluster, "decisions_not_to_act.yaml", "solo")
    await cluster.run_for(20)
    await cluster.faults.stop(cluster.all(PODS)[0].object["spec"]["nodeName"])
    await cluster.run_for(400)
    await cluster.kubectl.run("set env deploy/solo A=1")
    await cluster.run_for(60)
    assert rules_of(ask(cluster, "deploy/solo"))[:3] == [
        "deployment.recreate-waits",
        "pod-gc.kubelet-unreachable",
        "node.heartbeat.unreachable",
    ]


async def test_an_owner_is_looked_up_in_the_namespace_of_its_dependent(cluster: SimCluster) -> None:
    for command in ("create namespace annex", "create secret generic copy -n annex"):
        await cluster.kubectl.run(command)
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "main", "uid": "not-in-annex"}
    await cluster.kubectl.run(
        f"patch secret copy -n annex -p '{json.dumps({'metadata': {'ownerReferences': [owner]}})}'"
    )
    await cluster.run_for(60)
    answer = ask(cluster, "secret/copy", "annex")
    assert answer["now"] == "Secret copy is gone."
    assert rules_of(answer)[0] == "gc.owner-gone"
    assert "own namespace" in answer["reasons"][0]


async def test_every_moment_of_an_eviction_loop_names_node_name_and_the_taint(cluster: SimCluster) -> None:
    await apply(cluster, "pinned.yaml", "pinned")
    await cluster.run_for(10)
    await cluster.kubectl.run("taint node node-2 repair=yes:NoExecute")
    for _ in range(6):
        await cluster.run_for(0.33)
        answer = ask(cluster, "deploy/pinned")
        assert "sets nodeName, which skips the scheduler" in answer["reasons"][0]
        stated(answer, "taint-eviction.not-tolerated", node="node-2")
    await cluster.kubectl.run("taint node node-2 repair-")


async def test_a_pending_pvc_gets_a_default_class_that_is_added_later(cluster: SimCluster) -> None:
    await apply(cluster, "decisions_not_to_act.yaml", "scratch")
    await cluster.run_for(5)
    for addon in ("storage-provisioner", "default-storageclass"):
        await Addons(cluster).enable(addon)
    await cluster.run_for(30)
    assert ask(cluster, "pvc/scratch")["now"] == "PersistentVolumeClaim scratch is Bound."


async def test_an_action_whose_write_failed_is_not_reported_as_done(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create quota none --hard count/replicasets.apps=0")
    await cluster.run_for(2)
    await cluster.kubectl.run("create deployment shop --image=nginx")
    await cluster.run_for(30)
    assert "ended with an error" in stated(ask(cluster, "deploy/shop"), "deployment.revision.new")["text"]


async def test_ordinary_cache_lag_is_not_a_back_off(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment shop --image=nginx --replicas=5")
    await cluster.run_for(10)
    await cluster.kubectl.run("set env deploy/shop A=1")
    await cluster.run_for(20)
    records = [each for found in cluster.sim.decisions.by_subject.values() for each in found]
    assert [each for each in records if "is not as new as" in str(each.values.get("error"))] == []


async def test_scaling_is_explained_after_a_rollout_has_replaced_that_decision(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.run_for(10)
    change = '{"spec": {"replicas": 3, "template": {"metadata": {"labels": {"version": "2"}}}}}'
    await cluster.kubectl.run(f"patch deployment web -p '{change}'")
    await cluster.run_for(0.5)

    assert stated(ask(cluster, "deploy/web"), "deployment.scale", before=2, after=3)


async def test_a_workload_names_a_stopped_node_before_the_control_plane_notices_it(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.kubectl.run("create deployment idle --image=nginx --replicas=0")
    await cluster.run_for(20)
    await cluster.faults.stop("node-2")
    await cluster.run_for(3)
    (pod,) = [pod.name for pod in cluster.pods(owner="web") if pod.object["spec"]["nodeName"] == "node-2"]
    answer = ask(cluster, "deploy/web")
    assert answer["reasons"][0].startswith("Node node-2 was stopped 3 s ago.")
    assert answer["reasons"][0].endswith(f"so it still counts {pod} as ready.")
    assert "kubesim node start node-2" in answer["remedies"][0]
    assert "node-2" not in json.dumps(ask(cluster, "deploy/idle"))


async def test_a_failure_after_a_program_that_is_not_simulated_names_the_simulator(cluster: SimCluster) -> None:
    script = 'apk add jq >/dev/null; test -n "$(echo {} | jq .a)"'
    await cluster.kubectl.run(f"run check --image=alpine --restart=Never -- sh -c '{script}'")
    await cluster.run_for(30)
    reasons = " ".join(ask(cluster, "pod/check")["reasons"])
    assert 'may be the cause, because the log has the notice "kubesim: the program jq is not simulated' in reasons
