"""The findings and warnings that need no disruption, and the sound patterns that resemble them."""

from pathlib import Path

import pytest

from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing.applications.installing.assumptions import plan_installation
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Finding, Report
from kubesim.testing.applications.model.monitor import OutageMonitor
from kubesim.testing.applications.reporting.report import remarks
from kubesim.testing.applications.searching.application import Application, ApplicationError, find_workloads
from kubesim.testing.applications.searching.environment import ClusterShape, Environment
from kubesim.testing.applications.searching.search import Search, SearchOptions
from kubesim.testing.applications.searching.trial import Trial

pytestmark = pytest.mark.timeout(600)  # On a busy machine, a search can exceed the default.

LABELS = {"app": "shop"}
HTTP = {"name": "http", "containerPort": 8080}
PROBE = {"httpGet": {"port": 8080}}
WEB = {
    "name": "web",
    "image": "example/web:1",
    "ports": [HTTP],
    "readinessProbe": PROBE,
    "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
}
WORKER = {"name": "worker", "image": "example/worker:1"}
SPREAD = {"topologyKey": "kubernetes.io/hostname", "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}
MISSING_KEY = {"env": [{"name": "MODE", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "mode"}}}]}


def manifest(api_version: str, kind: str, name: str, **fields: object) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": "default"}, **fields}


