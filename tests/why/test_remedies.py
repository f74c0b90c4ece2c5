"""`why` advises only what fixes the root cause, and does not explain an old failure with today's objects."""

import json

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods
from kubesim.kubelet import NodeConfig
from kubesim.lessons.exercise.goal_shell import run_within, shell_on
from kubesim.serve.control.components import switch
from kubesim.serve.control.why import explain_object

WEB = ("create deployment web --image=nginx", "expose deployment web --port=80")

pytestmark = pytest.mark.cluster(nodes=1)


async def run_all(cluster, *commands, seconds=40):
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(seconds)


async def explain(cluster, wanted):
    summary = (await explain_object(cluster, {"object": wanted}))["summary"]
    return " ".join([summary["headline"], *summary["reasons"]]), summary["remedies"]


async def problems(cluster):
    return (await explain_object(cluster, {}))["problems"]


def visit(path):
    return f"exec deploy/web -- curl -s -H 'Host: a.test' ingress-nginx-controller.ingress-nginx{path}"


async def test_a_request_from_before_a_repair_is_explained_with_the_objects_of_its_time(cluster):
    await Addons(cluster).enable("ingress")
    await run_all(cluster, *WEB, "create ingress web --rule=a.test/shop*=web:8080")
    await run_all(cluster, visit("/shop"), "delete ingress web", "create ingress web --rule=a.test/shop*=web:80")
    text, _ = await explain(cluster, "ingress/web")
    assert "at that time: Service web has no port 8080" in text
    assert "no ready endpoints" not in text

    await run_all(cluster, visit("/shop"), "annotate ingress web nginx.ingress.kubernetes.io/rewrite-target=/")
    await run_all(cluster, visit("/favicon.ico"), seconds=1)
    text, remedies = await explain(cluster, "ingress/web")
    assert "at that time: Ingress web passes the path on unchanged" in text
    assert (remedies, await problems(cluster)) == ([], [])


async def test_a_crash_is_dated_at_the_exit_and_not_at_the_restart(cluster):
    await run_all(cluster, "create deployment app --image=busybox -- sh -c 'wget -qO- web && sleep 1d'", seconds=340)
    await run_all(cluster, *WEB, seconds=340)
    text, _ = await explain(cluster, "deploy/app")
    assert "ready. 6 min" in text
    assert "restarted it 1 min" in text


async def test_a_database_that_is_still_starting_has_no_wrong_address(cluster):
    await run_all(cluster, "run client --image=postgres -- sleep 1d")
    await run_all(cluster, "run db --image=postgres --env=POSTGRES_PASSWORD=a --port=5432 --expose", seconds=3)
    for source, host in (("client", "db"), ("db", "localhost")):
        await cluster.kubectl.run(f"exec {source} -- sh -c 'pg_isready -h {host}; true'")
        text, _ = await explain(cluster, f"pod/{source}")
        assert "still starting" in text
        assert "targetPort" not in text
        assert "that Pod itself" not in text
    answer = await explain_object(cluster, {})
    assert (answer["problems"], answer["progressing"]) == ([], ["pod/db"])


@pytest.mark.cluster(nodes=2)
async def test_a_service_can_lead_to_a_starting_program_before_the_status_shows_its_container(cluster):
    database = {"name": "db", "image": "postgres", "env": [{"name": "POSTGRES_PASSWORD", "value": "a"}]}
    setup = {"name": "setup", "image": "postgres", "command": ["sleep", "30"]}
    spec = {"nodeName": "node-2", "initContainers": [setup], "containers": [database]}
    await run_all(cluster, "cordon node-2", "run client --image=postgres -- sleep 1d")
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db"}, "spec": spec})
    publish = """patch service db -p '{"spec": {"publishNotReadyAddresses": true}}'"""
    await run_all(cluster, "label pod db app=db", "expose pod db --port=5432", publish, seconds=25)
    cluster.faults.partition("kubelet/node-2", "apiserver")
    await cluster.kubectl.run("exec client -- sh -c 'sleep 10; pg_isready -h db; true'")
    text, _ = await explain(cluster, "service/db")
    assert "still starting" in text
    cluster.faults.repair("kubelet/node-2", "apiserver")


