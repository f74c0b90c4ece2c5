"""An answer about a failing container leads with the evidence, and its advice fits that."""

import pytest

from kubesim.cluster import SimCluster
from tests.explained import ask, said, stated

pytestmark = pytest.mark.cluster(nodes=1)
FILES = {"volumes": [{"name": "files", "configMap": {"name": "files"}}]}
DATA = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
LOOPBACK_SERVER = ["python", "-m", "http.server", "8000", "--bind", "127.0.0.1"]


def pod(name, spec=None, **container):
    containers = [{"name": "main", "image": "busybox", **container}]
    spec = {"containers": containers, "terminationGracePeriodSeconds": 1, **(spec or {})}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def script(text):
    return {"command": ["sh", "-c", text]}


def mount(path, name="files"):
    return {"volumeMounts": [{"name": name, "mountPath": path}]}


def get(port, path="/"):
    return {"httpGet": {"port": port, "path": path}}


MIGRATION = {"name": "migrate", "image": "busybox", **script("echo 'ERROR: no db'; echo bye; exit 3")}
# A Pod, a part of the first line, a part of any reason, and a part of the only remedy ("" if there is none).
FAILURES = [
    (pod("db", image="postgres:16"), 'logged "Error: Database is uninitialized', "POSTGRES_PASSWORD", ""),
    (pod("init", {"initContainers": [MIGRATION]}), 'code 3 after it logged "ERROR: no db"', "\nbye", ""),
    (pod("named", FILES, **script("echo cannot use /s; exit 1"), **mount("/s")), 'logged "cannot use /s"', "", ""),
    (pod("silent", **script("exit 4")), "exited with code 4.", "CrashLoopBackOff", "kubectl logs"),
    (pod("colour", **script(r"printf '\033[31mboom\033[0m\007\n'; exit 1")), 'logged "boom".', "", ""),
    (pod("line", command=["sleep 60"]), 'has "sleep 60" as one item', "", '["sleep", "60"]'),
    (pod("option", image="nginx", command=["-g"]), "replaces the image's entrypoint", "", "`args`"),
    (pod("bash", command=["bash"]), 'cannot execute "bash"', "", ""),
    (pod("split", command=["sh", "-c", "sleep", "60"]), "missing operand", 'runs only "sleep"', "one item"),
    (pod("dashes", command=["sh", "-c", "--"], args=["echo boom; exit 1"]), 'logged "boom"', "", ""),
    (pod("strict", command=["sh", "-ec", "sleep", "60"]), "missing operand", 'runs only "sleep"', "one item"),
    (pod("joined", command=["sh -c", "sleep 5"]), "as one item", "", '["sh", "-c", "sleep 5"]'),
    (pod("idle", image="ubuntu"), "it has no command", "restartPolicy Always", "keeps running"),
    (pod("hidden", FILES, image="nginx", **mount("/etc/nginx")), "nginx.conf", "hides the image's", "subPath"),
    (pod("file", FILES, image="nginx", **mount("/etc/nginx/nginx.conf")), "puts a directory", "", "subPath"),
    (pod("mode", FILES, command=["/s/run.sh"], **mount("/s")), "permission denied", "not executable", "defaultMode"),
    (pod("key", FILES, **script("cat /s/app.yaml"), **mount("/s")), "/s/app.yaml", "contains only run.sh", ""),
    (pod("write", FILES, **script("touch /s/x"), **mount("/s")), "Read-only", "always read-only", ""),
    (pod("root", image="nginx", securityContext={"readOnlyRootFilesystem": True}), "Read-only", "", "emptyDir"),
    (pod("user", image="nginx", securityContext={"runAsUser": 1000}), "Permission denied", "user 1000", ""),
    (pod("port", image="nginx", livenessProbe=get(8080)), "8080, and the Pod listens on port 80", "", "use the port"),
    (pod("path", image="nginx", readinessProbe=get(80, "/up")), "/up on port 80 returns HTTP 404", "", "path"),
    (
        pod("slow", image="nginx", livenessProbe=get(80), **script("sleep 50; nginx -g 'daemon off;'")),
        "after its start, because its liveness probe failed",
        "never passed",
        "startupProbe",
    ),
    (
        pod("loopback", image="python:3.12", command=LOOPBACK_SERVER, readinessProbe=get(8000)),
        "only at 127.0.0.1",
        "",
        "0.0.0.0",
    ),
]


