"""Manifests that a student exported from a cluster, or submitted with a backup."""

from kubesim.api.resources import PODS, SERVICES
from kubesim.grading.submissions.manifests import overriding_files, without_cluster_state
from kubesim.kubectl.manifests import parse_manifests

CLAIM = b"""
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, uid: a1, finalizers: [example.com/keep]}
spec: {volumeName: %s}
"""


def config_map(name, value):
    return f"---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}}}, data: {{a: {value}}}}}\n".encode()


async def test_an_export_can_be_applied_to_other_objects_with_the_same_names(cluster, tmp_path):
    commands = (
        "create deployment web --image=nginx",
        "expose deployment web --port=80",
        "create job once --image=nginx",
        "run alone --image=nginx",
    )
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(10)
    exported = "\n".join(await cluster.kubectl.run("get deploy/web svc/web job/once pod/alone -o yaml"))
    await cluster.kubectl.run("delete deploy/web svc/web job/once pod/alone")
    await cluster.run_for(60)
    for command in commands[:2]:
        await cluster.kubectl.run(command)
    path = tmp_path / "all.yaml"
    path.write_bytes(without_cluster_state(exported.replace("targetPort: 80", "targetPort: 81").encode()))
    await cluster.kubectl.run(f"apply -f {path}")
    await cluster.run_for(60)
    assert [each.object["spec"]["ports"][0]["targetPort"] for each in cluster.all(SERVICES) if each.name == "web"] == [
        81
    ]
    assert [pod.object["status"]["phase"] for pod in cluster.all(PODS)] == ["Running"] * 3


def test_a_claim_keeps_its_finalizers_and_a_volume_that_the_student_chose():
    provisioned, chosen = (
        parse_manifests(without_cluster_state(CLAIM % name).decode(), "")[0].object for name in (b"pvc-a1", b"disk")
    )
    assert (provisioned["spec"], chosen["spec"]) == ({}, {"volumeName": "disk"})
    assert chosen["metadata"] == {"name": "data", "finalizers": ["example.com/keep"]}


def test_written_and_invalid_manifests_are_unchanged():
    aliases = "".join(f"k{n + 1}: &a{n + 1} [*a{n}, *a{n}, *a{n}]\n" for n in range(40))
    pod = b"apiVersion: v1\nkind: Pod\nmetadata: {name: a, uid: b}\n"
    files = [config_map("a", "b"), b"kind: [", b"\xff", pod + b"spec: 3", pod + b"k: &a0 x\n" + aliases.encode()]
    assert list(map(without_cluster_state, files)) == files


def test_a_file_overrides_another_only_if_it_differs_and_adds_no_object():
    files = {
        "a.yaml": config_map("a", "new"),
        "a_copy.yaml": config_map("a", "new"),
        "b.yaml": config_map("b", "new"),
        "b_old.yaml": config_map("b", "old"),
        "more.yaml": config_map("a", "old") + config_map("c", "new"),
    }
    assert list(overriding_files(files)) == [["b_old.yaml"]]


def test_an_export_omits_the_objects_that_its_controllers_create():
    job = b"{apiVersion: batch/v1, kind: Job, metadata: {name: a, uid: j}}\n---\n"
    pod = b"{apiVersion: v1, kind: Pod, metadata: {name: a, uid: p, ownerReferences: [{uid: j, controller: true}]}}"
    assert [b"kind: Pod" in without_cluster_state(content) for content in (pod, job + pod)] == [True, False]