async def test_an_image_that_is_on_the_node_needs_another_pull_policy(cluster):
    await run_all(cluster, "run first --image=shop:dev")
    await run_all(cluster, "run shop --image=shop:dev --image-pull-policy=Always", "run typo --image=ngnix")
    text, [remedy] = await explain(cluster, "pod/shop")
    assert "already on node-1" in text
    assert "IfNotPresent" in remedy
    _, [remedy] = await explain(cluster, "pod/typo")
    assert "name and tag" in remedy


async def test_an_hpa_names_a_foreign_pod_and_an_assumed_cost(cluster):
    await Addons(cluster).enable("metrics-server")
    await run_all(
        cluster,
        "create deployment shop --image=shop:1 --port=5000 --replicas=2",
        "set resources deployment shop --requests=cpu=200m",
        "expose deployment shop",
        "run migrate --image=busybox --labels=app=shop --restart=Never -- true",
        "autoscale deployment shop --min=2 --max=3",
        seconds=150,
    )
    _, [remedy] = await explain(cluster, "hpa/shop")
    assert remedy.startswith("Delete the finished Pod migrate")
    await run_all(cluster, "delete pod migrate", "run load --image=busybox -- sleep 1d", seconds=300)
    assert "assumes" not in (await explain(cluster, "hpa/shop"))[0]
    await cluster.kubectl.run("exec load -- wget -qO- shop:5000")
    for wanted in ("hpa/shop", "deploy/shop"):
        _, [remedy] = await explain(cluster, wanted)
        assert "requestCpu" in remedy


@pytest.mark.parametrize("image", ["shop:1", "nginx"])
async def test_one_wget_loop_scales_an_hpa(cluster, image):
    await Addons(cluster).enable("metrics-server")
    await run_all(
        cluster,
        f"create deployment shop --image={image} --port=80 --replicas=2",
        "set resources deployment shop --requests=cpu=100m --limits=cpu=200m",
        "expose deployment shop",
        "autoscale deployment shop --min=2 --max=6 --cpu=50%",
    )
    await run_all(cluster, "run load --image=busybox -- sh -c 'while true; do wget -qO /dev/null shop; done'")
    assert len(cluster.pods("shop")) > 2


@pytest.mark.cluster(nodes=1, extra_config={"metrics-server.metric-resolution": "60s"})
async def test_an_hpa_names_the_assumed_cost_while_a_slow_scrape_still_shows_it(cluster):
    await Addons(cluster).enable("metrics-server")
    await run_all(cluster, WEB[0], "set resources deployment web --requests=cpu=10m", WEB[1], seconds=0)
    await run_all(cluster, "autoscale deployment web --max=1", seconds=121)
    await run_all(cluster, "exec deploy/web -- sh -c 'for n in $(seq 200); do curl -s web; done'", seconds=90)
    assert "cpu: 180%/80%" in await cluster.kubectl("get hpa")
    assert "costs 5 ms" in (await explain(cluster, "hpa/web"))[0]


async def test_an_hpa_names_the_assumed_cost_while_it_stabilizes(cluster):
    await Addons(cluster).enable("metrics-server")
    await run_all(cluster, f"{WEB[0]} --replicas=3", "set resources deployment web --requests=cpu=100m", WEB[1])
    await run_all(cluster, "autoscale deployment web --max=3", "exec deploy/web -- curl -s web", seconds=120)
    text, [remedy] = await explain(cluster, "hpa/web")
    assert "costs 5 ms" in text
    assert "stabilizationWindowSeconds" in remedy


