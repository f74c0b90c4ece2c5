"""The stops of a saved counterexample say why a belief about Kubernetes is false."""

import io
import json
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.api.resources import JOBS, PODS
from kubesim.history.recording import decode_lines, read_recording
from kubesim.kubectl import KubectlError
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing import checked_cluster, eventually
from kubesim.web.run_data import heading_of

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
SAVED = Path(".kubesim/test_stops/belief")
STORED = Path(__file__).parents[3] / "golden/stored/0.4.0/counterexample"


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def workload(replicas, kind="Deployment", spec=None, **pod):
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "nginx"}], **pod}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template, **(spec or {})}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def stops_after(body, **options):
    @settings(phases=[Phase.explicit], deadline=None)
    @example(None)
    @given(st.none())
    def belief(_):
        async def main():
            async with checked_cluster(**options) as cluster:
                await body(cluster)

        run(main)

    with pytest.raises(AssertionError, match="counterexample is saved"):
        belief()
    stops = saved_stops()
    assert 3 <= len(stops) <= 10
    assert [stop.words.title for stop in stops[-2:]] == ["Why this happens", "The property is broken"]
    return stops


def saved_stops():
    if (SAVED / "scenario.yaml").exists():
        recording = io.BytesIO()
        run(lambda: run_scenario(load_scenario(SAVED / "scenario.yaml"), lambda _: None, trace_to=recording))
        rows = decode_lines(recording.getvalue().splitlines())
    else:
        rows = read_recording(SAVED / "recording.jsonl.gz")
    stops, _ = stops_of(rows)
    return stops


def text_of(stop):
    return f"{stop.words.say} {stop.words.note}"


def nodes_of(cluster):
    return [pod.object["spec"]["nodeName"] for pod in cluster.pods()]


def spread_over(key, action="DoNotSchedule"):
    selector = {"matchLabels": {"app": "web"}}
    return [{"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": action, "labelSelector": selector}]


def test_a_skew_after_a_rollout_shows_each_binding_with_its_counts():
    async def body(cluster):
        await cluster.kubectl("apply -f manifests/deployment-web.yaml")
        await cluster.kubectl("scale deployment/web --replicas=3")
        await cluster.run_for(30)
        await cluster.kubectl("set env deployment/web VERSION=0")
        await cluster.run_for(30)
        assert len(set(nodes_of(cluster))) == 3

    stops = stops_after(body, seed=7, folder=STORED)
    bindings = [text_of(stop) for stop in stops if stop.words.title == "Scheduling" and stop.seconds >= 30]
    assert len(bindings) == 3
    assert "binds Pod F to node-1" in bindings[-1]
    assert "1 on node-1, 1 on node-2 and 1 on node-3. They include the old Pod B." in bindings[-1]
    assert "also counted the old Pods A, B and C" in stops[-2].words.say


def test_a_skew_after_scaling_down_is_drawn_in_the_zones_that_the_test_labelled():
    async def body(cluster):
        await cluster.kubectl(f"label node node-1 node-2 {ZONE}=a")
        await cluster.kubectl(f"label node node-3 {ZONE}=b")
        await cluster.apply(workload(3, topologySpreadConstraints=spread_over(ZONE)))
        await cluster.run_for(20)
        await cluster.kubectl("scale deployment/web --replicas=2")
        await cluster.run_for(20)
        assert "node-3" in nodes_of(cluster), "a zone is empty"

    stops = stops_after(body, seed=7)
    assert stops[-2].words.say.startswith("Scaling down ignores topology spread constraints")
    assert "zone a has 2 and zone b has 0" in stops[-1].words.say
    assert stops[-1].frames[-1].state.plan.zones == ["a", "a", "b"]


def test_a_node_that_the_node_selector_excludes_has_no_count_and_causes_no_skew():
    async def body(cluster):
        await cluster.kubectl("label node node-1 node-2 disk=ssd")
        await cluster.apply(workload(4, nodeSelector={"disk": "ssd"}, topologySpreadConstraints=spread_over(HOSTNAME)))
        await cluster.run_for(5)
        assert len(set(nodes_of(cluster))) == 3

    texts = " ".join(map(text_of, stops_after(body)))
    assert "it counts these Pods" in texts
    assert "0 on node-3" not in texts
    assert "although maxSkew" not in texts


