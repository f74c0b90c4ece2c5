"""The few facts about an object that its card in the whole-cluster figure shows, by kind."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Literal

from kubesim.api.conditions import condition
from kubesim.api.pod_references import claim_names
from kubesim.api.quantity import milli
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.presentation.figures.amounts import MEMORY, format_amount
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, kind_of, node_of
from kubesim.presentation.figures.job_counts import count_terminated
from kubesim.presentation.figures.request_path.policies import describe_peer, describe_port
from kubesim.presentation.picture.entries import short, slice_of

PODS_MAX = 4  # In one fact. The number of further Pods takes the place of one.
LABELS_MAX = 2
IMAGE = "image"
POD_SECURITY = "pod-security.kubernetes.io/"
REPLICATED_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController")
ZONE = "topology.kubernetes.io/zone"
MIRROR = "kubernetes.io/config.mirror"
# The words of a waiting container's long message that give the cause.
CAUSE = re.compile(
    r"toomanyrequests|access denied|no basic auth|unauthorized|manifest unknown|not found|couldn't find key \S+", re.I
)

Tone = Literal["text", "waiting", "failed", "running"]


class Fact(View, frozen=True):
    """A line of a card. It can have a bar that is filled to a `share`, or Pods beside its value."""

    label: str
    value: str
    tone: Tone = "text"
    share: float | None = None
    pods: list[PodView] | None = None
    gate: Literal["open", "closed"] | None = None  # For requests.
    is_detail: bool = False  # A lesson shows it only if it changes.
    maximum: float | None = None  # Of a field in a schema.
    rejected: float | None = None  # A value above that maximum.


class Subject:
    """An object with the cluster around it."""

    def __init__(self, cluster: ClusterState, key: str, obj: Object) -> None:
        self.cluster = cluster
        self.key = key
        self.obj = obj
        self.kind = kind_of(key)
        self.spec: Object = _mapping(obj.get("spec"))
        self.status: Object = _mapping(obj.get("status"))

    def neighbours(self, kind: str) -> dict[str, Object]:
        """Returns the objects of a kind in the same namespace."""
        namespace = self.obj["metadata"].get("namespace")
        found = self.cluster.of_kind(kind).items()
        return {key: each for key, each in found if each["metadata"].get("namespace") == namespace}

    def pods_fact(self, label: str, keys: Iterable[str], tone_if_none: Tone = "text") -> Fact:
        """Returns a fact that draws Pods. System Pods and plain addresses have no letter, so they are only counted."""
        existing = [key for key in keys if self.cluster.get(key) or kind_of(key) != "Pod"]
        if not existing:
            return Fact(label, "none", tone_if_none)
        room = PODS_MAX if len(existing) <= PODS_MAX else PODS_MAX - 1
        drawn = [self.cluster.pod_view(key) for key in existing[:room] if self.cluster.letter_of(key)]
        rest = len(existing) - len(drawn)
        return Fact(label, f"+{rest}" if drawn and rest else str(rest or ""), pods=drawn or None)


def facts_of(cluster: ClusterState, key: str, obj: Object) -> list[Fact]:
    """Returns the facts about an object, the most important first."""
    subject = Subject(cluster, key, obj)
    facts = list(BY_KIND.get(subject.kind, _any_object)(subject))
    if obj["metadata"].get("deletionTimestamp"):
        facts.insert(0, Fact("status", "Terminating", "waiting"))
    return facts


def pod_label_facts(workload: Object) -> list[Fact]:
    """Returns the labels of a workload's Pod template."""
    template = (workload.get("spec") or {}).get("template") or {}
    labels = (template.get("metadata") or {}).get("labels") or {}
    names = [name for name in labels if name != "pod-template-hash"][:LABELS_MAX]
    return [Fact("" if index else "Pod labels", f"{name}={labels[name]}") for index, name in enumerate(names)]


def port_facts(service: Object) -> list[Fact]:
    """Returns the ports of a Service, each with its target port."""
    ports = (service.get("spec") or {}).get("ports") or ()
    words = ", ".join(f"{each['port']} → {each.get('targetPort', each['port'])}" for each in ports)
    label = "ports" if len(ports) > 1 else "port"
    return [Fact(label, words)] if ports else []


def image_of(pod: Object) -> str:
    """Returns the first image of a Pod or a Pod template, without its registry and path."""
    containers = (pod.get("spec") or {}).get("containers") or ()
    return next((each.get("image", "").rpartition("/")[2] for each in containers), "")