@pytest.mark.cluster(nodes=3)
@pytest.mark.parametrize("is_drained", [False, True])
async def test_pods_are_not_moved_back_to_a_recovered_node(cluster, is_drained):
    await run_all(cluster, f"{WEB[0]} --replicas=3")
    if is_drained:
        await run_all(cluster, "drain node-3")
    else:
        cluster.faults.crash("node-3")
        await cluster.run_for(420)
    await run_all(cluster, "create deployment later --image=nginx")
    assert "Pods back" not in (await explain(cluster, "deploy/web"))[0]
    if not is_drained:
        cluster.faults.restart("node-3")
    await run_all(cluster, "uncordon node-3")
    text, [remedy] = await explain(cluster, "deploy/web")
    assert "Node node-3 is schedulable again, but the scheduler does not move running Pods back" in text
    assert "rollout restart" in remedy
    assert "Pods back" not in (await explain(cluster, "deploy/later"))[0]
    await run_all(cluster, "rollout restart deploy/web")
    assert "Pods back" not in (await explain(cluster, "deploy/web"))[0]


async def test_a_local_external_traffic_policy_does_not_apply_to_pods(cluster):
    await run_all(cluster, WEB[0], f"{WEB[1]} --type=NodePort")
    assert "TrafficPolicy" not in (await explain(cluster, "service/web"))[0]
    patch = """patch service web -p '{"spec": {"externalTrafficPolicy": "Local"}}'"""
    await run_all(cluster, patch, "exec deploy/web -- curl -s web")
    assert "applies only to traffic from outside the cluster" in (await explain(cluster, "service/web"))[0]


async def test_a_rollout_without_room_for_a_surge_finishes_with_the_remedy(cluster):
    await run_all(cluster, WEB[0], "set resources deployment web --requests=memory=2500Mi")
    await run_all(cluster, "set image deployment/web nginx=nginx:1.28")
    text, [remedy] = await explain(cluster, "deploy/web")
    assert "holds the memory" in text
    assert "maxUnavailable to 1 and maxSurge to 0" in remedy
    patch = '{"spec": {"strategy": {"rollingUpdate": {"maxUnavailable": 1, "maxSurge": 0}}}}'
    await run_all(cluster, f"patch deployment web -p '{patch}'")
    assert await problems(cluster) == []


async def test_the_consequences_of_a_stopped_kubelet_have_no_remedies(cluster):
    await run_all(cluster, "create deployment old --image=nginx")
    await cluster.faults.stop("kubelet/node-1")
    await cluster.run_for(90)
    await run_all(cluster, *WEB)
    for wanted in ("deploy/web", "deploy/old", "service/web", "node/node-1"):
        _, remedies = await explain(cluster, wanted)
        assert remedies == ["Start kubelet/node-1 again: `kubesim component start kubelet node-1`."], wanted


@pytest.mark.parametrize("seconds_since_boot", [0, 0.2, 20])
async def test_a_scheduler_without_its_manifest_has_not_crashed(seconds_since_boot):
    pods = ControlPlanePods(NodeConfig("node-1"), needs_node=True)
    cluster = SimCluster(nodes=[pods.node])
    pods.follow(cluster)
    async with cluster:
        await cluster.run_for(20)
        await cluster.faults.stop("node-1")
        cluster.faults.restart("node-1")
        await cluster.run_for(seconds_since_boot)
        move = "kubesim ssh node-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /tmp/"
        assert (await run_within(shell_on(cluster), move, 10)).code == 0
        await cluster.run_for(60)
        await run_all(cluster, "run web --image=nginx")
        text, [remedy] = await explain(cluster, "pod/web")
    assert "kube-scheduler.yaml is missing on node-1" in text
    assert remedy.startswith("Put that file back")