def test_an_earlier_scale_down_is_not_the_reason_for_a_skew():
    async def body(cluster):
        await cluster.apply(workload(4, topologySpreadConstraints=spread_over(HOSTNAME, "ScheduleAnyway")))
        await cluster.run_for(5)
        await cluster.kubectl("scale deployment/web --replicas=3")
        await cluster.run_for(5)
        await cluster.kubectl("drain node-1")
        await cluster.run_for(5)
        assert len(set(nodes_of(cluster))) == 3

    text = text_of(stops_after(body)[-2])
    assert "although maxSkew is 1" in text
    assert "Scaling down ignores" not in text


def test_a_loop_shows_one_cycle_its_repetitions_and_its_reason():
    async def body(cluster):
        toleration = {"key": "maintenance", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}
        await cluster.apply(workload(3, tolerations=[toleration]))
        await cluster.run_for(10)
        await cluster.kubectl("taint node node-1 maintenance:NoExecute")
        before = cluster.pods()
        await cluster.run_for(32)
        assert cluster.pods() == before

    stops = stops_after(body)
    cycle = ["Toleration", "Eviction", "Pod creation", "Scheduling", "Repetitions"]
    assert [stop.words.title for stop in stops[2:-2]] == cycle
    assert "6 times until 0:40, about every 5 s" in stops[-3].words.say
    assert "tolerates the taint maintenance:NoExecute, so node-1 passes the filter" in stops[-2].words.say
    assert "because of PodTopologySpread" in stops[-2].words.say


def test_a_surge_says_that_terminating_pods_are_not_counted():
    async def body(cluster):
        await cluster.apply(workload(2))
        await cluster.run_for(10)
        await cluster.kubectl("set env deployment/web VERSION=0")
        await eventually(lambda each: each.count(PODS) > 3)
        assert cluster.count(PODS) <= 3

    say = stops_after(body)[-2].words.say
    assert say.startswith("Terminating Pods do not count for replicas or maxSurge")


def test_a_manifest_shows_what_it_changes_and_a_deletion_the_pdb_that_it_bypasses():
    async def body(cluster):
        await cluster.apply(workload(3))
        await cluster.kubectl("create pdb web --selector=app=web --min-available=2")
        await cluster.run_for(10)
        await cluster.apply(workload(0))
        await eventually(lambda each: len(each.pods()) < 2)
        assert len(cluster.pods()) >= 2, "The PDB does not limit the deletion"

    stops = stops_after(body)
    assert "`spec.replicas: 3 → 0`" in next(text_of(stop) for stop in stops if stop.seconds >= 10)
    assert "a PDB only limits evictions" in text_of(stops[-2])


def test_the_cause_can_be_that_nothing_happens_to_an_object():
    async def body(cluster):
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        templates = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}]}
        await cluster.apply(workload(2, "StatefulSet", templates))
        await cluster.run_for(30)
        await cluster.kubectl("scale statefulset/web --replicas=1")
        await cluster.run_for(30)
        assert "data-web-1" not in await cluster.kubectl("get pvc"), "Scaling down has not deleted the PVC"

    stops = stops_after(body, addons=["default-storageclass", "storage-provisioner"])
    assert "keeps its PVCs when it is scaled down" in text_of(stops[-2])
    assert not stops[-2].output
    assert "2 PersistentVolumeClaims exist" in stops[-1].words.say


