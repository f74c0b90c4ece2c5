"""Every entry point has the same cluster, apart from the differences in docs/reference/defaults.md."""

import asyncio

import pytest

from kubesim.cli.cluster.start import with_new_defaults
from kubesim.cluster import ADMIN, SimCluster
from kubesim.compare.real_cluster.components import Node
from kubesim.kubectl.manifests import parse_manifests
from kubesim.kubelet import NodeConfig
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.goal_shell import run_within, shell_on
from kubesim.lessons.exercise.trial import attempt_at
from kubesim.notebook import Cluster
from kubesim.scenario import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import Tasks, run
from kubesim.site.browser.journal import Start
from kubesim.testing import simulate
from kubesim.testing.applications.installing.nodes import ClusterShape
from kubesim.testing.applications.searching.environment import Environment
from kubesim.testing.test_run.world import World
from tests.serve.daemon.service import serve
from tests.site.browser.page import Page

SCRIPT = """\
waiting() { kubectl get pod $1 -o jsonpath='{..waiting.reason}' | grep -q Image && echo fails || echo runs; }
volume() {
kubectl apply -f - >/dev/null <<END
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeName: $2,
 containers: [{name: app, image: nginx, volumeMounts: [{name: data, mountPath: /data}]}],
 volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
END
}
kubectl apply -f - >/dev/null <<END
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: no-dns},
 spec: {podSelector: {matchLabels: {run: reader}}, policyTypes: [Egress], egress: [{ports: [{port: 80}]}]}}
END
kubectl run missing --image=nginx:1.161 >/dev/null
kubectl run unpushed --image=myapp >/dev/null
kubectl run loaded --image=myapp:v2 >/dev/null
kubectl run web --image=nginx --port=80 --expose >/dev/null
volume writer node-1
volume reader node-2
sleep 40
for pod in missing unpushed loaded; do echo $pod: $(waiting $pod); done
echo claim: $(kubectl get pvc data -o jsonpath='{.status.phase}')
kubectl exec writer -- sh -c 'echo follows > /data/note' 2>/dev/null
echo data: $(kubectl exec reader -- cat /data/note 2>/dev/null)
lookup() { kubectl exec reader -- curl -sf -m 30 http://web >/dev/null 2>&1 && echo resolves || echo blocked; }
echo name: $(lookup)
kubectl label pod reader run=reader >/dev/null
sleep 2
echo egress: $(lookup)
echo role: $(kubectl get clusterrole view -o name)
kubectl create deployment many --image=nginx --replicas=80 >/dev/null
sleep 1
echo limited: $(test $(kubectl get pods -l app=many -o name | wc -l) -le 60 && echo yes || echo no)
"""
RESULTS = {
    "missing": "fails",
    "unpushed": "fails",
    "loaded": "runs",
    "claim": "Bound",
    "data": "follows",
    "name": "resolves",
    "egress": "blocked",
    "role": "clusterrole.rbac.authorization.k8s.io/view",
    "limited": "yes",
}
OF_THE_CONTROL_PLANE = ("claim", "role", "limited")
OF_IMAGES = ("missing", "unpushed", "loaded")
SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: empty}
spec: {title: Empty, until: 1s, steps: [{say: Nothing happens.}]}
"""
EXERCISE = """
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: empty}
spec:
  title: Empty
  question: Create the ConfigMap done.
  because: It exists.
  solution: [create configmap done]
  hints: [Use kubectl.]
  expect: [{say: created, eventually: {get: configmap/done}}]
"""
APPLICATION = """
{apiVersion: apps/v1, kind: Deployment, metadata: {name: shop}, spec: {selector: {matchLabels: {app: shop}},
 template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: shop, image: nginx}]}}}}
"""


async def output_on(cluster):
    return (await run_within(shell_on(cluster), SCRIPT, 600)).stdout


def output_in(context):
    async def main():
        async with context() as cluster:
            return await output_on(getattr(cluster, "cluster", cluster))

    return run(main)


def in_python(_):
    return output_in(SimCluster)


def in_a_test(_):
    world = World({"seed": 1})
    try:
        return world.run(output_on(world.cluster))
    finally:
        world.close()


def in_a_notebook(_):
    with Cluster() as cluster:
        return cluster.run(output_on, cluster.simulated)


def in_a_scenario(directory):
    (directory / "scenario.yaml").write_text(SCENARIO)
    return output_in(lambda: ScenarioRun(load_scenario(directory / "scenario.yaml"), print).cluster)


def in_an_exercise(directory):
    (directory / "exercise.yaml").write_text(EXERCISE)
    return output_in(lambda: attempt_at(load_exercise(directory / "exercise.yaml"), None, {}))


def after_start(directory):
    profile = Profile(directory, "new")
    profile.save(with_new_defaults(Settings()))
    return serve(profile, lambda running: running.type(SCRIPT))


def in_the_browser(directory):
    page = Page(directory, Start())
    try:
        page.ask("write", path="script.sh", text=SCRIPT)
        return page.type("sh script.sh")
    finally:
        page.tab.close()


def in_simulate(_):
    outputs = []

    @simulate(explore=None)
    async def test(cluster):
        outputs.append(await output_on(cluster))

    test()
    return outputs[0]


def in_an_application_test(directory):
    objects = [each.object for each in parse_manifests(APPLICATION)]
    return output_in(Environment(objects, ClusterShape(), directory).started)


def with_component_kubelet(_):
    async def main():
        async with SimCluster(0) as cluster, Tasks("node") as tasks:
            node = Node(cluster.sim, cluster.client_for("node", ADMIN).transport, NodeConfig("node-1"), "plausible")
            node._client.credential = ADMIN
            tasks.spawn(node.runtime.run(), "runtime")
            tasks.spawn(node.run_kubelet(), "kubelet")
            await asyncio.sleep(10)
            return await output_on(cluster)

    return run(main)


@pytest.mark.parametrize(
    ("entry_point", "names"),
    [
        (in_python, RESULTS),
        (in_a_test, RESULTS),
        (in_a_notebook, RESULTS),
        (in_a_scenario, RESULTS),
        (in_an_exercise, RESULTS),
        (after_start, RESULTS),
        (in_the_browser, RESULTS),
        (in_simulate, OF_THE_CONTROL_PLANE),  # Its containers are hollow.
        (in_an_application_test, ("role", "limited")),  # It assumes storage, and checks images in the manifests.
        (with_component_kubelet, OF_IMAGES),  # Everything else belongs to the cluster that it joins.
    ],
)
def test_one_script_has_the_same_results(entry_point, names, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    results = dict(line.partition(": ")[::2] for line in entry_point(tmp_path).splitlines())
    assert {name: results.get(name) for name in names} == {name: RESULTS[name] for name in names}
