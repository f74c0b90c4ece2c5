"""Decides which objects of a cluster to create, and in which order, to reproduce it in a simulation.

Secrets become placeholders with the keys that Pods refer to. Their values are empty, unless an image requires one.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import msgspec

from kubesim.api.manifest import manifest_of, without
from kubesim.api.meta import controller_of, field
from kubesim.api.pod_references import pod_references
from kubesim.api.resources import RESOURCE_CLAIMS
from kubesim.api.services import LAST_APPLIED, MIRROR_POD, TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.cluster.default_storage import DEFAULT_STORAGE_OBJECTS, STORED_CLASS
from kubesim.containers.known_images import known_image
from kubesim.importing.cluster.errors import ImportingError
from kubesim.importing.cluster.export_time import export_time_ns
from kubesim.importing.cluster.failing_pods import with_failures
from kubesim.importing.cluster.nodes import is_down, patched_conditions, scenario_node
from kubesim.importing.cluster.objects import KINDS, MADE_ANEW, STAGES, SYSTEM_NAMESPACES, resource_of

MADE_BY_CONTROLLERS = {("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")}
SNAPSHOT_KINDS = (KINDS | {"Node", "Event", "EndpointSlice"}) - {"Secret", "ConfigMap"}
# Webhooks on EKS and GKE add these readiness gates to Pods.
LOAD_BALANCER_GATES = ("target-health.elbv2.k8s.aws/", "cloud.google.com/load-balancer-neg-ready")
Key = tuple[str, str, str]


SecretKeys = dict[tuple[str, str], set[str]]  # Namespace and name -> keys.


class World(msgspec.Struct, frozen=True):
    """A cluster to simulate: nodes in the format of scenario files, objects by stage, and what was skipped."""

    nodes: tuple[dict[str, Any], ...]
    cordoned: tuple[str, ...]
    stages: dict[str, list[Object]]
    notes: tuple[str, ...]
    static_pods: dict[str, list[Object]] = {}  # By node.
    snapshot: tuple[Object, ...] = ()  # The real objects with their status, for `kubesim why`.
    conditions: dict[str, dict[str, str]] = {}  # By node: the status of those that its kubelet does not report.
    has_default_storage: bool = False  # Whether the simulator's default storage replaces the cluster's.

    @property
    def powered_off(self) -> list[str]:
        """The nodes that were not Ready."""
        return [node for node, conditions in self.conditions.items() if "Ready" in conditions]


def assemble(objects: Sequence[Object]) -> World:
    """Builds the `World` for these objects. Raises ImportingError if they include no Node."""
    left_out: Counter[str] = Counter()
    by_key: dict[Key, Object] = {}
    for obj in objects:
        if (kind := qualified_kind(obj)) in KINDS or kind in SNAPSHOT_KINDS:
            check_structure(obj)
            by_key[key_of(obj)] = obj
        elif obj["kind"] not in MADE_ANEW:
            left_out[f"{kind} (this kind is not imported)"] += 1
    nodes = [by_key[key] for key in sorted(by_key) if key[0] == "Node"]
    if not nodes:
        raise ImportingError("there is no Node among these objects; add `kubectl get nodes -o yaml`")
    static_pods = static_pods_of(by_key[key] for key in sorted(by_key))
    taken = [obj for key, obj in sorted(by_key.items()) if key[0] != "Node" and is_imported(obj, by_key, left_out)]
    now_ns = export_time_ns(by_key.values())
    made = [copy_of(obj, now_ns) for obj in taken if obj["kind"] != "Secret"]
    made += missing_replica_sets(taken)
    made += missing_service_accounts(made)
    unfinished = [obj for _, obj in sorted(by_key.items()) if field(obj, "status.phase") not in TERMINAL_PHASES]
    made += missing_priority_classes(unfinished, made)
    made += missing_runtime_classes(unfinished, made)
    made += secret_placeholders(made)
    made += resource_claim_placeholders(made)
    made += missing_namespaces(made)
    has_default_storage = any(map(is_default_storage_class, made))
    if has_default_storage:
        provided = set(map(key_of, DEFAULT_STORAGE_OBJECTS))
        made = [obj for obj in made if key_of(obj) not in provided]
    # Pods that have a node come first, so that a pending Pod cannot take their resources.
    made.sort(key=lambda obj: (not (obj.get("spec") or {}).get("nodeName"), key_of(obj)))
    stages: dict[str, list[Object]] = {}
    for file, kinds in STAGES.items():
        found = [obj for kind in kinds for obj in made if obj["kind"] == kind]
        if found:
            stages[file] = found
    notes = [f"left out: {number} {what}" for what, number in sorted(left_out.items())]
    notes += [f"{node['metadata']['name']} was not Ready, so it is powered off" for node in nodes if is_down(node)]
    notes += [
        f"volumes of {obj['metadata']['name']} need no attachment in the copy, so their Pods recover sooner"
        for obj in taken
        if obj["kind"] == "CSIDriver" and field(obj, "spec.attachRequired") is not False
    ]
    cordoned = [node["metadata"]["name"] for node in nodes if (node.get("spec") or {}).get("unschedulable")]
    snapshot = snapshot_of([by_key[key] for key in sorted(by_key)])
    conditions = {node["metadata"]["name"]: each for node in nodes if (each := patched_conditions(node))}
    world = World(
        scenario_nodes(nodes, by_key), tuple(cordoned), stages, tuple(notes), static_pods, snapshot, conditions,
        has_default_storage,
    )  # fmt: skip
    return without_reserved_node(world) if ("Node", "", RESERVED_NODE) in by_key else world


def scenario_nodes(nodes: Sequence[Object], by_key: dict[Key, Object]) -> tuple[dict[str, Any], ...]:
    """The nodes in the format of scenario files."""
    pods: dict[str, list[Object]] = {}
    for obj in by_key.values():
        if obj["kind"] == "Pod":
            pods.setdefault(field(obj, "spec.nodeName"), []).append(obj)
    return tuple(scenario_node(node, pods.get(node["metadata"]["name"], ())) for node in nodes)


def is_default_storage_class(obj: Object) -> bool:
    """Whether it is the StorageClass of minikube and of `kubesim start`, whose provisioner the simulator has."""
    is_default = STORED_CLASS["metadata"]["annotations"].items() <= obj["metadata"].get("annotations", {}).items()
    has_same_fields = all(obj.get(name) == value for name, value in STORED_CLASS.items() if name != "metadata")
    return has_same_fields and is_default and key_of(obj) == key_of(STORED_CLASS)


def qualified_kind(obj: Object) -> str:
    """The kind, with its API group if a built-in kind of another group has the same name: `Node.longhorn.io`."""
    kind: str = obj["kind"]
    group = obj["apiVersion"].rpartition("/")[0]
    row = resource_of(kind)
    return kind if row is None or row.group == group else f"{kind}.{group}"


def copy_of(obj: Object, now_ns: int) -> Object:
    """The manifest that creates an object in the simulated cluster. `now_ns` is the time of the export."""
    manifest = adapt_to_simulation(manifest_of(obj))
    return with_failures(manifest, obj, now_ns) if obj["kind"] == "Pod" else manifest


def adapt_to_simulation(obj: Object) -> Object:
    """The simulated cluster has only IPv4, no cloud load balancer, and no real CSI driver to attach a volume."""
    if obj["kind"] == "Pod" and (gates := obj["spec"].get("readinessGates")):
        kept = [gate for gate in gates if not str(field(gate, "conditionType")).startswith(LOAD_BALANCER_GATES)]
        return {**obj, "spec": {**obj["spec"], "readinessGates": kept}}
    if obj["kind"] == "Service":
        return {**obj, "spec": without(obj["spec"], ("ipFamilies", "ipFamilyPolicy"))}
    if obj["kind"] == "CSIDriver":
        return {**obj, "spec": {**(obj.get("spec") or {}), "attachRequired": False}}
    return obj


def snapshot_of(objects: list[Object]) -> tuple[Object, ...]:
    """The objects that controllers read, as they were. It is empty for manifests, which have no UIDs and no status."""
    kept = [obj for obj in objects if obj["kind"] in SNAPSHOT_KINDS and is_storage_version(obj)]
    if not all(obj["metadata"].get("uid") for obj in kept if obj["kind"] in ("Node", "Pod")):
        return ()
    if not all(obj["metadata"].get("creationTimestamp") or obj.get("status") for obj in kept if obj["kind"] == "Node"):
        return ()
    # Admission rejects new Pods without these, and an import may have left them out.
    required = missing_service_accounts(kept, with_default=True) + missing_priority_classes(kept, kept)
    required += resource_claim_placeholders(kept)
    return tuple(map(without_bookkeeping, kept + required + missing_namespaces(kept)))


def is_storage_version(obj: Object) -> bool:
    """Whether an object has the API version that the simulated API server stores."""
    row = resource_of(obj["kind"])
    return row is not None and row.api_version == obj.get("apiVersion")


def without_bookkeeping(obj: Object) -> Object:
    """An object without its revision, its managed fields and kubectl's copy of the last applied manifest."""
    metadata = without(obj["metadata"], ("resourceVersion", "managedFields"))
    if namespace := key_of(obj)[1]:
        metadata["namespace"] = namespace
    if "annotations" in metadata:
        metadata["annotations"] = without(metadata["annotations"] or {}, (LAST_APPLIED,))
    return {**obj, "metadata": metadata}