async def test_names_and_paths_from_a_secret_are_masked(cluster):
    values = ("A=private-1", "B=http://private-2:81/a", "C=http://web/hooks/private-3", "D=192.0.2.77")
    await run_all(
        cluster,
        *WEB,
        f"create secret generic db {' '.join(f'--from-literal={each}' for each in values)}",
        "set env deployment/web --from=secret/db",
    )
    await cluster.kubectl.run("exec deploy/web -- sh -c 'for to in $A $B $C $D public; do curl -m1 $to; done; true'")
    assert len(cluster.sim.trace.attempts) == 5
    for text in (str(cluster.sim.trace.attempts), str(await problems(cluster))):
        assert "private" not in text
        assert "192.0.2.77" not in text
        assert "public" in text


async def test_a_secret_is_masked_in_a_longer_url_and_for_any_kind_of_sender(cluster):
    values = ("A=1234:private-1", "B=http://private-2/a", "C=http://web/private-3", f"D=private-4{'x' * 300}")
    values += (f"E=http://web/private-5{'x' * 300}", "F=web.default.private-6.com", "G=private-7:5432")
    await run_all(cluster, *WEB, f"create secret generic db {' '.join(f'--from-literal={each}' for each in values)}")

    def container(script):
        source = {"secretRef": {"name": "db"}}
        return {"name": "c", "image": "busybox", "command": ["sh", "-c", script], "envFrom": [source]}

    urls = "sleep 5; wget web/bot$A; nslookup private-2; wget $C/more; wget web/token/$D"
    urls += "; wget $E; wget $F; nslookup private-7"
    specs = {
        "urls": {"containers": [container(urls)]},
        "early": {"containers": [container("wget web/early/$A")]},
        "host": {"containers": [container("sleep 5; wget $WEB_SERVICE_HOST/host/$A")], "hostNetwork": True},
        "debugged": {"containers": [{"name": "web", "image": "nginx"}]},
    }
    for name, spec in specs.items():
        await cluster.client.create(
            PODS, {"metadata": {"name": name}, "spec": {**spec, "restartPolicy": "Never"}}, "default"
        )
    debugger = {"spec": {"ephemeralContainers": [container("sleep 5; wget web/debug/$A")]}}
    await cluster.client.patch(PODS, "debugged", debugger, "default", subresource="ephemeralcontainers")
    await cluster.run_for(30)
    targets = [each.fields["host"] + each.fields.get("path", "") for each in cluster.sim.trace.attempts]
    assert "private" not in " ".join(targets), " ".join(targets)
    assert len(targets) == 10


@pytest.mark.parametrize("is_graceful", [True, False])
async def test_a_control_plane_that_stopped_with_its_node_needs_only_that_node(is_graceful):
    pods = ControlPlanePods(NodeConfig("node-1"), needs_node=True)
    cluster = SimCluster(nodes=[pods.node, NodeConfig("node-2")])
    pods.follow(cluster)
    remedy = "Start node-1 again: `kubesim node start node-1`."
    async with cluster:
        await run_all(cluster, *WEB, "scale deployment web --replicas=2")
        if is_graceful:
            await cluster.faults.stop("node-1")
        else:
            cluster.faults.crash("node-1")
        await cluster.run_for(70)
        assert [each["remedy"] for each in await problems(cluster)] == [remedy]
        for wanted in ("web", "deploy/web", "service/web", "node/node-1", "node/node-2"):
            text, remedies = await explain(cluster, wanted)
            assert text.count("Node node-1, which runs the control plane") == 1, text
            assert remedies == [remedy], wanted
        cluster.faults.restart("node-1")
        await cluster.run_for(90)
        assert await problems(cluster) == []


@pytest.mark.parametrize("component", ["etcd", "apiserver"])
async def test_a_kubelet_is_not_the_cause_while_the_api_is_down(cluster, component):
    remedy = f"Start {component} again: `kubesim component start {component}`."
    await run_all(cluster, *WEB)
    await switch(cluster, None, component, "stop", {})
    for seconds in (1, 70):
        await cluster.run_for(seconds)
        assert [each["remedy"] for each in await problems(cluster)] == [remedy]
        assert (await explain(cluster, "deploy/web"))[1] == [remedy]
    await switch(cluster, None, component, "start", {})
    await cluster.run_for(90)
    assert await problems(cluster) == []


