"""The exact text that explains why a node was rejected."""

from collections.abc import Callable
from functools import partial
from typing import Any

from kubesim.api.services import SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.api.views.core_affinity import TopologySpreadConstraint
from kubesim.scheduler.explain import explain
from kubesim.scheduler.explain.rejections import format_amount, format_amount_pair
from kubesim.scheduler.framework.interface import FilterPlugin
from kubesim.scheduler.framework.status import unschedulable
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from tests.scheduler.plugins import test_volumes as storage

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
Make = Callable[..., Stored]
HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def words(one: Any, pod: Stored) -> dict[str, str]:
    """Node → why it is out."""
    one.refresh()
    rows = explain(one.framework, one.snapshot, one.place_nowhere(pod)).rows
    return {row.node: row.words for row in rows if row.reasons}


def near(selector: str, key: str = HOSTNAME) -> dict[str, Any]:
    name, _, value = selector.partition("=")
    terms = [{"labelSelector": {"matchLabels": {name: value}}, "topologyKey": key}]
    return {"requiredDuringSchedulingIgnoredDuringExecution": terms}


def test_insufficient_resources_are_explained_with_amounts(world: Any, node: Make, pod: Make) -> None:
    one = world(
        [node("full", cpu="2"), node("tiny", cpu="250m"), node("plain", pods="1", cpu="1", memory="1Gi")],
        [pod("a", node="full", requests={"cpu": "1700m"}), pod("b", node="plain", requests={"memory": "700Mi"})],
    )
    asks = pod("new", requests={"cpu": "500m", "memory": "512Mi", "example.com/gpu": "1"})
    assert words(one, asks) == {
        "full": "it has 300m cpu left, the Pod requests 500m; it has no example.com/gpu, the Pod requests 1",
        "tiny": "it has only 250m allocatable cpu, the Pod requests 500m; "
        "it has no example.com/gpu, the Pod requests 1",
        "plain": "it has 1 Pod and allows at most 1; it has 324Mi memory left, the Pod requests 512Mi; "
        "it has no example.com/gpu, the Pod requests 1",
    }


def test_amounts_are_rounded_unless_they_would_look_alike() -> None:
    assert format_amount("memory", 8013316 * 1024) == "7.6Gi"
    assert format_amount_pair("memory", 8013316 * 1024, 8013320 * 1024) == ("8013316Ki", "8013320Ki")
    assert (format_amount("cpu", 2000), format_amount("memory", 1000), format_amount("hugepages-2Mi", 4 << 20)) == (
        "2",
        "1k",
        "4Mi",
    )


def test_taints_cordons_names_and_ports_are_named(world: Any, node: Make, pod: Make) -> None:
    gpu, spot = ({"key": "gpu", "value": "a100", "effect": "NoSchedule"}, {"key": "spot", "effect": "NoExecute"})
    port = [{"containerPort": 80, "hostPort": 8080, "protocol": "TCP"}]
    one = world(
        [node("dear", taints=[gpu]), node("both", taints=[gpu, spot]), node("shut", unschedulable=True), node("busy")],
        [pod("web", node="busy", ports=port)],
    )
    assert words(one, pod("new", ports=port)) == {
        "dear": "it has the taint gpu=a100:NoSchedule, which the Pod does not tolerate",
        "both": "it has the taints gpu=a100:NoSchedule and spot:NoExecute, which the Pod does not tolerate",
        "shut": "it is cordoned (spec.unschedulable), and the Pod does not tolerate that",
        "busy": "the Pod needs host port 8080/TCP, which is used by default/web",
    }
    assert words(one, pod("named", nodeName="dear"))["busy"] == "the Pod requires the node dear (spec.nodeName)"


def test_node_affinity_shows_the_required_and_the_actual_labels(world: Any, node: Make, pod: Make) -> None:
    one = world([node("hdd", labels={"disk": "hdd", "size": "3"})])
    assert words(one, pod("a", nodeSelector={"disk": "ssd"})) == {
        "hdd": "the Pod's nodeSelector requires disk=ssd, it has disk=hdd"
    }
    expressions = [
        [{"key": "disk", "operator": "In", "values": ["ssd", "nvme"]}, {"key": "gpu", "operator": "Exists"}],
        [{"key": "size", "operator": "Gt", "values": ["4"]}],
    ]
    terms = [{"matchExpressions": each} for each in expressions]
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    assert words(one, pod("b", affinity={"nodeAffinity": required})) == {
        "hdd": "the Pod's node affinity requires disk one of ssd, nvme (it has disk=hdd) and a label gpu "
        "(it has no label gpu), or size above 4 (it has size=3)"
    }