def check_structure(obj: Object) -> None:
    """Raises ImportingError if an object does not have the structure of its kind."""
    try:
        controller_of(obj)
        secret_placeholders([manifest_of(obj)])
        resource_claim_placeholders([obj])
        for part in ("spec", "status"):
            (obj.get(part) or {}).get("conditions")
        if obj["kind"] == "Node":
            scenario_node(obj)
        if obj["kind"] == "Pod":
            with_failures({}, obj, 0)
        export_time_ns([obj])
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        about = "/".join(filter(None, key_of(obj)))
        raise ImportingError(f"{about} is not a valid Kubernetes object ({type(error).__name__}: {error})") from None


def key_of(obj: Object) -> Key:
    """Kind, namespace, name."""
    metadata = obj["metadata"]
    namespace = metadata.get("namespace", "")
    row = resource_of(obj["kind"])
    if row is not None and row.namespaced:
        namespace = namespace or "default"
    return obj["kind"], namespace, metadata["name"]


def is_imported(obj: Object, by_key: dict[Key, Object], left_out: Counter[str]) -> bool:
    """Whether an object is imported. Skipped objects are counted, unless the control plane recreates them."""
    kind, namespace, name = key_of(obj)
    metadata = obj["metadata"]
    if kind in MADE_ANEW or (kind, name) in MADE_BY_CONTROLLERS or is_mirror(obj):
        return False
    if key_of(obj) == ("Service", "default", "kubernetes") or (kind == "PriorityClass" and name.startswith("system-")):
        return False
    if kind == "Namespace":
        return name not in SYSTEM_NAMESPACES
    if kind == "ConfigMap" and namespace in SYSTEM_NAMESPACES - {"default"}:
        return any(uses_config_map(other, name) for other in by_key.values() if key_of(other)[1] == namespace)
    if metadata.get("deletionTimestamp") and not outlasts_deletion(obj, by_key):
        left_out[f"{kind} (it was being deleted)"] += 1
        return False
    owner = controller_of(obj)
    if kind == "PersistentVolumeClaim" and owner is not None and owner["kind"] == "Pod":
        return False  # It belongs to an ephemeral volume, and is recreated for its Pod.
    why = {"Pod": pod_skip_reason, "Job": job_skip_reason, "ReplicaSet": replica_set_skip_reason}.get(kind)
    reason = why(obj) if why is not None else ""
    if reason:
        left_out[reason] += 1
    return not reason