def deployment(*containers: Object, name: str = "web", replicas: int = 1, **spec: object) -> Object:
    labels = LABELS | {"part": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": list(containers or [WEB]), **spec}}
    fields = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return manifest("apps/v1", "Deployment", name, spec=fields)


def starting_in(duration: str, container: Object) -> Object:
    obj = deployment(container)
    obj["spec"]["template"]["metadata"]["annotations"] = {"kubesim.dev/behavior": f'{{"readyAfter": "{duration}"}}'}
    return obj


def service(*targets: int | str, names: str = "http grpc", **spec: object) -> Object:
    ports = [
        {"name": names.split()[index], "port": 80 + index, "targetPort": each} for index, each in enumerate(targets)
    ]
    return manifest("v1", "Service", "shop", spec={"selector": LABELS, "ports": ports, **spec})


def job(container: Object = WORKER, **annotations: str) -> Object:
    template = {"metadata": {"labels": LABELS}, "spec": {"restartPolicy": "Never", "containers": [container]}}
    obj = manifest("batch/v1", "Job", "migrate", spec={"template": template})
    return obj | {"metadata": obj["metadata"] | {"annotations": annotations}}


def cron_job(container: Object = WORKER, **spec: object) -> Object:
    fields = {"schedule": "0 3 * * *", "jobTemplate": {"spec": job(container)["spec"]}, **spec}
    return manifest("batch/v1", "CronJob", "report", spec=fields)


def budget(labels: Object = LABELS, **spec: object) -> Object:
    fields = {"selector": {"matchLabels": labels}, **(spec or {"maxUnavailable": 1})}
    return manifest("policy/v1", "PodDisruptionBudget", "shop", spec=fields)


def autoscaler(target: str, name: str = "web") -> Object:
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": target}
    return manifest(
        "autoscaling/v2", "HorizontalPodAutoscaler", name, spec={"scaleTargetRef": reference, "maxReplicas": 5}
    )


def ingress(target: str, **port: object) -> Object:
    backend = {"service": {"name": target, "port": port}}
    return manifest("networking.k8s.io/v1", "Ingress", "shop", spec={"defaultBackend": backend})


def replicated(labels: Object = LABELS) -> Object:
    return deployment(replicas=2, topologySpreadConstraints=[SPREAD | {"labelSelector": {"matchLabels": labels}}])


def broad(obj: Object) -> Object:
    """Selects all Pods of the application, and leaves the replicas to an HPA."""
    return obj | {"spec": {"selector": {"matchLabels": LABELS}, "template": obj["spec"]["template"]}}


def versioned(key: str, value: str) -> Object:
    obj = deployment()
    obj["spec"]["selector"]["matchLabels"][key] = value  # The template shares this dictionary.
    return obj


def policy(*ports: Object) -> Object:
    spec = {"podSelector": {}, "ingress": [{"ports": list(ports)}]}
    return manifest("networking.k8s.io/v1", "NetworkPolicy", "shop", spec=spec)


def hook(obj: Object, weight: str = "0", phase: str = "pre-install") -> Object:
    annotations = {"helm.sh/hook": phase, "helm.sh/hook-weight": weight}
    return obj | {"metadata": obj["metadata"] | {"annotations": annotations}}


def settings(**data: str) -> Object:
    return manifest("v1", "ConfigMap", "settings", data=data)


def quota(**hard: str) -> Object:
    return manifest("v1", "ResourceQuota", "limits", spec={"hard": hard})


def stateful_set(service_name: str, pod: str = "web-0") -> Object:
    obj = deployment(WEB | {"args": [f"--peer={pod}.{service_name}"]})
    return obj | {"kind": "StatefulSet", "spec": obj["spec"] | {"serviceName": service_name}}


async def start(cluster: SimCluster, objects: list[Object]) -> Trial:
    class Run:
        def __init__(self) -> None:
            self.cluster = cluster

        @property
        def now(self) -> float:
            return cluster.sim.clock.now()

    await cluster.apply(*objects)
    await cluster.run_for(1)
    trial = Trial(Run(), Application(find_workloads(cluster, objects)))
    assert await trial.start() == []
    return trial


SIDECAR = {"name": "exporter", "image": "example/exporter:1", "ports": [{"containerPort": 9100}]}
UNDECLARED = {name: value for name, value in WEB.items() if name not in ("ports", "readinessProbe")}
FROM_SETTINGS = {"envFrom": [{"configMapRef": {"name": "settings"}}]}
HEALTH_ONLY = WEB | {"ports": [HTTP | {"name": "health"}]}
LONG_SLEEP = {"lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", "sleep 30"]}}}}
SLOW = {"readinessProbe": PROBE | {"initialDelaySeconds": 60}, "livenessProbe": PROBE}
REQUESTS = {"resources": {"requests": {"cpu": "100m"}}}
WORKERS = deployment(WORKER, name="worker")
# Case → the manifests, and the kind and the last part of the field of each finding and warning.
CASES: dict[str, tuple[list[Object], str]] = {
    "workers behind a numeric port": ([deployment(), WORKERS, service(8080)], "partial-outage selector"),
    "workers behind a named port": ([deployment(), WORKERS, service("http")], ""),
    "workers behind a headless Service": ([deployment(), WORKERS, service(8080, clusterIP="None")], ""),
    "workers without replicas": ([deployment(), deployment(WORKER, name="w", replicas=0), service(8080)], ""),
    "a CronJob behind a numeric port": ([deployment(), cron_job(), service(8080)], "partial-outage selector"),
    "workers with the same settings": (
        [
            settings(PORT="8080"),
            deployment(WEB | FROM_SETTINGS),
            deployment(WORKER | FROM_SETTINGS, name="w"),
            service(8080),
        ],
        "partial-outage selector",
    ),
    "a second server with its port in the arguments": (
        [deployment(), deployment(UNDECLARED | WORKER | {"args": ["--port=8080"]}, name="w"), service(8080)],
        "",
    ),
    "the same image in another role": (
        [
            deployment(),
            deployment(UNDECLARED | {"env": [{"name": "ROLE", "value": "worker"}]}, name="w"),
            service(8080),
        ],
        "mixed-backends selector",
    ),
    "a Job that has copied the port": (
        [deployment(), job(WORKER | {"ports": [HTTP]}), service("http")],
        "partial-outage selector",
    ),
    "a hook that ends before the Service exists": ([deployment(), hook(job()), service(8080)], ""),
    "two sleeps that are too long": (
        [deployment(WEB | {"lifecycle": {"preStop": {"exec": {"command": ["sleep 15; sleep 15"]}}}}), service(8080)],
        "short-grace-period terminationGracePeriodSeconds",
    ),
    "a very slow start": ([starting_in("20m", WEB | {"readinessProbe": PROBE | {"periodSeconds": 100}})], ""),
    "a canary without declared ports": ([deployment(), deployment(UNDECLARED, name="canary"), service(8080)], ""),
    "two programs with one port name": (
        [deployment(), deployment(WEB | WORKER, name="admin"), service("http")],
        "mixed-backends selector",
    ),
    "a second port with an unknown name": ([deployment(), service("http", "grpc")], "partial-outage targetPort"),
    "a second port that is not declared": ([deployment(), service("http", 9090)], ""),
    "a metrics port with an unknown name": ([deployment(), service("http", "x", names="http metrics")], ""),
    "another port than the probed one": ([deployment(), service(3000)], "not-started targetPort"),
    "a port from a ConfigMap": ([settings(PORT="3000"), deployment(WEB | FROM_SETTINGS), service(3000)], ""),
    "only a health port is declared": ([deployment(HEALTH_ONLY), service(3000)], ""),
    "a sidecar may have the port": ([deployment(WEB, WORKER), service(3000)], "undeclared-port targetPort"),
    "only a sidecar declares a port": ([deployment(UNDECLARED, SIDECAR), service(3000)], ""),
    "an Ingress to an unknown port": (
        [deployment(), service(8080), ingress("shop", name="web")],
        "partial-outage port",
    ),
    "an Ingress to an unknown Service": ([deployment(), ingress("other", number=80)], "missing-target name"),
    "a sound Ingress": ([deployment(), service(8080), ingress("shop", number=80)], ""),
    "a Job without its key": ([settings(), deployment(), job(WORKER | MISSING_KEY)], "not-started env"),
    "a CronJob in kube-system": (
        [deployment(), cron_job(WORKER | MISSING_KEY) | {"metadata": {"name": "a", "namespace": "kube-system"}}],
        "not-started env",
    ),
    "a CronJob without room": ([quota(pods="1"), deployment(), cron_job()], "not-started hard"),
    "a suspended CronJob": ([deployment(), cron_job(WORKER | MISSING_KEY, suspend=True), service(8080)], ""),
    "no preStop hook": ([deployment(WEB | {"lifecycle": {}}), service(8080)], "no-prestop preStop"),
    "a program that waits": ([deployment(WEB | {"lifecycle": {}, "args": ["--shutdown-delay=5s"]}), service(8080)], ""),
    "a hook that is too long": (
        [deployment(WEB | LONG_SLEEP), service(8080)],
        "short-grace-period terminationGracePeriodSeconds",
    ),
    "protected replicas": ([replicated(), service(8080), budget()], ""),
    "a constraint for other Pods": ([replicated({"app": "x"})], "not-spread topologySpreadConstraints"),
    "a PDB for other Pods": (
        [replicated(), service(8080), budget({"app": "x"})],
        "no-pdb maxUnavailable, missing-target selector",
    ),
    "a PDB that allows everything": ([replicated(), service(8080), budget(minAvailable=0)], "no-pdb minAvailable"),
    "a probe on another port": (
        [deployment(WEB | {"livenessProbe": {"tcpSocket": {"port": 80}}})],
        "undeclared-port livenessProbe",
    ),
    "an undeclared port for probes": ([deployment(WEB | {"readinessProbe": {"tcpSocket": {"port": 10254}}})], ""),
    "a probe on the port of the Service": (
        [deployment(WEB | {"readinessProbe": {"httpGet": {"port": 80}}}), service("http")],
        "not-started readinessProbe",
    ),
    "a Job whose limit has the wrong unit": (
        [deployment(), job(WORKER | {"resources": {"limits": {"memory": "512m"}}})],
        "not-started memory",
    ),
    "a Job without the requests of a quota": (
        [quota(cpu="1"), deployment(WEB | REQUESTS), job()],
        "not-started resources",
    ),
    "a liveness probe before the start": ([deployment(WEB | SLOW)], "early-liveness-probe startupProbe"),
    "a liveness probe before a stated start": (
        [starting_in("60s", WEB | {"livenessProbe": PROBE})],
        "not-started startupProbe",
    ),
    "a liveness probe after a stated start": ([starting_in("20s", WEB | {"livenessProbe": PROBE})], ""),
    "an HPA without its target": ([deployment(), autoscaler("webb")], "missing-target scaleTargetRef"),
    "an HPA without requests": ([deployment(), autoscaler("web")], "autoscaling requests, autoscaling replicas"),
    "two HPAs for a selector that matches workers": (
        [broad(deployment(WEB | REQUESTS)), WORKERS, autoscaler("web"), autoscaler("web", "web-2")],
        "autoscaling selector, autoscaling scaleTargetRef, autoscaling selector",
    ),
    "a version in the selector": ([versioned("app.kubernetes.io/version", "1.2")], "immutable-version selector"),
    "every taint tolerated": ([deployment(tolerations=[{"operator": "Exists"}])], "tolerates-cordon tolerations"),
    "NoExecute tolerated": ([deployment(tolerations=[{"operator": "Exists", "effect": "NoExecute"}])], ""),
    "a track in the selector": ([versioned("version", "v1")], ""),
    "peers without DNS names": ([stateful_set("peers")], "missing-target serviceName"),
    "a DNS name from a variable": ([stateful_set("peers", "$(POD_NAME)")], "missing-target serviceName"),
    "a sleep in minutes": (
        [deployment(WEB | {"lifecycle": {"preStop": {"exec": {"command": ["sleep", "1m"]}}}}), service(8080)],
        "short-grace-period terminationGracePeriodSeconds",
    ),
}


