"""Finds the warnings about workloads: settings that cause incidents, but whose effect the search cannot show.

The effect depends on what is not simulated, such as the load, the delay of proxies, or the other Pods of a cluster.
A liveness probe that allows less time than a stated start is certain to fail, so that is a finding instead.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

import msgspec

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, POD_DISRUPTION_BUDGETS, SERVICES
from kubesim.api.scheduling import tolerates
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views.core_affinity import Toleration
from kubesim.api.views.core_node import Taint
from kubesim.cluster import SimCluster
from kubesim.kubelet.container.hooks import total_sleep_seconds
from kubesim.sim import subject_name
from kubesim.testing.applications.diagnosis.fixes import PREFERRED, REQUIRED, budget_field, budgets_of, pod_field
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, Risk, WarningKind, subject_of
from kubesim.testing.applications.model.ports import PodPorts, client_ports, probed_ports
from kubesim.testing.applications.model.workloads import (
    RESOURCES,
    Workload,
    annotated_start_seconds,
    containers_of,
    current,
    desired_replicas,
    labels_of,
    pod_template,
    pod_templates,
    target_of,
)

CORDON = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")
DEFAULT_PORTS = (80, 8080)  # They are left over from templates and examples.
VERSION_LABELS = ("helm.sh/chart", "chart", "app.kubernetes.io/version")
VERSION = re.compile(r"\d+\.\d+")
# The options and variables with which a program keeps serving for a while after SIGTERM.
SHUTDOWN_DELAY = re.compile(r"(shutdown|termination|drain)[-_.]?(delay|wait|grace)|AcceptGraceTimeout", re.IGNORECASE)


class WorkloadRisks:
    """The risks of one workload that has Pods. `services` are the keys of the Services that it answers for."""

    def __init__(self, cluster: SimCluster, workload: Workload, services: Sequence[str]) -> None:
        self._cluster = cluster
        self._workload = workload
        self._subject = workload.subject
        self._object = current(cluster, workload)
        self._template = pod_template(self._object)
        self._pod = PodPorts(cluster, workload.namespace, self._template)
        self._replicas = desired_replicas(self._object)
        self._has_replicas = self._replicas > 1 and workload.kind != "DaemonSet"
        stored = (cluster.get(SERVICES, key) for key in services)
        self._ports = [port for service in stored if service is not None for port in client_ports(service)]

    def __iter__(self) -> Iterator[Risk | Mistake]:
        yield from self._shutdown()
        yield from self._spreading()
        yield from self._evictions()
        yield from self._cordons()
        yield from self._governing_service()
        yield from self._immutable_versions()
        for container in self._pod.containers:
            yield from self._probe_ports(container)
            yield from self._early_liveness_probe(container)

    def _shutdown(self) -> Iterator[Risk]:
        """Only a Pod whose traffic another one can take over gains anything from a delay."""
        if not self._ports or (self._replicas < 2 and field(self._object, "spec.strategy.type") != "RollingUpdate"):
            return
        servers = [each for port in self._ports for each in self._pod.servers(port)] or self._pod.containers
        hooks = [hook for each in servers if (hook := field(each, "lifecycle.preStop"))]
        settings = [each.get(name) for each in servers for name in ("command", "args", "env")]
        grace_seconds = self._template["spec"]["terminationGracePeriodSeconds"]
        if not hooks and not SHUTDOWN_DELAY.search(json_codec.dumps(settings).decode()):
            summary = f"{self._subject} has no preStop hook, so requests can fail in each rollout"
            advice = (
                "Proxies still send requests just after SIGTERM. Unless the program waits, add sleep: {seconds: 5}, or "
                "as long as a cloud load balancer needs to remove a target."
            )
            yield self._risk(WarningKind.NO_PRESTOP, summary, "containers[].lifecycle.preStop", advice)
        elif (seconds := max(map(_sleep_seconds, hooks), default=0)) >= max(grace_seconds, 1):
            summary = (
                f"The preStop hook of {self._subject} sleeps {seconds} s, but the grace period is {grace_seconds} s"
            )
            advice = "Make it longer than the hook and the program's shutdown together, or requests are cut off."
            yield self._risk(WarningKind.SHORT_GRACE_PERIOD, summary, "terminationGracePeriodSeconds", advice)

    def _spreading(self) -> Iterator[Risk]:
        spec = self._template["spec"]
        anti_affinity = field(spec, "affinity.podAntiAffinity") or {}
        preferred = (each["podAffinityTerm"] for each in anti_affinity.get(PREFERRED, ()))
        terms = [*spec.get("topologySpreadConstraints", ()), *anti_affinity.get(REQUIRED, ()), *preferred]
        labels = labels_of(self._template)
        is_spread = any(label_selector(term.get("labelSelector")).matches(labels) for term in terms)
        ports = [port for container in self._pod.containers for port in container.get("ports", ())]
        has_host_port = any(port.get("hostPort") or spec.get("hostNetwork") for port in ports)
        if self._has_replicas and not is_spread and not has_host_port:
            summary = f"Nothing keeps the {self._replicas} replicas of {self._subject} on different nodes"
            advice = "Add a constraint for kubernetes.io/hostname whose labelSelector matches these Pods."
            yield self._risk(WarningKind.NOT_SPREAD, summary, "topologySpreadConstraints", advice)

    def _evictions(self) -> Iterator[Risk]:
        if not self._has_replicas or not self._ports:
            return
        budgets = budgets_of(self._template, self._workload.namespace, self._cluster.all(POD_DISRUPTION_BUDGETS))
        summary = f"Drains can evict all Pods of {self._subject} at the same time"
        if not budgets:
            budget = f"PodDisruptionBudget {self._workload.key}"
            fix = Fix(budget, "spec.maxUnavailable", "Create this PodDisruptionBudget with maxUnavailable: 1.")
            yield Risk(WarningKind.NO_PDB, self._subject, summary, fix)
        elif (
            field(budgets[0].object, "status.disruptionsAllowed") and not budgets[0].object["status"]["desiredHealthy"]
        ):
            fix = Fix(subject_name(budgets[0]), budget_field(budgets[0]), "Keep at least one Pod available.")
            yield Risk(WarningKind.NO_PDB, self._subject, summary, fix)

    def _cordons(self) -> Iterator[Risk]:
        """A drain does not evict the Pods of a DaemonSet, which always tolerate a cordon."""
        tolerations = msgspec.convert(self._template["spec"].get("tolerations") or [], list[Toleration])
        if self._workload.kind != "DaemonSet" and any(tolerates(each, CORDON) for each in tolerations):
            summary = f"The Pods of {self._subject} tolerate a cordon, so they can return to a drained node"
            advice = f"Tolerate only the taints that the Pods need, by key, and not {CORDON.key}."
            yield self._risk(WarningKind.TOLERATES_CORDON, summary, "tolerations", advice)

    def _governing_service(self) -> Iterator[Risk]:
        """A missing governing Service matters only if the Pods use the DNS names that it would give them."""
        name = self._object["spec"].get("serviceName")
        if not name or self._cluster.get(SERVICES, f"{self._workload.namespace}/{name}") is not None:
            return
        # The second form follows a variable, as in `$(POD_NAME).peers`.
        if self._pod.mentions(f"{self._workload.name}-0.{name}") or self._pod.mentions(f".{name}"):
            summary = f"The Pods of {self._subject} have no DNS names, because Service {name} is not in the manifests"
            fix = Fix(self._subject, "spec.serviceName", "Use the name of a headless Service that selects these Pods.")
            yield Risk(WarningKind.MISSING_TARGET, self._subject, summary, fix)

    def _immutable_versions(self) -> Iterator[Risk]:
        immutable = {"selector": field(self._object, "spec.selector.matchLabels") or {}}
        for claim in self._object["spec"].get("volumeClaimTemplates", ()):
            immutable["volumeClaimTemplates"] = immutable.get("volumeClaimTemplates", {}) | labels_of(claim)
        for name, labels in immutable.items():
            if keys := [key for key in VERSION_LABELS if VERSION.search(labels.get(key, ""))]:
                summary = f"{self._subject} has the label {keys[0]} in its {name}, so the next upgrade will be rejected"
                fix = Fix(self._subject, f"spec.{name}", "It is immutable. Keep versions only in the Pod template.")
                yield Risk(WarningKind.IMMUTABLE_VERSION, self._subject, summary, fix)

    def _probe_ports(self, container: Object) -> Iterator[Risk]:
        """Many programs have an undeclared port for their probes, so a number counts only with a further sign."""
        names = [port.get("name") for port in container.get("ports", ())]
        known = [*names, *(port.number for port in self._pod.declared), *(port["targetPort"] for port in self._ports)]
        known += [port["port"] for port in self._ports]  # A probe of such a port is a finding.
        probed = probed_ports(container)
        do_probes_differ = any(port in known for port in probed.values())
        for probe, port in probed.items():
            if isinstance(port, str):  # The kubelet looks only in this container, and skips the probe otherwise.
                is_missing = port not in names
            else:
                is_suspect = bool(names) and port not in known and (port in DEFAULT_PORTS or do_probes_differ)
                is_missing = is_suspect and not self._pod.mentions(port)
            if is_missing:
                path = pod_field(self._workload, "containers")
                yield undeclared_probe_port(self._subject, path, container["name"], probe, port)
                return

    def _early_liveness_probe(self, container: Object) -> Iterator[Risk | Mistake]:
        """The behavior annotation states how long a start takes. The delay of a readiness probe only suggests it."""
        probe = container.get("livenessProbe")
        if probe is None or "startupProbe" in container:
            return
        limit = probe.get("initialDelaySeconds", 0) + probe["failureThreshold"] * probe["periodSeconds"]
        delay = field(container, "readinessProbe.initialDelaySeconds") or 0
        stated = annotated_start_seconds(self._template, container)
        if (expected := max(delay, stated)) <= limit:
            return
        summary = (
            f"The livenessProbe of {self._subject} can restart {container['name']} after {limit} s, but it is "
            f"not ready for {expected:g} s"
        )
        advice = "Add a startup probe that allows for the slowest start."
        risk = self._risk(WarningKind.EARLY_LIVENESS_PROBE, summary, "containers[].startupProbe", advice)
        if stated <= limit or "exec" in probe:  # A command can succeed before the program listens.
            yield risk
            return
        cause = f"Container {container['name']} listens after {stated:g} s, but its liveness probe allows {limit} s."
        yield Mistake(FindingKind.NOT_STARTED, self._subject, f"{self._subject} does not start", cause, risk.fix)

    def _risk(self, kind: WarningKind, summary: str, name: str, advice: str) -> Risk:
        return Risk(kind, self._subject, summary, Fix(self._subject, pod_field(self._workload, name), advice))


def _sleep_seconds(hook: Object) -> int:
    return int(field(hook, "sleep.seconds") or total_sleep_seconds(field(hook, "exec.command") or ()))


def unused_budget(cluster: SimCluster, budget: Stored, workloads: Iterable[Workload]) -> Iterator[Risk]:
    """A PDB that selects no Pod template, next to a workload without a PDB. Charts leave PDBs of disabled parts."""
    templates = pod_templates(cluster)
    budgets = cluster.all(POD_DISRUPTION_BUDGETS)
    near = (each for each in workloads if each.namespace == budget.namespace and each.kind != "DaemonSet")
    is_used = any(budgets_of(template, owner.namespace, [budget]) for owner, template in templates.items())
    if not is_used and not all(budgets_of(templates[each], each.namespace, budgets) for each in near):
        subject = subject_name(budget)
        fix = Fix(subject, "spec.selector", "Use the labels of the Pod template.")
        yield Risk(WarningKind.MISSING_TARGET, subject, f"{subject} selects no Pod, so it protects nothing", fix)


def autoscaler_risks(
    cluster: SimCluster, autoscaler: Stored, pods: Mapping[Workload, Sequence[Stored]], objects: Sequence[Object]
) -> Iterator[Risk]:
    """A HorizontalPodAutoscaler that cannot scale, or whose result each release overwrites."""
    subject = subject_name(autoscaler)
    spec = autoscaler.object["spec"]
    target = target_of(autoscaler)
    if target.kind not in RESOURCES:
        return
    if cluster.get(target.resource, target.key) is None:
        fix = Fix(subject, "spec.scaleTargetRef", "Use the kind and the name of the workload.")
        summary = f"{subject} scales {target.subject}, which is not in the manifests"
        yield Risk(WarningKind.MISSING_TARGET, subject, summary, fix)
        return
    for pod in pods.get(target, ())[:1]:  # A LimitRange adds requests to the Pod, not to its template.
        for resource, name in _missing_requests(spec, pod.object):
            summary = f"{subject} cannot scale on {resource}, because the container {name} does not request any"
            advice = "Utilization is a percentage of the request, so every container needs one."
            fix = Fix(target.subject, pod_field(target, "containers[].resources.requests"), advice)
            yield Risk(WarningKind.AUTOSCALING, subject, summary, fix)
    yield from _shared_pods(cluster, autoscaler, target)
    manifest = next((obj for obj in objects if subject_of(obj) == target.subject), {})
    if (replicas := field(manifest, "spec.replicas")) and replicas < spec["maxReplicas"]:
        summary = f"Applying {target.subject} resets its replicas to {replicas}, even if {subject} has raised them"
        fix = Fix(target.subject, "spec.replicas", "Remove it, because the HorizontalPodAutoscaler sets it.")
        yield Risk(WarningKind.AUTOSCALING, target.subject, summary, fix)


def _shared_pods(cluster: SimCluster, autoscaler: Stored, target: Workload) -> Iterator[Risk]:
    """An HPA finds Pods by its target's selector, not by their owner."""
    subject = subject_name(autoscaler)
    for other in cluster.all(HORIZONTAL_POD_AUTOSCALERS):
        if other.key < autoscaler.key and target_of(other) == target:
            summary = f"{subject} and {subject_name(other)} have the same target, so neither scales it"
            fix = Fix(subject, "spec.scaleTargetRef", "Keep one HorizontalPodAutoscaler, with all the metrics.")
            yield Risk(WarningKind.AUTOSCALING, subject, summary, fix)
    if target.kind not in ("Deployment", "StatefulSet"):
        return
    selector = label_selector(current(cluster, target)["spec"]["selector"])
    for owner, template in pod_templates(cluster).items():
        is_other_workload = owner != target and owner.namespace == target.namespace and owner.kind in RESOURCES
        if is_other_workload and selector.matches(labels_of(template)):
            summary = f"{subject} also measures {owner.subject}, because the selector of its target matches those Pods"
            fix = Fix(target.subject, "spec.selector", "Use labels that only its own Pods have.")
            yield Risk(WarningKind.AUTOSCALING, subject, summary, fix)


def _missing_requests(autoscaler: Object, pod: Object) -> Iterator[tuple[str, str]]:
    """The resource of each utilization metric that a container does not request, and that container."""
    for metric in autoscaler.get("metrics", ()):
        source = metric.get("resource") or metric.get("containerResource") or {}
        if not field(source, "target.averageUtilization"):
            continue
        path = f"resources.requests.{source['name']}"
        measured = (each for each in containers_of(pod) if source.get("container", each["name"]) == each["name"])
        missing = [each["name"] for each in measured if field(each, path) is None]
        if missing and field(pod["spec"], path) is None:
            yield source["name"], missing[0]


def undeclared_probe_port(subject: str, path: str, container: str, probe: str, port: int | str) -> Risk:
    """The warning about a probe's port. `path` is the workload's field with the containers."""
    summary = f"The {probe} of {subject} uses port {port}, which {container} does not declare"
    advice = "Use a port that the container declares. If the program listens on this one too, declare it."
    return Risk(WarningKind.UNDECLARED_PORT, subject, summary, Fix(subject, f"{path}[].{probe}", advice))