async def test_a_server_that_daemonizes_must_run_in_the_foreground(cluster):
    cases = {
        "command": ("nginx --command -- nginx", "without `daemon off;`"),
        "args": ("nginx -- nginx", "without `daemon off;`"),
        "script": ("nginx -- sh -c 'echo start; /usr/sbin/nginx'", "without `daemon off;`"),
        "service": ("nginx -- sh -c 'service nginx start'", "in the background"),
        "redis": ("redis -- --daemonize yes", "in the background"),
        "exec": ("nginx -- sh -ec 'nginx -t && exec nginx'", "without `daemon off;`"),
        "version": ("nginx -- nginx -v", "did not crash"),
        "check": ("nginx -- nginx -t", "did not crash"),
    }
    await run_all(cluster, *(f"run {name} --image={arguments}" for name, (arguments, _) in cases.items()))
    for name, (_, expected) in cases.items():
        text, [remedy] = await explain(cluster, f"pod/{name}")
        assert expected in text
        assert "foreground" in remedy


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_etcd_is_a_problem_only_without_a_quorum(cluster):
    first, second, _ = cluster.etcd.cluster.processes()
    await cluster.faults.stop(first.name)
    assert await problems(cluster) == []
    await cluster.faults.stop(second.name)
    [problem] = await problems(cluster)
    assert problem["cause"].startswith("etcd has no quorum")
    await switch(cluster, None, "etcd", "start", {})
    await cluster.run_for(20)
    assert await problems(cluster) == []


@pytest.mark.cluster(nodes=1)
async def test_a_pod_without_an_accessible_local_volume_needs_a_volume_and_not_a_consumer(cluster):
    storage = {"storageClassName": "local", "accessModes": ["ReadWriteOnce"]}
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-2"]}]}
    local = {"local": {"path": "/data"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "local"}}]
    specs = {
        "PersistentVolume": {**storage, **local, "capacity": {"storage": "1Gi"}},
        "PersistentVolumeClaim": {**storage, "resources": {"requests": {"storage": "1Gi"}}},
        "Pod": {"containers": [{"name": "web", "image": "nginx"}], "volumes": volumes},
    }
    cluster.add_node(NodeConfig("node-2"))
    await cluster.run_for(15)
    await cluster.kubectl.run("cordon node-2")
    named = {"metadata": {"name": "local"}}
    static = {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
    await cluster.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", **named, **static})
    for kind, spec in specs.items():
        await cluster.apply({"apiVersion": "v1", "kind": kind, **named, "spec": spec})
        await cluster.run_for(1)
    for seconds in (0, 20):  # Before and after the PVC's next sync.
        await cluster.run_for(seconds)
        _, [remedy] = await explain(cluster, "pod/local")
        assert remedy.startswith("To make node-2 available for the Pod, run `kubectl uncordon node-2`.")


async def test_sigterm_is_blamed_only_after_the_program_has_had_time_to_exit(cluster):
    await run_all(cluster, "run idle --image=busybox -- sleep 9999")
    await run_all(cluster, "delete pod idle --wait=false", seconds=1)
    text, remedies = await explain(cluster, "pod/idle")
    assert "has not exited yet" in text
    assert "SIGTERM" not in str(remedies)
    await cluster.run_for(10)
    _, remedies = await explain(cluster, "pod/idle")
    assert "handle SIGTERM" in str(remedies)


async def test_the_generation_annotation_of_a_daemon_set_is_not_a_field_that_apply_keeps(cluster):
    labels = {"app": "agent"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "nginx"}]}}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    manifest = {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "agent"}, "spec": spec}
    await cluster.kubectl("apply -f -", stdin=json.dumps(manifest))
    await run_all(cluster, "rollout restart ds/agent")
    text, remedies = await explain(cluster, "ds/agent")
    assert "last-applied-configuration" not in text
    assert remedies == []