@pytest.mark.parametrize("case", CASES)
async def test_a_started_application_has_exactly_these_findings_and_warnings(case: str) -> None:
    objects, expected = CASES[case]
    async with SimCluster(behavior="healthy") as cluster:
        trial = await start(cluster, objects)
        findings = await trial.inspect(objects, {}, has_operators=False)
    found = [f"{each.kind} {each.fix.field.rpartition('.')[2]}" for each in (*findings, *trial.application.warnings)]
    assert ", ".join(found) == expected


NOT_ROOT = {"name": "wait", "image": "busybox", "securityContext": {"runAsNonRoot": True}}


@pytest.mark.parametrize(
    ("workload", "field", "advice"),
    [
        (starting_in("60s", WEB | {"startupProbe": PROBE}), "spec.containers[].startupProbe", "failureThreshold"),
        (deployment(WEB | {"startupProbe": {"httpGet": {"port": "x"}}}), "spec.containers[].startupProbe", "port"),
        (deployment(initContainers=[NOT_ROOT]), "spec.initContainers[].securityContext", "runAsUser"),
        (starting_in("soon", WEB), "metadata.annotations", "kubesim.dev/behavior"),
        (deployment(replicas=2, hostNetwork=True), "spec.hostNetwork", "host port"),
    ],
    ids=["short startup probe", "unknown probe port", "init container as root", "invalid annotation", "host network"],
)
def test_the_fix_for_a_failed_start_names_the_field_at_fault(workload, field, advice, tmp_path) -> None:
    environment = Environment([workload], ClusterShape(nodes=1), tmp_path)
    [finding] = Search(environment, [workload], SearchOptions(), lambda _: None).run().findings
    assert finding.fix.field == f"spec.template.{field}"
    assert advice in finding.fix.advice