def test_a_recording_shows_the_writes_of_the_client_and_a_limit_that_the_claim_names():
    async def body(cluster):
        container = {"name": "main", "image": "busybox", "command": ["false"]}
        spec = {"backoffLimit": 1, "template": {"spec": {"restartPolicy": "Never", "containers": [container]}}}
        metadata = {"name": "work", "namespace": "default"}
        await cluster.kubectl("cordon node-1")
        await cluster.run_for(1)
        await cluster.client.create(JOBS, {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec})
        await cluster.run_for(60)
        assert cluster.count(PODS) <= 1, "The Job has more Pods than its backoffLimit"

    stops = stops_after(body)
    assert stops[1].words.say == "A user creates Job work."
    assert "2 Pods failed and backoffLimit allows only 1" in text_of(stops[-2])
    assert "backoffLimit counts retries" in text_of(stops[-2])


def test_each_command_says_what_it_changes_and_apply_why_it_keeps_a_field():
    def with_variables(*names):
        env = [{"name": name, "value": "1"} for name in names]
        return workload(1, containers=[{"name": "web", "image": "nginx", "env": env}])

    async def body(cluster):
        for names in (("MODE", "DEBUG"), ("MODE",)):
            await cluster.apply(with_variables(*names))
            await cluster.run_for(10)
        await cluster.kubectl("rollout undo deployment/web")
        await cluster.run_for(10)
        await cluster.apply(with_variables("MODE"))
        await cluster.run_for(10)
        assert len(cluster.pods()[0].object["spec"]["containers"][0]["env"]) == 1, "apply has not removed a variable"

    created, removed, restored, applied, cause, _ = map(text_of, stops_after(body))
    assert "Container web of Deployment web has `env[MODE]: 1`, `env[DEBUG]: 1`" in created
    assert "`containers[web].env[DEBUG]: 1 → (unset)`" in removed
    assert "`containers[web].env[DEBUG]: (unset) → 1`" in restored
    assert "changes no field" in applied
    assert "last-applied-configuration, so it keeps `containers[web].env[DEBUG]`" in cause
    assert "when `kubectl rollout undo deployment/web` set" in cause


def test_a_command_is_not_said_to_change_nothing_or_to_set_a_default_when_it_does_not():
    def objects(password, selector):
        secret = {"apiVersion": "v1", "kind": "Secret", "stringData": {"password": password}}
        spec = {"podSelector": {}, "ingress": [{"from": [{selector: {}}]}]}
        policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "spec": spec}
        return [each | {"metadata": {"name": "web"}} for each in (secret, policy)]

    async def body(cluster):
        await cluster.apply(workload(1), *objects("first-password", "podSelector"))
        for manifest in objects("second-password", "namespaceSelector"):
            await cluster.run_for(5)
            await cluster.apply(manifest)
        await cluster.run_for(5)
        await cluster.kubectl("replace -f -", stdin=json.dumps(workload(2)))
        await cluster.run_for(5)
        assert len(cluster.pods()) == 1

    text = " ".join(map(text_of, stops_after(body)))
    assert "`spec.ingress[0].from[0].namespaceSelector: (unset) → {}`" in text
    assert "`spec.replicas: 1 → 2`" in text
    assert [each for each in ("changes no field", "sets the default", "-password") if each in text] == []


def test_a_wait_is_explained_from_its_root_cause_without_the_retries():
    async def body(cluster):
        await cluster.kubectl("create quota team --hard=pods=1")
        await cluster.apply(workload(1))
        await cluster.run_for(10)
        await cluster.kubectl("set image deployment/web web=nginx:1.28")
        await cluster.run_for(60)
        assert cluster.pods()[0].object["spec"]["containers"][0]["image"] == "nginx:1.28"

    stops = stops_after(body)
    assert stops[-2].words.say.startswith("ResourceQuota team had no room")
    assert "An additional Pod must be available before an old one is deleted" in stops[-2].words.say
    assert "Request failed" not in [stop.words.title for stop in stops]


def test_a_retained_volume_is_the_root_cause_of_a_pending_pvc():
    def storage(kind, name, **spec):
        spec |= {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
        return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}

    async def body(cluster):
        size = {"storage": "1Gi"}
        claim = storage("PersistentVolumeClaim", "data", resources={"requests": size})
        await cluster.apply(storage("PersistentVolume", "disk", capacity=size, hostPath={"path": "/disk"}), claim)
        await cluster.run_for(20)
        await cluster.kubectl("delete pvc data")
        await cluster.run_for(5)
        await cluster.apply(claim)
        await cluster.run_for(20)
        assert "Bound" in await cluster.kubectl("get pvc data")

    stops = stops_after(body)
    assert "PersistentVolume disk has `accessModes: ReadWriteOnce`" in stops[0].words.note
    assert "because its reclaim policy is Retain" in stops[-2].words.say.partition("As a result: PVC data")[0]