def test_a_pod_that_names_its_nodes_rules_out_the_others(world: Any, node: Make, pod: Make) -> None:
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["b"]}]}]
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    one = world([node("a"), node("b")])
    assert words(one, pod(affinity={"nodeAffinity": required})) == {
        "a": "the Pod requires other nodes by name (NodeAffinity)"
    }


def test_topology_spread_shows_the_pod_counts_of_the_domains(world: Any, node: Make, pod: Make) -> None:
    nodes = [node("a", labels={ZONE: "east"}), node("b", labels={ZONE: "west"}), node("c")]
    one = world(nodes, [pod(f"web-{number}", node="a", labels={"app": "web"}) for number in range(2)])
    constraint = {
        "maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
    }  # fmt: skip
    new = pod("new", labels={"app": "web"}, topologySpreadConstraints=[constraint])
    assert words(one, new) == {
        "a": "zone east has 2 Pods with app=web, and the minimum is 0: with this Pod the skew is 3, and maxSkew is 1",
        "c": f"the Pod has a spread constraint on {ZONE}, and the node has no such label",
    }
    new = pod("new", labels={"app": "web"}, topologySpreadConstraints=[constraint | {"minDomains": 3}])
    assert words(one, new)["a"] == (
        "zone east has 2 Pods with app=web, and with 2 of at least 3 domains the minimum counts as 0: with this Pod "
        "the skew is 3, and maxSkew is 1"
    )


def test_inter_pod_affinity_names_the_missing_or_conflicting_pods(world: Any, node: Make, pod: Make) -> None:
    nodes = [node("a", labels={ZONE: "east"}), node("b", labels={ZONE: "west"})]
    shy = pod("shy", node="b", labels={"app": "shy"}, affinity={"podAntiAffinity": near("app=web", ZONE)})
    one = world(nodes, [pod("db", node="a", labels={"app": "db"}), shy])
    assert words(one, pod("new", affinity={"podAffinity": near("app=db")})) == {
        "b": "the Pod has affinity to Pods with app=db, and it has none"
    }
    assert words(one, pod("new", affinity={"podAntiAffinity": near("app=db", ZONE)})) == {
        "a": "the Pod has anti-affinity to Pods with app=db, and zone east has 1 such Pod"
    }
    assert words(one, pod("new", labels={"app": "web"})) == {
        "b": "Pod shy in zone west has anti-affinity to Pods with app=web"
    }


def test_the_requests_of_a_nominated_pod_are_counted(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a", cpu="2")])
    rival = one.place_nowhere(pod("first", priority=5, requests={"cpu": "1500m"}))
    one.framework.nominator.nominate(rival, "a")
    assert words(one, pod("new", requests={"cpu": "1"})) == {
        "a": "it has 500m cpu left, the Pod requests 1, counting default/first (nominated to this node)"
    }


def claim(name: str, volume: str = "", *, mode: str = "ReadWriteOnce", class_: str = "fast") -> dict[str, Any]:
    annotations = {"pv.kubernetes.io/bind-completed": "yes"} if volume else {}
    spec = {"accessModes": [mode], "storageClassName": class_, "resources": {"requests": {"storage": "1Gi"}}}
    metadata = {"name": name, "namespace": "default", "uid": f"uid-{name}", "annotations": annotations}
    bound = {"volumeName": volume} if volume else {}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec | bound}


def volume(name: str, *, zone: str = "", host: str = "", driver: str = "") -> dict[str, Any]:
    spec: dict[str, Any] = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    if host:
        expression = {"key": HOSTNAME, "operator": "In", "values": [host]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}}
    if driver:
        spec["csi"] = {"driver": driver, "volumeHandle": name}
    labels = {ZONE: zone} if zone else {}
    metadata = {"name": name, "labels": labels, "uid": f"uid-{name}"}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec}


def mounting(*claims: str) -> list[dict[str, Any]]:
    return [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]