def _mapping(value: Any) -> Object:
    return value if isinstance(value, dict) else {}  # A custom resource can have any content.


def _labels(labels: Mapping[str, str] | None) -> str:
    return ", ".join(f"{name}={value}" for name, value in (labels or {}).items())


def _meter(label: str, done: int, desired: int) -> Fact:
    share = min(1, done / desired) if desired else 0
    words = f"{done} of {desired}" if done <= desired else f"{desired} + {done - desired}"
    return Fact(label, words, "waiting" if done < desired else "text", share)


def _workload(subject: Subject) -> Iterator[Fact]:
    if condition(subject.obj, "ReplicaFailure").get("status") == "True":
        yield Fact("condition", "ReplicaFailure", "failed")
    elif (progressing := condition(subject.obj, "Progressing")).get("status") == "False":
        yield Fact("", progressing.get("reason", ""), "failed")
    template = subject.spec.get("template") or {}
    constraints = (template.get("spec") or {}).get("topologySpreadConstraints") or ()
    if any(each.get("topologyKey") == ZONE for each in constraints):
        yield Fact("spread by", "zone")
    yield Fact(IMAGE, image_of(template), is_detail=True)


def _job(subject: Subject) -> Iterator[Fact]:
    succeeded = count_terminated(subject.cluster, subject.key, subject.obj, "Succeeded")
    completions = subject.spec.get("completions")
    yield Fact("completed", str(succeeded)) if completions is None else _meter("completed", succeeded, completions)
    if failed := count_terminated(subject.cluster, subject.key, subject.obj, "Failed"):
        yield Fact("failed Pods", str(failed), "failed")
        yield Fact("backoffLimit", str(subject.spec.get("backoffLimit", "")))
    if (failure := condition(subject.obj, "Failed")).get("status") == "True":
        yield Fact("Failed", failure.get("reason", ""), "failed")
    elif condition(subject.obj, "Complete").get("status") == "True":
        yield Fact("status", "Complete", "running")


def _cron_job(subject: Subject) -> Iterator[Fact]:
    yield Fact("schedule", subject.spec.get("schedule", ""))
    yield Fact("last run", (subject.status.get("lastScheduleTime") or "")[11:16] or "none")
    jobs = [key for key in subject.neighbours("Job") if subject.cluster.workload_of(key) == subject.key]
    yield Fact("Jobs", f"{len(jobs)}, {len(subject.status.get('active') or ())} active")


def _pod(subject: Subject) -> Iterator[Fact]:
    statuses = (*(subject.status.get("initContainerStatuses") or ()), *(subject.status.get("containerStatuses") or ()))
    yield Fact("phase", subject.status.get("phase", "Pending"))
    if MIRROR in (subject.obj["metadata"].get("annotations") or {}):
        yield Fact("owner", f"Node {short(node_of(subject.obj))}")
        yield Fact("UID", subject.obj["metadata"].get("uid", "")[:8])
        yield from (Fact("container ID", each.get("containerID", "").rpartition("/")[2][:8]) for each in statuses[:1])
    init_containers = subject.spec.get("initContainers") or ()
    sidecars = {each["name"] for each in init_containers if each.get("restartPolicy") == "Always"}
    for status in statuses:
        name = f"{status['name']} (sidecar)" if status["name"] in sidecars else status["name"]
        state = status.get("state") or {}
        if ended := state.get("terminated"):
            code = ended.get("exitCode", 0)
            yield Fact(name, f"{ended.get('reason', 'exited')}, exit {code}", "failed" if code else "text")
        elif "running" in state:
            is_ready = status.get("ready")
            yield Fact(name, "running" if is_ready else "not ready", "running" if is_ready else "waiting")
        else:
            waiting = state.get("waiting") or {}
            yield Fact(name, waiting.get("reason", "waiting"), "waiting")
            if cause := CAUSE.search(waiting.get("message", "")):
                yield Fact("", cause[0], "failed")
    if restarts := sum(each.get("restartCount", 0) for each in statuses):
        yield Fact("restarts", str(restarts))
    for last in filter(None, ((each.get("lastState") or {}).get("terminated") for each in statuses)):
        yield Fact("last state", f"{last.get('reason', '')}, exit {last.get('exitCode', 0)}")
    for ended in filter(None, ((each.get("state") or {}).get("terminated") for each in statuses)):
        if ended.get("reason") == "Error" and ended.get("message"):
            yield Fact("message", " ".join(ended["message"][:60].split()))
    yield from _pod_settings(subject)