def test_the_scheduler_names_an_init_container_that_determines_a_request():
    async def body(cluster):
        setup = {"name": "setup", "image": "busybox", "command": ["true"], "resources": {"requests": {"cpu": "1500m"}}}
        await cluster.apply(workload(2, initContainers=[setup]))
        await cluster.run_for(20)
        assert all(pod.object["status"]["phase"] == "Running" for pod in cluster.pods())

    assert "Init container setup determines the request of this Pod" in stops_after(body, nodes=1)[-2].words.say


def test_a_late_run_of_a_cron_job_names_the_policy_that_delayed_it():
    async def body(cluster):
        await cluster.kubectl("create cronjob report --image=busybox --schedule='* * * * *' -- sleep 80")
        await cluster.kubectl("""patch cronjob report -p '{"spec": {"concurrencyPolicy": "Forbid"}}'""")
        await cluster.run_for(160)
        assert cluster.count(JOBS) == 1, "A Job was created outside the schedule"

    assert "Forbid did not skip this run" in stops_after(body)[-2].words.say


def test_a_pod_with_a_node_name_ignores_a_cordon():
    async def body(cluster):
        await cluster.kubectl("cordon node-1")
        await cluster.apply(workload(1, nodeName="node-1"))
        await cluster.run_for(10)
        assert not cluster.pods(), "A Pod runs on a cordoned node"

    assert "skips the scheduler" in stops_after(body)[-2].words.say


def test_a_changed_template_of_a_replica_set_does_not_reach_its_pods():
    async def body(cluster):
        await cluster.apply(workload(1, "ReplicaSet"))
        await cluster.run_for(10)
        await cluster.kubectl("set image rs/web web=nginx:1.28")
        await cluster.run_for(10)
        assert cluster.pods()[0].object["spec"]["containers"][0]["image"] == "nginx:1.28"

    assert "Its existing Pods are not updated" in stops_after(body)[-2].words.say


def test_the_error_of_the_last_command_is_a_reason():
    async def body(cluster):
        await cluster.kubectl("run solo --image=nginx")
        await cluster.run_for(10)
        with pytest.raises(KubectlError):
            await cluster.kubectl("drain node-1")
        assert not cluster.pods(), "The drain has left a Pod"

    assert "Pods that declare no controller" in text_of(stops_after(body, nodes=1)[-2])


def test_the_page_names_a_broken_property_once():
    meta = {"scenario": {"about": 'Counterexample to "Pods stay"'}}
    heading = heading_of(meta, [{"style": "failed", "text": "✘ Pods stay"}])
    assert heading == {"title": "Counterexample", "failures": ["✘ This is false: Pods stay"]}


def test_a_job_creates_its_parallel_pods_until_the_limit_is_exceeded():
    template = {
        "spec": {
            "restartPolicy": "Never",
            "containers": [{"name": "a", "image": "busybox", "args": ["sh", "-c", "sleep 20; exit 1"]}],
        }
    }
    spec = {"backoffLimit": 2, "completions": 4, "parallelism": 2, "template": template}

    async def body(cluster):
        await cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "work"}, "spec": spec})
        await cluster.run_for(120)
        assert len(cluster.pods()) <= 3, "A Job creates at most backoffLimit + 1 Pods"

    assert "as its parallelism allows" in text_of(stops_after(body)[-2])