def test_volume_rejections_say_where_the_volume_is_and_what_uses_it(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a", labels={ZONE: "east"}), node("b", labels={ZONE: "west"})])
    one.know(claim("local", "here"), volume("here", host="b"), claim("zonal", "there"), volume("there", zone="west"))
    assert words(one, pod(volumes=mounting("local"))) == {
        "a": f"the PVC local is bound to the volume here, which is accessible only from nodes with {HOSTNAME}=b"
    }
    assert words(one, pod(volumes=mounting("zonal"))) == {"a": "the Pod's volume is in zone west, it is in zone east"}


def test_a_wait_for_first_consumer_pvc_without_a_matching_pv_is_explained(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")])
    class_ = {
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "fast"},
        "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
    }  # fmt: skip
    one.know(claim("data"), class_)
    assert words(one, pod(volumes=mounting("data"))) == {
        "a": "no volume for the PVC data is available or can be provisioned on this node"
    }


def test_disk_conflicts_read_write_once_pod_and_attach_limits_are_explained(world: Any, node: Make, pod: Make) -> None:
    disk = [{"name": "d", "gcePersistentDisk": {"pdName": "disk-1"}}]
    one = world([node("a")], [pod("first", node="a", volumes=disk), pod("owner", node="a", volumes=mounting("mine"))])
    one.know(
        claim("mine", "v0", mode="ReadWriteOncePod"), claim("more", "v1"),
        volume("v0", driver="csi.example.com"), volume("v1", driver="csi.example.com"),
        {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "a"},
         "spec": {"drivers": [{"name": "csi.example.com", "allocatable": {"count": 1}}]}},
    )  # fmt: skip
    assert words(one, pod("new", volumes=disk)) == {
        "a": "default/first on this node uses the disk of the volume d, which two Pods cannot share"
    }
    assert words(one, pod("new", volumes=mounting("mine"))) == {
        "a": "the PVC mine allows only one Pod (ReadWriteOncePod), and default/owner uses it"
    }
    assert words(one, pod("new", volumes=mounting("more"))) == {
        "a": "it can attach 1 volume of csi.example.com and has 1, the Pod needs 1 more"
    }


def test_a_pre_filter_rejection_is_shown_for_every_node(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a"), node("b")])
    said = 'persistentvolumeclaim "gone" not found'
    assert words(one, pod(volumes=mounting("gone"))) == {"a": said, "b": said}


def configured(name: str, **arguments: Any) -> list[Registration]:
    """The default plugins, one of them with arguments."""
    return [Registration(name, partial(row.make, **arguments)) if row.name == name else row for row in DEFAULT_PLUGINS]


def near_all(*selectors: str) -> dict[str, Any]:
    return {REQUIRED: [term for selector in selectors for term in near(selector)[REQUIRED]]}


def test_an_ignored_resource_is_not_a_reason(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], plugins=configured("NodeResourcesFit", ignored_resources=["example.com/gpu"]))
    assert words(one, pod(requests={"cpu": "5", "example.com/gpu": "1"})) == {
        "a": "it has only 4 allocatable cpu, the Pod requests 5"
    }


def test_a_default_spread_constraint_of_the_profile_is_explained(world: Any, node: Make, pod: Make) -> None:
    constraint = TopologySpreadConstraint(topology_key=ZONE, when_unsatisfiable="DoNotSchedule", max_skew=1)
    plugins = configured("PodTopologySpread", default_constraints=[constraint], defaulting_type="List")
    one = world([node("a")], plugins=plugins)
    metadata = {"name": "web", "namespace": "default"}
    one.know({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"selector": {"app": "web"}}})
    assert words(one, pod(labels={"app": "web"}))["a"].endswith("the node has no such label")


def test_affinity_terms_need_one_pod_that_matches_all_of_them(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], [pod(name, node="a", labels={"app": name}) for name in ("db", "cache")])
    assert words(one, pod(affinity={"podAffinity": near_all("app=db", "app=cache")})) == {
        "a": "the Pod's affinity needs one Pod that matches all its terms (Pods with app=db and Pods with app=cache), "
        "and it has none"
    }


def test_affinity_to_a_pod_of_another_namespace_is_explained(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], [pod("db", node="a", labels={"app": "db"}, metadata={"namespace": "shop"})])
    assert words(one, pod(affinity={"podAffinity": near("app=db")})) == {
        "a": "the Pod has affinity to Pods with app=db, and it has none in namespace default"
    }


def test_empty_and_missing_selectors_are_described(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], [pod("db", node="a")])
    term = {"topologyKey": HOSTNAME}
    assert "no labelSelector" in words(one, pod(affinity={"podAffinity": {REQUIRED: [term]}}))["a"]
    anti = {"podAntiAffinity": {REQUIRED: [term | {"labelSelector": {}}]}}
    assert "Pods with any labels," in words(one, pod(affinity=anti))["a"]


def test_the_violated_anti_affinity_term_is_named(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], [pod("db", node="a", labels={"app": "db"})])
    assert words(one, pod(affinity={"podAntiAffinity": near_all("app=web", "app=db")})) == {
        "a": "the Pod has anti-affinity to Pods with app=db, and it has 1 such Pod"
    }