def _pod_settings(subject: Subject) -> Iterator[Fact]:
    if grace := subject.obj["metadata"].get("deletionGracePeriodSeconds"):
        yield Fact("grace period", f"{grace} s")
    yield from (Fact("pull Secret", each.get("name", "")) for each in subject.spec.get("imagePullSecrets") or ())
    for container in subject.spec.get("containers") or ():
        for rule in container.get("restartPolicyRules") or ():
            codes = rule.get("exitCodes") or {}
            label = "exit" if codes.get("operator") == "In" else "exit not"
            yield Fact(f"{label} {', '.join(map(str, codes.get('values') or ()))}", f"→ {rule.get('action', '')}")
        if hook := (container.get("lifecycle") or {}).get("preStop"):
            action = f"sleep {hook['sleep'].get('seconds', 0)}" if hook.get("sleep") else "HTTP request"
            command = " ".join((hook.get("exec") or {}).get("command") or ()).removeprefix("sh -c ")
            yield Fact("preStop hook", command[:60] or action)


def _node(subject: Subject) -> Iterator[Fact]:
    ready = condition(subject.obj, "Ready")
    status = ready.get("status", "Unknown")
    yield Fact("Ready", status, "running" if status == "True" else "failed")
    if status != "True":
        yield Fact("", ready.get("message", ""), "failed")
    for each in subject.status.get("conditions") or ():
        if each["type"] != "Ready" and each["status"] == "True":
            yield Fact(each["type"], "True", "failed")


def _endpoints(cluster: ClusterState, service: str) -> list[str]:
    slices = map(slice_of, cluster.of_kind("EndpointSlice").values())
    pods = {pod for each in slices if each.service == service for pod in each.pods}
    return sorted(pods, key=cluster.letter_of)


def _service(subject: Subject) -> Iterator[Fact]:
    spec = subject.spec
    if spec.get("type") == "ExternalName":
        yield Fact("external name", spec.get("externalName", ""))
        return
    yield subject.pods_fact("endpoints", _endpoints(subject.cluster, subject.key), "failed")
    node_port = next((each["nodePort"] for each in spec.get("ports") or () if each.get("nodePort")), None)
    if spec.get("type") != "LoadBalancer":  # Its three addresses leave no room.
        yield Fact("selector", _labels(spec.get("selector")) or "none")
    yield Fact("cluster IP", spec.get("clusterIP") or "none")
    if node_port:
        yield Fact("node port", str(node_port))
    if spec.get("type") == "LoadBalancer":
        yield _address("external IP", subject.status)


def _address(label: str, status: Object) -> Fact:
    ingress = (status.get("loadBalancer") or {}).get("ingress") or ()
    address = next((each.get("ip") or each.get("hostname") for each in ingress), "")
    return Fact(label, address or "pending", "text" if address else "waiting")


def _ingress(subject: Subject) -> Iterator[Fact]:
    for rule in subject.spec.get("rules") or ():
        for path in (rule.get("http") or {}).get("paths") or ():
            yield _backend(subject, f"{rule.get('host', '')}{path.get('path', '/')}", path["backend"])
    if default := subject.spec.get("defaultBackend"):
        yield _backend(subject, "default", default)
    yield _address("address", subject.status)


def _backend(ingress: Subject, route: str, backend: Object) -> Fact:
    if resource := backend.get("resource"):
        return Fact(route, f"→ {resource.get('kind')} {resource.get('name')}")
    name = (backend.get("service") or {}).get("name", "")
    exists = name in map(short, ingress.neighbours("Service"))
    return Fact(route, f"→ {name}") if exists else Fact(route, f"→ {name} (missing)", "failed")


def _network_policy(subject: Subject) -> Iterator[Fact]:
    def allowed(rule: Object, field: str) -> str:
        peers = " or ".join(re.sub("^in ", "Pods in ", describe_peer(each)) for each in rule.get(field) or ())
        peers = peers or "anywhere"
        ports = ", ".join(map(describe_port, rule.get("ports") or ()))
        return f"{peers} on {ports}" if ports else peers

    yield Fact("selects", str(label_selector(subject.spec.get("podSelector") or {})) or "all Pods")
    for direction, field in (("Ingress", "from"), ("Egress", "to")):
        if direction in (subject.spec.get("policyTypes") or ()):
            rules = subject.spec.get(direction.lower()) or ()
            peers = "; ".join(allowed(rule, field) for rule in rules)
            yield Fact(f"allows {field}", peers or "nothing", "text" if peers else "failed")