@pytest.mark.parametrize("idle_seconds", [0, 5])
def test_the_scaling_that_sets_up_a_test_is_no_reason(idle_seconds):
    async def body(cluster):
        await cluster.run_for(idle_seconds)
        await cluster.apply(workload(2))
        await cluster.kubectl("scale deployment/web --replicas=3")
        await cluster.run_for(15)
        await cluster.kubectl("drain node-1")
        await cluster.run_for(10)
        await cluster.kubectl("uncordon node-1")
        await cluster.run_for(20)
        assert len(set(nodes_of(cluster))) == 3, "Two replicas share a node"

    cause = stops_after(body)[-2]
    assert "does not move running Pods" in cause.words.say
    assert "kubectl changed" not in text_of(cause)


def test_what_the_last_manifest_changes_follows_the_decision_that_it_causes():
    async def body(cluster):
        await cluster.apply(workload(1))
        await cluster.run_for(10)
        await cluster.apply(workload(1, nodeSelector={"disk": "ssd"}))
        await cluster.run_for(10)
        assert all(pod.object["spec"].get("nodeName") for pod in cluster.pods()), "The test changes the nodeSelector"

    cause = stops_after(body)[-2].words
    assert "disk=ssd" in cause.say
    assert "The test changes" not in cause.say


def test_a_command_shows_a_few_fields_of_its_manifests_and_first_those_that_the_claim_names():
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "web"}}}
    preferred = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 50, "podAffinityTerm": term}]}
    container = {"name": "web", "image": "nginx", "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}}}

    async def body(cluster):
        affinity = {"podAffinity": preferred, "podAntiAffinity": preferred}
        await cluster.apply(workload(4, affinity=affinity, containers=[container]))
        await cluster.run_for(10)
        assert len(set(nodes_of(cluster))) == 4, "There is not enough memory"

    assert stops_after(body)[0].words.note == (
        "Deployment web has `replicas: 4`, `affinity.podAffinity.preferred…topologyKey: kubernetes.io/hostname`, "
        "`affinity.podAffinity.preferred…weight: 50` and "
        "`affinity.podAntiAffinity.preferred…topologyKey: kubernetes.io/hostname`. "
        "Container web of Deployment web has `resources.requests.memory: 64Mi`. The test sets 5 more fields."
    )


def test_a_command_that_changes_many_objects_shows_a_few_fields_in_all():
    def config_maps(value):
        data = dict.fromkeys("abc", value)
        return [
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": each}, "data": data} for each in "uvwxyz"
        ]

    async def body(cluster):
        await cluster.apply(workload(1), *config_maps("old"))
        await cluster.run_for(5)
        await cluster.apply(*config_maps("new"))
        await cluster.run_for(5)
        assert not cluster.pods()

    note = next(stop.words.note for stop in stops_after(body) if stop.seconds >= 5)
    assert note.count("old → new") == 4
    assert note.endswith("The test also changes 2 other objects.")


def test_a_remedy_keeps_the_fix_that_follows_its_first_sentence():
    async def body(cluster):
        await cluster.kubectl("create job work --image=busybox -- false")
        await cluster.run_for(900)
        assert cluster.get(JOBS, "default/work").object["status"]["failed"] <= 6, "It exceeds backoffLimit"

    note = stops_after(body)[-2].words.note
    assert "Possible fix: A failed Job is never retried. Fix the cause, then delete the Job and create it again" in note


def test_a_deletion_is_the_reason_before_its_controller_reacts():
    steps = [
        {"at": "0s", "kubectl": "create deployment web --image=nginx --replicas=2"},
        {"at": "10s", "kubectl": "delete pods -l app=web --wait=false"},
    ]
    state = {"desired": 2, "updated": 2, "pods": 1, "ready": 1, "terminating": 1}
    counterexample = {"property": "Two Pods are ready", "state": {"Deployment/web": state}, "readObjects": ["Pod"]}
    spec = {"title": "Deletion", "until": "10s", "steps": steps, "counterexample": counterexample}
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "belief"}, "spec": spec}
    SAVED.mkdir(parents=True)
    (SAVED / "scenario.yaml").write_text(json.dumps(scenario))
    cause = saved_stops()[-2]
    assert "has deleted Pod" in cause.words.say
    assert "nothing to reconcile" not in text_of(cause)
    assert "2 of 2" not in text_of(cause)