def outlasts_deletion(obj: Object, by_key: dict[Key, Object]) -> bool:
    """A terminating volume may still be in use, and a StatefulSet does not replace its Pod on a dead node."""
    if obj["kind"] == "Pod" and (controller_of(obj) or {}).get("kind") == "StatefulSet":
        node = by_key.get(("Node", "", field(obj, "spec.nodeName")))
        return node is not None and is_down(node)
    return bool(field(obj, "status.phase") == "Bound")


def uses_config_map(obj: Object, config_map: str) -> bool:
    """Whether the Pods of an object use that ConfigMap."""
    references = (reference for spec in pod_specs(obj) for reference in pod_references(spec))
    return any((each.kind, each.name) == ("ConfigMap", config_map) for each in references)


def pod_skip_reason(pod: Object) -> str:
    """Why a Pod is not imported; "" if it is."""
    if (pod.get("status") or {}).get("phase") in TERMINAL_PHASES:
        return "Pod (it had terminated)"
    owner = controller_of(pod)
    if owner is not None and owner["kind"] == "Job":
        return "Pod of a Job (the Job creates a new one)"
    return ""


def job_skip_reason(job: Object) -> str:
    """Why a Job is not imported; "" if it is."""
    conditions = (job.get("status") or {}).get("conditions") or ()
    if any(each.get("type") in ("Complete", "Failed") and each.get("status") == "True" for each in conditions):
        return "Job (it had finished)"
    owner = controller_of(job)
    return (
        "Job of a CronJob (the CronJob creates a new one on schedule)" if owner and owner["kind"] == "CronJob" else ""
    )


