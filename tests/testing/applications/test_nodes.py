"""The nodes of a new cluster fit the application, except for what the user states and what is a mistake."""

import pytest

from kubesim.kubectl.manifests import ManifestError, parse_manifests
from kubesim.testing.applications.installing.assumptions import plan_installation
from kubesim.testing.applications.installing.nodes import ClusterShape, fit_nodes
from kubesim.testing.applications.model.findings import subject_of
from kubesim.testing.applications.searching.changes import equally_protected

ZONE = "topology.kubernetes.io/zone"
HOSTNAME = "kubernetes.io/hostname"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def workload(name="web", replicas=2, kind="Deployment", container=None, **spec):
    pod = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": name, **(container or {})}], **spec}}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name},
        "spec": {"replicas": replicas, "template": pod},
    }


def apart(key=HOSTNAME, app="web"):
    return {"podAntiAffinity": {REQUIRED: [{"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}]}}


def spread(key, **more):
    return [{"topologyKey": key, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", **more}]


def on_nodes(key, operator, *values):
    term = {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}
    return {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [term]}}}


def requesting(**requests):
    return {"resources": {"requests": requests}}


def nodes_for(*releases, **stated):
    return fit_nodes(ClusterShape(**stated), [plan_installation(each).objects for each in releases]).nodes


def values_of(nodes, key):
    return [node["labels"].get(key) for node in nodes]


def test_compatible_selectors_share_three_nodes_and_conflicting_ones_get_a_pool_each():
    web = workload(nodeSelector={"pool": "apps"}, affinity=apart(ZONE))
    shared = nodes_for([web, workload("api", affinity=on_nodes("cores", "Gt", "8"))])
    assert [node["labels"] for node in shared] == [{ZONE: f"zone-{n}", "pool": "apps", "cores": "9"} for n in (1, 2, 3)]
    separate = nodes_for([web, workload("db", affinity=on_nodes("pool", "NotIn", "apps"))])
    assert values_of(separate, "pool") == ["apps"] * 3 + [None] * 3
    assert values_of(separate, ZONE) == ["zone-1", "zone-2", "zone-3"] * 2


@pytest.mark.parametrize(
    ("objects", "count"),
    [
        ([workload(replicas=3, affinity=apart(), nodeSelector={"pool": "apps"})], 3),
        ([workload(replicas=5, affinity=apart())], 6),
        ([workload(replicas=5, affinity=apart("example.com/rack"))], 6),
        ([workload(replicas=5, affinity=apart(app="misspelt"))], 3),
        ([workload(replicas=5, affinity=apart(ZONE))], 3),
        ([workload(replicas=3), workload("db", affinity=apart())], 5),
        ([workload(replicas=4, hostNetwork=True, container={"ports": [{"containerPort": 80}]})], 5),
        ([workload(name, container={"ports": [{"containerPort": 80, "hostPort": 80}]}) for name in "ab"], 5),
        ([workload(replicas=201)], 6),
        ([workload(replicas=3, topologySpreadConstraints=spread(ZONE))], 3),
        ([workload(replicas=9, topologySpreadConstraints=spread(ZONE))], 6),
        ([workload(replicas=6, topologySpreadConstraints=spread(HOSTNAME))], 7),
        ([workload(replicas=6, topologySpreadConstraints=spread(HOSTNAME, nodeTaintsPolicy="Honor"))], 3),
    ],
)
def test_pods_that_need_more_than_three_nodes_get_them_and_a_spare(objects, count):
    assert len(nodes_for(objects)) == count


def test_named_zones_and_nodes_exist_but_a_pinned_workload_stays_pinned():
    zonal = nodes_for([workload(nodeSelector={ZONE: "eu-west-1a"})])
    assert sorted(values_of(zonal, ZONE)) == ["eu-west-1a"] * 3 + ["zone-1", "zone-2"]
    pinned = nodes_for([workload(nodeSelector={HOSTNAME: "db-7"}), workload("api", nodeName="node-2")])
    assert [node["name"] for node in pinned] == ["db-7", "node-2", "node-1"]
    assert values_of(pinned, HOSTNAME) == [None] * 3


@pytest.mark.parametrize(
    "spec",
    [
        {"nodeSelector": {"kubernetes.io/arch": "x86_64"}},
        {"nodeSelector": {"pool": "a"}, "affinity": on_nodes("pool", "In", "b")},
        {"affinity": apart("topology.kubernetes.io/hostname")},
        {"nodeSelector": ["malformed"]},
        {"nodeSelector": {"pool": "two words"}},
        {"nodeSelector": {"two words": "a"}},
        {"affinity": apart("two words")},
    ],
)
def test_a_requirement_that_no_real_node_meets_changes_nothing(spec):
    assert nodes_for([workload(**spec)]) == nodes_for([workload()])


def test_nodes_grow_until_the_pods_fit_on_the_remaining_ones():
    limits = {"resources": {"limits": {"nvidia.com/gpu": 1, "memory": "30Gi", "ephemeral-storage": "100Gi"}}}
    (node, *others) = nodes_for([workload(container=limits), workload("api", 12, container=requesting(cpu=1))])
    assert len(others) == 2
    assert (node["cpu"], node["memory"], node["disk"]) == ("8", "64Gi", "256Gi")
    assert node["resources"] == {"nvidia.com/gpu": "2"}


def test_what_the_user_states_wins():
    objects = [workload(name, 5, container=requesting(cpu=6), nodeSelector={"pool": name}) for name in "ab"]
    nodes = nodes_for([*objects, workload(affinity=apart(ZONE))], nodes=4, zones=2, cpu="2", memory="1Gi")
    assert values_of(nodes, "pool") == ["a", "a", "b", "b"]
    assert values_of(nodes, ZONE) == ["zone-1", "zone-2"] * 2
    assert {(node["cpu"], node["memory"]) for node in nodes} == {("2", "1Gi")}
    assert values_of(nodes_for([workload()], zones=4), ZONE) == ["zone-1", "zone-2", "zone-3", "zone-4"]


def test_two_releases_get_the_maximum_of_their_needs_and_not_the_sum():
    old = [workload(replicas=4, affinity=apart(), container=requesting(memory="20Gi"))]
    new = [workload(replicas=4, affinity=apart(), container=requesting(cpu=6))]
    nodes = nodes_for(old, new)
    assert len(nodes) == 5
    assert (nodes[0]["memory"], nodes[0]["cpu"]) == (nodes_for(old)[0]["memory"], nodes_for(new)[0]["cpu"])
    assert nodes_for(old, old) == nodes_for(old)


def test_the_minimum_of_an_autoscaler_or_of_keda_is_the_number_of_replicas():
    target = "scaleTargetRef: {kind: Deployment, name: web}"
    for scaler in (
        f"{{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, spec: {{minReplicas: 4, {target}}}",
        f"{{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, spec: {{minReplicaCount: 4, {target}}}",
    ):
        (manifest,) = parse_manifests(f"{scaler}, metadata: {{name: web}}}}")
        assert len(nodes_for([workload(replicas=9, affinity=apart()), manifest.object])) == 5
        manifest.object["spec"] |= {"minReplicas": 100_000, "minReplicaCount": 100_000}
        with pytest.raises(ManifestError, match="Deployment web has 100,000"):
            nodes_for([workload(), manifest.object])


@pytest.mark.parametrize(
    ("objects", "message"),
    [
        ([workload(replicas=100_000)], "100,000 Pods.* lower replicas"),
        ([{**workload(kind="Job"), "spec": {**workload()["spec"], "parallelism": 9999}}], "Job web has 9,999"),
        ([workload(replicas=1e5)], "100,000 Pods"),
        ([workload(replicas=150, affinity=apart())], "more than 100 nodes"),
        ([workload(f"web-{index}", 0) for index in range(2001)], "2,001 objects"),
        ([workload(terminationGracePeriodSeconds=10**9)], "terminationGracePeriodSeconds is 1,000,000,000 s"),
        ([workload(container={"readinessProbe": {"initialDelaySeconds": 10**6}})], "initialDelaySeconds of readiness"),
    ],
)
def test_an_application_beyond_a_limit_is_refused(objects, message):
    with pytest.raises(ManifestError, match=message):
        nodes_for(objects)


def other(kind, **fields):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "a"}, **fields}


def test_the_zones_that_a_storage_class_allows_exist():
    allowed = [{"matchLabelExpressions": [{"key": ZONE, "values": [zone]}]} for zone in "ab"]
    nodes = nodes_for([workload(), other("StorageClass", allowedTopologies=allowed)])
    assert values_of(nodes, ZONE) == ["a", "b", "a"]


def test_huge_pages_are_added_to_the_memory():
    (node, *_) = nodes_for([workload(container=requesting(memory="1Gi", **{"hugepages-1Gi": "8Gi"}))])
    assert (node["memory"], node["resources"]) == ("32Gi", {"hugepages-1Gi": "16Gi"})


def test_a_workload_without_replicas_takes_none_of_the_stated_nodes():
    objects = [workload(nodeSelector={"pool": "a"}), workload("off", 0, nodeSelector={"pool": "b"})]
    assert values_of(nodes_for(objects, nodes=3), "pool") == ["a"] * 3


@pytest.mark.parametrize(
    "selectors",
    [[{HOSTNAME: "DB_1"}], [{HOSTNAME: "control-plane"}], [{HOSTNAME: "n", "pool": each} for each in "ab"]],
)
def test_a_node_that_cannot_be_created_gets_a_clear_error(selectors):
    with pytest.raises(ManifestError, match=r"select the node .* pass --on"):
        nodes_for([workload(f"web-{index}", nodeSelector=each) for index, each in enumerate(selectors)])


def unchanged(*releases):
    return equally_protected(*({subject_of(obj): obj for obj in plan_installation(each).objects} for each in releases))


@pytest.mark.parametrize(
    ("old", "is_equal"),
    [
        (workload(container={"ports": [{"containerPort": 80}]}), True),
        (workload(affinity={}, tolerations=[]), True),
        (workload(container={"ports": [{"containerPort": 80, "hostPort": 80}]}), False),
        (workload(initContainers=[{"name": "a", "restartPolicy": "Always", "readinessProbe": {"exec": {}}}]), False),
    ],
)
def test_host_ports_and_the_probes_of_sidecars_count_as_protection(old, is_equal):
    assert bool(unchanged([old], [workload()])) == is_equal


def test_a_service_that_loses_a_workload_is_less_protected():
    objects = [workload(), other("Service", spec={"selector": {"app": "web"}})]
    assert "Service default/a" in unchanged([*objects, workload("api")], objects)
    assert "Service default/a" not in unchanged([*objects, workload() | {"metadata": {"name": "twin"}}], objects)