def test_the_advice_for_a_request_above_the_default_limit_mentions_the_limit_range(tmp_path: Path) -> None:
    limits = manifest("v1", "LimitRange", "cpu", spec={"limits": [{"type": "Container", "default": {"cpu": "500m"}}]})
    objects = [limits, deployment(WEB | {"resources": {"requests": {"cpu": "1"}}})]
    [finding] = Search(Environment(objects, ClusterShape(nodes=1), tmp_path), objects, SearchOptions()).run().findings
    assert "LimitRange" in finding.fix.advice


@pytest.mark.parametrize(
    ("change", "failed"),
    [
        (service("http", "rpc"), [((81,), False)]),
        (service("http", "grpc", names="web api"), []),
        (service("http"), []),
        (service("http", "grpc", "admin", names="http grpc admin"), []),
        (service(3000, "grpc"), [((80,), True)]),
    ],
    ids=["target renamed", "ports renamed", "port removed", "port added", "target renumbered"],
)
async def test_the_monitor_follows_each_port_of_a_changed_service(change: Object, failed: list[object]) -> None:
    web = deployment(WEB | {"ports": [HTTP, {"name": "grpc", "containerPort": 9000}]})
    async with SimCluster(behavior="healthy") as cluster:
        await start(cluster, [web, service("http", "grpc")])
        with OutageMonitor(cluster, ["default/shop"]) as monitor:
            await cluster.apply(change)
            await cluster.run_for(10)
    assert [(each.ports, each.is_inferred) for each in monitor.outages] == failed