def test_existing_pods_are_named_only_with_their_own_anti_affinity(world: Any, node: Make, pod: Make) -> None:
    local = pod("local", node="a", affinity={"podAntiAffinity": near("app=web")})
    zonal = pod("zonal", node="b", affinity={"podAntiAffinity": near("app=web", ZONE)})
    one = world([node(name, labels={ZONE: "east"}) for name in "ab"], [local, zonal])
    assert words(one, pod(labels={"app": "web"}))["a"].startswith("Pod local on this node has anti-affinity")


def test_an_assigned_pod_does_not_conflict_with_itself(world: Any, node: Make, pod: Make) -> None:
    web = pod(labels={"app": "web"}, affinity={"podAntiAffinity": near("app=web")})
    one = world([node("a")])
    one.place(web, "a")
    assert words(one, web) == {}


def test_a_nominated_pod_is_named_although_a_later_filter_also_rejects(world: Any, node: Make, pod: Make) -> None:
    port = [{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}]
    one = world([node("a")], [pod("victim", node="a", requests={"cpu": "4"})])
    one.framework.nominator.nominate(one.place_nowhere(pod("first", ports=port)), "a")
    assert "80/TCP, which is used by default/first" in words(one, pod(ports=port, requests={"cpu": "1"}))["a"]


def test_only_the_read_write_once_pod_pvc_that_is_in_use_is_named(world: Any, node: Make, pod: Make) -> None:
    one = world([node("a")], [pod("owner", node="a", volumes=mounting("used"))])
    for name in ("free", "used"):
        one.know(claim(name, name, mode="ReadWriteOncePod"), volume(name))
    assert words(one, pod(volumes=mounting("free", "used")))["a"].startswith("the PVC used allows")


def test_a_failing_custom_explanation_falls_back_to_the_reason(world: Any, node: Make, pod: Make) -> None:
    class Broken(FilterPlugin):
        name = "Broken"

        def filter(self, state: Any, pod: Any, node: Any) -> Any:
            return unschedulable("no licence")

        def explain_rejection(self, pod: Any, node: Any) -> str:
            raise KeyError("rack")

    one = world([node("a")], plugins=[*DEFAULT_PLUGINS, Registration("Broken", Broken)])
    assert words(one, pod()) == {"a": "Broken reports: no licence (its explain_rejection raised KeyError('rack'))"}


def test_a_pvc_that_has_selected_another_node_is_named(world: Any, node: Make, pod: Make) -> None:
    one = world([node("n1")])
    pinned = storage.claim("data", storageClassName="cloud")
    pinned["metadata"]["annotations"] = {SELECTED_NODE: "gone"}
    one.know(storage.storage_class("cloud", "csi.example.com"), pinned)
    assert words(one, pod(**storage.mounting("data"))) == {
        "n1": f"the PVC data waits for a volume on the node gone (annotation {SELECTED_NODE})"
    }


def test_a_shortage_of_volumes_names_the_pvcs_and_the_capacity(world: Any, node: Make, pod: Make) -> None:
    one = world([node("n1")])
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "csi.example.com"}}
    one.know(storage.storage_class("cloud", "csi.example.com"), driver | {"spec": {"storageCapacity": True}})
    one.know(*(storage.claim(name, storageClassName="cloud") for name in "ab"))
    assert words(one, pod(**storage.mounting("a", "b"))) == {
        "n1": "no CSIStorageCapacity for this node has room for at least one of the PVCs a and b"
    }


def test_a_missing_topology_label_differs_from_an_empty_one(world: Any, node: Make, pod: Make) -> None:
    running = [pod(name, node=name, labels={"app": "web"}) for name in ("n1", "n2")]
    one = world([node("n1", labels={"role": ""}), node("n2")], running)
    terms = near("app=web", "role")[REQUIRED] + near("app=web")[REQUIRED]
    assert words(one, pod(affinity={"podAntiAffinity": {REQUIRED: terms}}))["n2"].endswith("it has 1 such Pod")


def test_volume_zone_is_quoted_if_it_finds_no_pvc_without_its_pre_filter(world: Any, node: Make, pod: Make) -> None:
    one = world([node("n1")], plugins=[each for each in DEFAULT_PLUGINS if each.name in ("PrioritySort", "VolumeZone")])
    one.framework.pre_filters = []
    assert words(one, pod(**storage.mounting("a"))) == {"n1": 'VolumeZone reports: persistentvolumeclaim "a" not found'}