def replica_set_skip_reason(replica_set: Object) -> str:
    """Why a ReplicaSet is not imported: an old revision only records a Deployment's history."""
    replicas = (replica_set.get("spec") or {}).get("replicas", 1)
    return "ReplicaSet (an old revision without Pods)" if not replicas and controller_of(replica_set) else ""


def missing_replica_sets(taken: Sequence[Object]) -> list[Object]:
    """ReplicaSets that own Pods but are missing from the input, rebuilt from their Deployments."""
    known = {key_of(obj): obj for obj in taken}
    made: dict[Key, Object] = {}
    for pod in taken:
        owner = controller_of(pod) if pod["kind"] == "Pod" else None
        if owner is None or owner["kind"] != "ReplicaSet":
            continue
        namespace = key_of(pod)[1]
        name, hash_ = owner["name"].rpartition("-")[::2]
        key = ("ReplicaSet", namespace, owner["name"])
        deployment = known.get(("Deployment", namespace, name))
        if key not in known and key not in made and deployment is not None:
            made[key] = replica_set_of(deployment, hash_, namespace)
    return list(made.values())


def replica_set_of(deployment: Object, hash_: str, namespace: str) -> Object:
    """The ReplicaSet for a Deployment's current template."""
    spec = deployment["spec"]
    labels = {"pod-template-hash": hash_}
    template = spec["template"]
    metadata = template.get("metadata") or {}
    own = {**(metadata.get("labels") or {}), **labels}
    selector = spec["selector"]
    return {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": f"{deployment['metadata']['name']}-{hash_}", "namespace": namespace, "labels": own},
        "spec": {
            "replicas": spec.get("replicas", 1),
            "selector": {**selector, "matchLabels": {**(selector.get("matchLabels") or {}), **labels}},
            "template": {**template, "metadata": {**metadata, "labels": own}},
        },
    }


def missing_service_accounts(made: Sequence[Object], *, with_default: bool = False) -> list[Object]:
    """ServiceAccounts that Pods use but the input lacks. A Pod is not admitted without its ServiceAccount."""
    named = {(key_of(obj)[1], spec.get("serviceAccountName") or "default") for obj in made for spec in pod_specs(obj)}
    there = {key_of(obj)[1:] for obj in made if obj["kind"] == "ServiceAccount"}
    return [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name, "namespace": namespace}}
        for namespace, name in sorted(key for key in named - there if with_default or key[1] != "default")
    ]