MIGRATION = job(WORKER | FROM_SETTINGS)


def projecting(config_map: Object) -> Object:
    result = job(WORKER)
    result["spec"]["template"]["spec"]["volumes"] = [
        {"name": "all", "projected": {"sources": [{"configMap": config_map}]}}
    ]
    result["spec"]["template"]["spec"]["containers"] = [WORKER | {"volumeMounts": [{"name": "all", "mountPath": "/a"}]}]
    return result


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([hook(MIGRATION), settings()], ["Job default/migrate"]),
        ([hook(projecting({"name": "settings"})), settings()], ["Job default/migrate"]),
        ([hook(projecting({"name": "settings", "optional": True})), settings()], []),
        ([hook(MIGRATION), hook(settings(), "1")], ["Job default/migrate"]),
        ([hook(MIGRATION), hook(settings(), "-1")], []),
        ([hook(MIGRATION, phase="post-install"), settings()], []),
        ([hook(job(WORKER | {"envFrom": [{"secretRef": {"name": "external"}}]}))], []),
        ([policy({"port": 80})], ["NetworkPolicy default/shop"]),
        ([policy({"port": 80}, {"port": "http"})], []),
        ([policy({"port": 80, "endPort": 9000})], []),
        ([policy({"port": 9090})], []),
        ([policy()], []),
    ],
)
def test_hook_order_and_policy_ports_are_read_from_the_manifests(objects: list[Object], expected: list[str]) -> None:
    installation = plan_installation([deployment(), service("http"), *objects])
    assert [each.fix.object for each in installation.mistakes] == expected


def test_a_blocked_port_need_not_be_declared() -> None:
    web = deployment(UNDECLARED)
    assert plan_installation([web, service(8080), policy({"port": 80})]).mistakes
    assert not plan_installation([web, service(80), policy({"port": 80})]).mistakes


@pytest.mark.cluster(nodes=1, behavior="healthy")
async def test_a_stateful_set_may_start_for_as_long_as_it_makes_progress(cluster: SimCluster) -> None:
    slow = WEB | {"readinessProbe": PROBE | {"initialDelaySeconds": 700, "periodSeconds": 100}}
    await start(cluster, [deployment(slow, replicas=7) | {"kind": "StatefulSet"}])


@pytest.mark.cluster(nodes=1, behavior="healthy")
async def test_a_rejected_rollout_command_ends_the_test_with_a_message(cluster: SimCluster) -> None:
    trial = await start(cluster, [deployment()])
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["deployments"]}
    denial = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false"}]}
    for suffix, spec in (("", denial), ("Binding", {"policyName": "a", "validationActions": ["Deny"]})):
        kind = f"ValidatingAdmissionPolicy{suffix}"
        await cluster.apply(manifest("admissionregistration.k8s.io/v1", kind, "a", spec=spec))
    with pytest.raises(ApplicationError, match="cannot run `kubectl rollout restart"):
        await trial.disrupt(Disruption(DisruptionKind.ROLLOUT))


def test_all_warnings_about_one_object_are_printed(tmp_path: Path) -> None:
    scaler = autoscaler("web")
    target = {"type": "Utilization", "averageUtilization": 50}
    metrics = [{"type": "Resource", "resource": {"name": name, "target": target}} for name in ("cpu", "memory")]
    scaler["spec"]["metrics"] = metrics
    text = " ".join(remarks(search(tmp_path, [deployment(), scaler], depth=0, nodes=1), is_verbose=False))
    assert ("on cpu" in text, "on memory" in text) == (True, True)