def _config_map(subject: Subject) -> Iterator[Fact]:
    for name, text in (subject.obj.get("data") or {}).items():
        yield Fact(name, " ".join(text[:60].split()))


def _secret(subject: Subject) -> Iterator[Fact]:
    yield Fact("type", subject.obj.get("type", "Opaque").rpartition("/")[2])
    yield from (Fact("key", name) for name in subject.obj.get("data") or ())


def _phase(status: Object) -> Fact:
    phase = status.get("phase", "Pending")
    return Fact("status", phase, "text" if phase in ("Bound", "Available") else "waiting")


def _claim(subject: Subject) -> Iterator[Fact]:
    yield _phase(subject.status)
    yield Fact("volume", _volume_name(subject.spec.get("volumeName", "")) or "none")
    yield Fact("access", ", ".join(subject.spec.get("accessModes") or ()))
    uid = subject.obj["metadata"].get("uid")  # A provisioned disk is named after it.
    for key, node in subject.cluster.of_kind("Node").items():
        if uid and any(each["name"].endswith(uid) for each in (node.get("status") or {}).get("volumesAttached") or ()):
            yield Fact("attached to", short(key))
    pods = subject.neighbours("Pod").items()
    users = [
        subject.cluster.letter_of(key) or short(key)
        for key, pod in pods
        if short(subject.key) in claim_names(pod).values()
    ]
    yield Fact("used by Pods", ", ".join(users) if 0 < len(users) <= PODS_MAX else str(len(users)))


def _volume_name(name: str) -> str:
    return f"{name[:12]}…" if name.startswith("pvc-") and len(name) > 12 else name


def _volume(subject: Subject) -> Iterator[Fact]:
    yield _phase(subject.status)
    yield Fact("claim", (subject.spec.get("claimRef") or {}).get("name", "none"))
    yield Fact("reclaim policy", subject.spec.get("persistentVolumeReclaimPolicy", ""))


def _storage_class(subject: Subject) -> Iterator[Fact]:
    yield Fact("reclaim policy", subject.obj.get("reclaimPolicy", ""))


def _quota(subject: Subject) -> Iterator[Fact]:
    used = subject.status.get("used") or {}
    for name, hard in (subject.spec.get("hard") or {}).items():
        share = min(1, milli(used.get(name, 0)) / milli(hard)) if milli(hard) else 1
        yield Fact(name, f"{used.get(name, 0)} of {hard}", "failed" if share == 1 else "text", share)


def _disruption_budget(subject: Subject) -> Iterator[Fact]:
    allowed = subject.status.get("disruptionsAllowed", 0)
    yield Fact("allowed disruptions", str(allowed), "running" if allowed else "failed")
    yield from (
        Fact(name, str(subject.spec[name])) for name in ("minAvailable", "maxUnavailable") if name in subject.spec
    )
    yield _meter("healthy", subject.status.get("currentHealthy", 0), subject.status.get("expectedPods", 0))


def _autoscaler(subject: Subject) -> Iterator[Fact]:
    def amount(metrics: list[Object] | None, field: str) -> str:
        first = metrics[0] if metrics else {}  # The status of a metric that cannot be read has no source.
        source: Object = next((each for each in first.values() if isinstance(each, dict)), {})
        values = source.get(field) or {}
        if "averageUtilization" in values:
            return f"{values['averageUtilization']}%"
        quantity = values.get("averageValue", values.get("value"))
        if quantity is None:
            return "unknown"
        if source.get("name") == MEMORY:
            return format_amount(milli(quantity), MEMORY)
        return f"{milli(quantity) / 1000:.12g}"

    yield Fact("current value", amount(subject.status.get("currentMetrics"), "current"))
    yield Fact("target", amount(subject.spec.get("metrics"), "target"))
    yield Fact("replicas", f"{subject.spec.get('minReplicas', 1)} to {subject.spec.get('maxReplicas')}")


def _role(subject: Subject) -> Iterator[Fact]:
    for rule in subject.obj.get("rules") or ():
        resources = ", ".join(rule.get("resources") or rule.get("nonResourceURLs") or ())
        yield Fact(resources, ", ".join(rule["verbs"]))
        if names := rule.get("resourceNames"):
            yield Fact("only", ", ".join(names))