async def test_the_answer_leads_with_the_evidence_and_has_only_fitting_advice(cluster: SimCluster) -> None:
    await cluster.kubectl("create configmap files --from-literal=run.sh=true")
    for manifest, *_ in FAILURES:
        await cluster.apply(manifest)
    await cluster.run_for(115)
    for manifest, lead, fact, remedy in FAILURES:
        answer = ask(cluster, f"pod/{manifest['metadata']['name']}")
        assert lead in answer["reasons"][0].partition("\n")[0], answer["reasons"]
        assert fact in "\n".join(answer["reasons"]), answer["reasons"]
        assert [remedy in each for each in answer["remedies"]] == [True] * bool(remedy), (lead, answer["remedies"])


async def test_a_mount_is_not_blamed_for_an_error_in_a_mounted_file(cluster: SimCluster) -> None:
    data = {"default.conf": "server { location / { proxy_pass http://backend; } }", "run.sh": "true\nno-such-tool\n"}
    await cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "files"}, "data": data})
    await cluster.apply(pod("proxy", FILES, image="nginx", **mount("/etc/nginx/conf.d")))
    await cluster.apply(pod("tool", FILES, command=["sh", "/s/run.sh"], **mount("/s")))
    await cluster.run_for(50)
    for name in ("pod/proxy", "pod/tool"):
        assert "not found" in said(cluster, name)
        assert "hides" not in said(cluster, name)


async def test_an_owner_and_a_service_quote_the_log_of_their_pods_once(cluster: SimCluster) -> None:
    failing = "--image=busybox -- sh -c 'date; cat /nope'"
    await cluster.kubectl(f"create deployment web --replicas=2 {failing}")
    await cluster.kubectl("expose deployment web --port=80")
    await cluster.kubectl(f"create job sums {failing}")
    await cluster.run_for(55)
    for name in ("deploy/web", "svc/web", "job/sums"):
        reasons = ask(cluster, name)["reasons"]
        assert ["can't open '/nope'" in each for each in reasons] == [True] + [False] * (len(reasons) - 1)


async def test_a_decision_does_not_contain_a_variable_from_a_secret(cluster: SimCluster) -> None:
    await cluster.kubectl("create secret generic login --from-literal=PASSWORD=hunter2")
    variable = {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "login", "key": "PASSWORD"}}}
    failing = script("echo $(hostname) rejects $PASSWORD; exit 1")
    await cluster.apply(pod("all", envFrom=[{"secretRef": {"name": "login"}}], **failing))
    await cluster.apply(pod("one", env=[variable], **failing))
    await cluster.run_for(8)
    for name in ("all", "one"):
        stated(ask(cluster, f"pod/{name}"), "kubelet.container.crash-loop", log=[f"{name} rejects ***"])


@pytest.mark.parametrize(("path", "is_lost"), [("/srv/table", True), ("/data/table", False), ("/tmp/table", False)])
async def test_a_file_beside_the_pvc_is_reported_as_lost(cluster: SimCluster, path: str, is_lost: bool) -> None:
    size = {"storage": "1Gi"}
    for kind, spec in (
        ("PersistentVolume", {"capacity": size, "hostPath": {"path": "/mnt/data"}}),
        ("PersistentVolumeClaim", {"resources": {"requests": size}}),
    ):
        await cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": "data"}, "spec": STORAGE | spec})
    manifest = pod("db", DATA, command=["sleep", "999"], **mount("/data", "data"))
    await cluster.apply(manifest)
    await cluster.run_for(30)
    await cluster.kubectl(f"exec db -- sh -c 'mkdir -p /srv; echo 1 > {path}'")
    await cluster.kubectl("delete pod db")
    await cluster.run_for(10)
    await cluster.apply(manifest)
    await cluster.run_for(10)
    for name in ("pod/db", "pvc/data"):
        assert (f"wrote {path} outside its volumes: PVC data was mounted at /data" in said(cluster, name)) == is_lost