def search(directory: Path, objects: list[Object], depth: int = 1, nodes: int = 3) -> Report:
    """Every finding is also replayed."""
    environment = Environment(objects, ClusterShape(nodes=nodes), directory)
    report = Search(environment, objects, SearchOptions(depth, allows_single_replicas=True)).run()
    for finding in {each.identity: each for each in report.findings}.values():
        assert_replays(environment, finding, directory / "finding")
    return report


def assert_replays(environment: Environment, finding: Finding, directory: Path) -> None:
    environment.save(finding, directory)
    loaded = load_scenario(directory / "scenario.yaml")
    replay = run(lambda: run_scenario(loaded, lambda _: None))
    assert replay.judged
    assert replay.ok


def test_findings_without_a_disruption_are_replayed(tmp_path: Path) -> None:
    jobs = [quota(**{"count/jobs.batch": "1"}), settings(), job(WORKER | MISSING_KEY), cron_job()]
    report = search(tmp_path, [deployment(), service(8080, "grpc"), *jobs], depth=0)
    assert [each.summary for each in report.findings] == [
        "Service default/shop has no endpoint that answers on port 81",
        "Service default/shop also sends requests to Job default/migrate, which does not serve port 8080",
        "Service default/shop also sends requests to CronJob default/report, which does not serve port 8080",
        "Job default/migrate cannot run",
        "CronJob default/report cannot run",
    ]


def test_a_pdb_that_selects_a_cron_job_blocks_the_drain_of_the_other_nodes(tmp_path: Path) -> None:
    (finding,) = search(tmp_path, [deployment(replicas=3), budget(), cron_job()]).findings
    assert (finding.kind, finding.fix.object) == ("blocked-drain", "PodDisruptionBudget default/shop")
    assert finding.fix.field == "spec.selector"
    assert "PodDisruptionBudget shop also selects the Pods of CronJob default/report." in finding.cause


def test_a_hook_that_helm_deletes_does_not_block_a_drain(tmp_path: Path) -> None:
    deleted = job(
        **{"helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded"}
    )
    assert search(tmp_path, [deployment(replicas=3), budget(), deleted]).findings == []


def test_a_cause_describes_one_pod_and_leaves_out_the_autoscaler(tmp_path: Path) -> None:
    scaler = autoscaler("web")
    scaler["spec"]["minReplicas"] = 2
    web = deployment(WEB | {"resources": {"limits": {"memory": "512m"}}}, replicas=2)
    (finding,) = search(tmp_path, [web, scaler]).findings
    (cause,) = finding.cause
    assert "OOM-killed" in cause


async def test_a_workload_without_pods_and_a_pod_that_waits_for_its_zone_get_notes() -> None:
    objects = [deployment(WORKER, nodeSelector={ZONE: "a"}), deployment(name="off", replicas=0)]
    async with SimCluster([NodeConfig(name, zone=name) for name in "ab"], behavior="healthy") as cluster:
        trial = await start(cluster, objects)
        await trial.inspect(objects, {}, has_operators=False)
        assert await trial.disrupt(Disruption(DisruptionKind.DRAIN, ("a",))) == []
    assert "it selects the zone that is lost" in trial.inspector.notes[0]
    assert "These workloads have no Pods, so they are not tested: Deployment default/off." in trial.application.notes


def test_the_only_node_is_not_drained(tmp_path: Path) -> None:
    assert search(tmp_path, [deployment(), service(8080)], nodes=1).findings == []


def test_a_port_with_a_single_replica_counts_although_the_other_ports_answer(tmp_path: Path) -> None:
    api = deployment(WEB | {"ports": [HTTP | {"name": "grpc"}]}, name="api")
    objects = [deployment(replicas=3), api, service("http", "grpc")]
    environment = Environment(objects, ClusterShape(), tmp_path)
    finding = max(Search(environment, objects, SearchOptions(1)).run().findings, key=lambda each: each.seconds or 0)
    assert (finding.kind, finding.subject) == ("single-replica", "Deployment default/api")
    assert "has no endpoint that answers on port 81" in finding.summary
    assert_replays(environment, finding, tmp_path / "finding")