def _role_binding(subject: Subject) -> Iterator[Fact]:
    yield Fact(subject.obj["roleRef"]["kind"], subject.obj["roleRef"]["name"])
    yield from (Fact(each["kind"], each["name"]) for each in subject.obj.get("subjects") or ())


def _namespace(subject: Subject) -> Iterator[Fact]:
    for name, level in (subject.obj["metadata"].get("labels") or {}).items():
        if name.startswith(POD_SECURITY):
            yield Fact(name.removeprefix(POD_SECURITY), level)


def _webhooks(subject: Subject) -> Iterator[Fact]:
    for webhook in subject.obj.get("webhooks") or ():
        is_closed = webhook.get("failurePolicy") == "Fail"
        yield _gate("if no answer", is_closed=is_closed)
        if service := webhook["clientConfig"].get("service"):
            pods = _endpoints(subject.cluster, f"Service {service.get('namespace')}/{service.get('name')}")
            yield subject.pods_fact(f"calls {service.get('name')}", pods, "failed")
        else:
            yield Fact("calls", "a URL")


def _gate(label: str, *, is_closed: bool) -> Fact:
    return Fact(label, "denied", "failed", gate="closed") if is_closed else Fact(label, "allowed", gate="open")


def _definition(subject: Subject) -> Iterator[Fact]:
    yield Fact("kind", subject.spec["names"]["kind"])
    yield Fact("group", subject.spec["group"], is_detail=True)
    for version in (each for each in subject.spec.get("versions") or () if each.get("storage")):
        schema = (version.get("schema") or {}).get("openAPIV3Schema") or {}
        fields = ((schema.get("properties") or {}).get("spec") or {}).get("properties") or {}
        for name, field in fields.items():
            if "maximum" in field:
                sign = "<" if field.get("exclusiveMaximum") else "≤"
                maximum = field["maximum"]
                has_bar = isinstance(maximum, int | float) and maximum > 0
                yield Fact(name, f"{sign} {maximum}", maximum=maximum if has_bar else None)


def _admission_policy(subject: Subject) -> Iterator[Fact]:
    for rule in (subject.spec.get("matchConstraints") or {}).get("resourceRules") or ():
        yield Fact("checks", ", ".join(rule.get("resources") or ()))
    for validation in subject.spec.get("validations") or ():
        yield Fact("rule", (validation.get("message") or validation.get("expression", ""))[:60])
    bindings = (each["spec"] for each in subject.cluster.all("ValidatingAdmissionPolicyBinding").values())
    bound = (each for each in bindings if each.get("policyName") == short(subject.key))
    yield _gate("violation", is_closed=any("Deny" in (each.get("validationActions") or ()) for each in bound))


def _admission_binding(subject: Subject) -> Iterator[Fact]:
    yield Fact("policy", subject.spec.get("policyName", ""))
    yield Fact("validationActions", ", ".join(subject.spec.get("validationActions") or ()))


def _any_object(subject: Subject) -> Iterator[Fact]:
    for name, value in subject.spec.items():
        if isinstance(value, str | int | float):
            yield Fact(name, str(value).lower() if isinstance(value, bool) else str(value)[:60])


BY_KIND: dict[str, Callable[[Subject], Iterator[Fact]]] = {
    **dict.fromkeys(REPLICATED_KINDS, _workload),
    **dict.fromkeys(("Role", "ClusterRole"), _role),
    **dict.fromkeys(("RoleBinding", "ClusterRoleBinding"), _role_binding),
    **dict.fromkeys(("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"), _webhooks),
    "ConfigMap": _config_map,
    "CronJob": _cron_job,
    "CustomResourceDefinition": _definition,
    "HorizontalPodAutoscaler": _autoscaler,
    "Ingress": _ingress,
    "Job": _job,
    "Namespace": _namespace,
    "NetworkPolicy": _network_policy,
    "Node": _node,
    "PersistentVolume": _volume,
    "PersistentVolumeClaim": _claim,
    "Pod": _pod,
    "PodDisruptionBudget": _disruption_budget,
    "ResourceQuota": _quota,
    "Secret": _secret,
    "Service": _service,
    "StorageClass": _storage_class,
    "ValidatingAdmissionPolicy": _admission_policy,
    "ValidatingAdmissionPolicyBinding": _admission_binding,
}