def missing_priority_classes(taken: Sequence[Object], made: Sequence[Object]) -> list[Object]:
    """PriorityClasses that Pods use but the input lacks, rebuilt from the Pods' priority values."""
    specs = [spec for obj in taken if obj["kind"] == "Pod" for spec in pod_specs(obj)]
    values = {spec["priorityClassName"]: spec.get("priority", 0) for spec in specs if spec.get("priorityClassName")}
    there = {obj["metadata"]["name"] for obj in made if obj["kind"] == "PriorityClass"}
    return [
        {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value}
        for name, value in sorted(values.items())
        if name not in there and not name.startswith("system-")
    ]


def missing_runtime_classes(taken: Sequence[Object], made: Sequence[Object]) -> list[Object]:
    """RuntimeClasses that Pods use but the input lacks, rebuilt from the Pods' overhead."""
    specs = [spec for obj in taken if obj["kind"] == "Pod" for spec in pod_specs(obj)]
    overheads = {spec["runtimeClassName"]: spec.get("overhead") for spec in specs if spec.get("runtimeClassName")}
    there = {obj["metadata"]["name"] for obj in made if obj["kind"] == "RuntimeClass"}
    return [
        {
            "apiVersion": "node.k8s.io/v1",
            "kind": "RuntimeClass",
            "metadata": {"name": name},
            "handler": "runc",
            **({"overhead": {"podFixed": overhead}} if overhead else {}),
        }
        for name, overhead in overheads.items()
        if name not in there
    ]


def resource_claim_placeholders(made: Sequence[Object]) -> list[Object]:
    """A ResourceClaim without devices for each one that is named. The scheduler waits until it exists."""
    named = {
        (key_of(obj)[1], claim["resourceClaimName"])
        for obj in made
        for spec in pod_specs(obj)
        for claim in spec.get("resourceClaims") or ()
        if claim.get("resourceClaimName")
    }
    head = {"apiVersion": RESOURCE_CLAIMS.api_version, "kind": RESOURCE_CLAIMS.kind}
    return [
        {**head, "metadata": {"name": name, "namespace": namespace}, "spec": {}} for namespace, name in sorted(named)
    ]


def secret_placeholders(made: Sequence[Object]) -> list[Object]:
    """A Secret for each one that is referenced, with the referenced keys."""
    data = {secret: dict.fromkeys(sorted(keys), "") for secret, keys in secrets_of(list(made)).items()}
    for obj in made:
        for name, key in required_secret_keys(obj):
            data.setdefault((key_of(obj)[1], name), {})[key] = "placeholder"
    return [
        {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": namespace},
            "type": "Opaque",
            "stringData": values,
        }
        for (namespace, name), values in sorted(data.items())
        if name
    ]


def required_secret_keys(obj: Object) -> Iterator[tuple[str, str]]:
    """The Secrets and keys for variables without which a simulated image exits, such as POSTGRES_PASSWORD."""
    for container in (each for spec in pod_specs(obj) for each in spec.get("containers") or ()):
        known = known_image(container.get("image") or "")
        if known is None or not known.needs:
            continue
        for variable in container.get("env") or ():
            if variable.get("name") in known.needs and (source := field(variable, "valueFrom.secretKeyRef")):
                yield source.get("name", ""), source.get("key", "")
        for source in container.get("envFrom") or ():
            if name := field(source, "secretRef.name"):
                yield name, known.needs[0]


def missing_namespaces(made: Sequence[Object]) -> list[Object]:
    """Namespaces that objects are in but the input lacks."""
    there = {obj["metadata"]["name"] for obj in made if obj["kind"] == "Namespace"} | SYSTEM_NAMESPACES
    wanted = {key_of(obj)[1] for obj in made} - there - {""}
    return [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in sorted(wanted)]


def secrets_of(objects: list[Object]) -> SecretKeys:
    """All Secrets that Pods and templates of Pods refer to."""
    found: SecretKeys = {}
    for obj in objects:
        namespace = obj["metadata"].get("namespace", "default")
        for spec in pod_specs(obj):
            for reference in pod_references(spec):
                if reference.kind == "Secret":
                    found.setdefault((namespace, reference.name), set()).update(reference.keys)
    return found


def pod_specs(obj: Object) -> Iterator[dict[str, Any]]:
    """The Pod specs in an object: its own, its template's, or its Job template's."""
    spec = obj.get("spec") or {}
    if obj["kind"] == "Pod":
        yield spec
    template = spec.get("template") or ((spec.get("jobTemplate") or {}).get("spec") or {}).get("template")
    if isinstance(template, dict) and isinstance(template.get("spec"), dict):
        yield template["spec"]


# -- the reserved node name ----------------------------------------------------------------------------

RESERVED_NODE = "control-plane"  # The host of the simulated control plane has this name.
RENAMED_NODE = "control-plane-node"


def without_reserved_node(world: World) -> World:
    """Renames the node RESERVED_NODE. It keeps its hostname label, so selectors still match it."""

    def renamed(name: str) -> str:
        return RENAMED_NODE if name == RESERVED_NODE else name

    def rebound(value: Any) -> Any:
        if isinstance(value, list):
            return [rebound(each) for each in value]
        if not isinstance(value, dict):
            return value
        if value.get("key") == "metadata.name" and "operator" in value:  # The node affinity of a DaemonSet's Pod.
            return {**value, "values": list(map(renamed, value.get("values") or ()))}
        return {key: renamed(each) if key == "nodeName" else rebound(each) for key, each in value.items()}

    def renamed_node(node: dict[str, Any]) -> dict[str, Any]:
        labels = {"kubernetes.io/hostname": RESERVED_NODE, **node.get("labels", {})}
        return {**node, "name": RENAMED_NODE, "labels": labels} if node["name"] == RESERVED_NODE else node

    return msgspec.structs.replace(
        world,
        nodes=tuple(map(renamed_node, world.nodes)),
        cordoned=tuple(map(renamed, world.cordoned)),
        conditions={renamed(node): each for node, each in world.conditions.items()},
        stages=rebound(world.stages),
        static_pods={renamed(node): pods for node, pods in world.static_pods.items()},
        notes=(*world.notes, f"the node {RESERVED_NODE} is imported as {RENAMED_NODE}, because its name is reserved"),
    )


# -- static pods ---------------------------------------------------------------------------------------
# Static Pods: the API only has their mirror Pods, so their manifests go into the static Pod directories of the
# simulated nodes.
#
# A drain does not evict them, and they stop with their node. In a kubeadm or minikube cluster, the control plane runs
# as static Pods.

TOLERATES_ALL = {"operator": "Exists", "effect": "NoExecute"}  # Every kubelet adds it.


def is_mirror(obj: Object) -> bool:
    """Whether an object is the mirror of a static Pod."""
    return obj["kind"] == "Pod" and MIRROR_POD in (obj["metadata"].get("annotations") or {})


def static_pods_of(objects: Iterable[Object]) -> dict[str, list[Object]]:
    """Node → the manifests of its static Pods."""
    found: dict[str, list[Object]] = {}
    for mirror in filter(is_mirror, objects):
        made = manifest_of(mirror)
        spec = {name: value for name, value in made["spec"].items() if name not in ("nodeName", "serviceAccountName")}
        spec["tolerations"] = [each for each in spec.get("tolerations") or () if each != TOLERATES_ALL]
        node = mirror["spec"].get("nodeName", "")
        metadata = {**made["metadata"], "name": made["metadata"]["name"].removesuffix(f"-{node}")}
        found.setdefault(node, []).append({**made, "metadata": metadata, "spec": spec})
    return found
