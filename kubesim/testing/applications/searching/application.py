"""The application under test: its workloads, the Services whose outages are measured, and its quorums."""

from collections.abc import Iterator, Mapping, Sequence

import msgspec

from kubesim.addons.catalogue import SYSTEM_NAMESPACES
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, INGRESSES, POD_DISRUPTION_BUDGETS, SERVICES, Resource
from kubesim.api.services import selector_of, selects
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.testing.applications.diagnosis.risks import WorkloadRisks, autoscaler_risks, unused_budget
from kubesim.testing.applications.diagnosis.routing import ServiceRouting, ingress_mistakes
from kubesim.testing.applications.installing.images import image_mistakes
from kubesim.testing.applications.model.findings import Mistake, Risk
from kubesim.testing.applications.model.monitor import Quorum, answering_pods, backends_of
from kubesim.testing.applications.model.workloads import (
    Workload,
    current,
    desired_replicas,
    labels_of,
    pod_templates,
    pods_by_workload,
    workloads_of,
)


class ApplicationError(Exception):
    """There is nothing to test, or a quorum does not fit the application."""


class ServiceGroup(msgspec.Struct, frozen=True):
    """Services that select the same workloads, such as a Service and its headless twin. They fail together."""

    keys: tuple[str, ...]
    workloads: tuple[Workload, ...]
    pods: int


class Application(msgspec.Struct, frozen=True):
    """A running application."""

    workloads: tuple[Workload, ...]
    services: tuple[ServiceGroup, ...] = ()
    quorums: tuple[Quorum, ...] = ()
    broken_services: tuple[str, ...] = ()  # They have no endpoint although all Pods are Ready.
    notes: tuple[str, ...] = ()
    warnings: tuple[Risk, ...] = ()
    mistakes: tuple[Mistake, ...] = ()


def find_workloads(cluster: SimCluster, objects: Sequence[Object]) -> tuple[Workload, ...]:
    """The workloads among the installed objects; without any objects, those of the cluster's users."""
    found = tuple(each for each in workloads_of(cluster) if is_tested(each.kind, each.key, objects))
    if not found:
        raise ApplicationError("there is nothing to test: no Deployment, StatefulSet, DaemonSet or Pod was found")
    return found


def inspect_application(
    cluster: SimCluster, objects: Sequence[Object], quorums: Mapping[str, int | None], *, has_operators: bool
) -> Application:
    """Describes an application whose Pods are running. `has_operators`: custom resources may cause further Pods."""
    workloads = find_workloads(cluster, objects)
    pods = {each: found for each, found in pods_by_workload(cluster).items() if each in workloads}
    if not pods:
        raise ApplicationError("there is nothing to test: the workloads have no Pods; check their replicas and nodes")
    templates = {each: template for each, template in pod_templates(cluster).items() if _can_have_pods(cluster, each)}
    services = _Services(cluster, pods, templates)
    for service in cluster.all(SERVICES):
        if selector_of(service.object):
            services.add(service, is_own=is_tested("Service", service.key, objects), has_operators=has_operators)
    groups = [
        ServiceGroup(tuple(keys), each, sum(len(pods[one]) for one in each)) for each, keys in services.groups.items()
    ]
    resolved = [each for name, members in quorums.items() for each in _quorums(cluster, workloads, name, members)]
    measured = [*(each for group in groups for each in group.workloads), *(each.workload for each in resolved)]
    notes = [
        f"Downtime is not measured for Services that select {what}: {', '.join(keys)}."
        for what, keys in services.skipped.items()
    ]
    if unmeasured := ", ".join(each.subject for each in pods if each not in measured):
        notes.append(f"Downtime is not measured for {unmeasured}: that needs a working Service, or --quorum.")
    if empty := ", ".join(each.subject for each in workloads if each not in pods):
        notes.append(f"These workloads have no Pods, so they are not tested: {empty}.")
    mistakes = [*services.mistakes, *_other_mistakes(cluster, objects, pods, groups, has_operators=has_operators)]
    for obj in objects or _objects_with_pods(cluster):
        mistakes += image_mistakes(obj, cluster.registries)
    return Application(
        workloads,
        tuple(groups),
        tuple(resolved),
        tuple(services.broken),
        tuple(notes),
        tuple(dict.fromkeys(each for each in mistakes if isinstance(each, Risk))),
        tuple(each for each in mistakes if isinstance(each, Mistake)),
    )


def _objects_with_pods(cluster: SimCluster) -> list[Object]:
    """The workloads, Jobs and CronJobs of the cluster's users."""
    return [current(cluster, each) for each in pod_templates(cluster) if is_tested(each.kind, each.key, ())]


class _Services:
    """Sorts Services into those that are measured, those that are skipped, and those that do not work."""

    def __init__(
        self, cluster: SimCluster, pods: Mapping[Workload, Sequence[Stored]], templates: Mapping[Workload, Object]
    ) -> None:
        self.groups: dict[tuple[Workload, ...], list[str]] = {}
        self.skipped: dict[str, list[str]] = {}  # By what they select.
        self.broken: list[str] = []
        self.mistakes: list[Mistake | Risk] = []
        self._cluster = cluster
        self._pods = pods
        self._templates = templates

    def add(self, service: Stored, *, is_own: bool, has_operators: bool) -> None:
        """`is_own`: it is part of the application, so its mistakes are reported."""
        pods = self._pods
        selected = {each: count for each in pods if (count := len(selected_pods(service, pods[each])))}
        if any(count < len(pods[each]) for each, count in selected.items()):
            self.skipped.setdefault("individual Pods of a workload", []).append(service.key)
            return
        routing = ServiceRouting(self._cluster, service, self._templates)
        mistakes = list(routing.mistakes()) if is_own and backends_of(self._cluster, service.key) else []
        self.mistakes += mistakes
        if selected and answering_pods(self._cluster, service.key):
            strangers = routing.strangers()
            if serving := tuple(each for each in selected if each not in strangers):
                self.groups.setdefault(serving, []).append(service.key)
            self.mistakes += routing.warnings() if is_own else ()
        elif not is_own or mistakes:
            return
        elif not selected and (has_operators or _may_select_other_pods(self._cluster, service)):
            self.skipped.setdefault("no Pod of these workloads", []).append(service.key)
        else:
            self.broken.append(service.key)


def _other_mistakes(
    cluster: SimCluster,
    objects: Sequence[Object],
    pods: Mapping[Workload, Sequence[Stored]],
    groups: Sequence[ServiceGroup],
    *,
    has_operators: bool,
) -> Iterator[Mistake | Risk]:
    """With `has_operators`, a PodDisruptionBudget may select Pods that an operator creates."""

    def own(resource: Resource) -> list[Stored]:
        return [each for each in cluster.all(resource) if is_tested(resource.kind, each.key, objects)]

    for workload in pods:
        services = [key for group in groups if workload in group.workloads for key in group.keys]
        yield from WorkloadRisks(cluster, workload, services)
    for ingress in own(INGRESSES):
        yield from ingress_mistakes(cluster, ingress)
    for autoscaler in own(HORIZONTAL_POD_AUTOSCALERS):
        yield from autoscaler_risks(cluster, autoscaler, pods, objects)
    for budget in () if has_operators else own(POD_DISRUPTION_BUDGETS):
        yield from unused_budget(cluster, budget, pods)


def _can_have_pods(cluster: SimCluster, owner: Workload) -> bool:
    obj = current(cluster, owner)
    return desired_replicas(obj) > 0 and not obj["spec"].get("suspend")


def selected_pods(service: Stored, pods: Sequence[Stored]) -> list[Stored]:
    """The Pods that a Service selects."""
    return [pod for pod in pods if selects(service.object, pod.namespace, labels_of(pod.object))]


def is_tested(kind: str, key: str, objects: Sequence[Object]) -> bool:
    """Whether an object is among the installed `objects`; without any, whether it belongs to the cluster's users."""
    namespace, _, name = key.partition("/")
    if not objects:
        return namespace not in SYSTEM_NAMESPACES
    return any(
        (obj["kind"], obj["metadata"].get("namespace"), obj["metadata"]["name"]) == (kind, namespace, name)
        for obj in objects
    )


def _may_select_other_pods(cluster: SimCluster, service: Stored) -> bool:
    """Whether the selector fits a Job, a workload without Pods, or Pods that could add a label such as a role."""
    if backends_of(cluster, service.key):  # In a test, an operator can own the Pods.
        return True
    selector: dict[str, str] = service.object["spec"]["selector"]
    for owner, template in pod_templates(cluster).items():
        if owner.namespace != service.namespace:
            continue
        labels = labels_of(template)
        shared = [key for key in selector if key in labels]
        can_label_itself = template["spec"].get("serviceAccountName", "default") != "default"
        is_enough = len(shared) == len(selector) or (shared and can_label_itself)
        if is_enough and all(labels[key] == selector[key] for key in shared):
            return True
    return service.namespace in SYSTEM_NAMESPACES  # It selects a component of a real cluster.


def _quorums(cluster: SimCluster, workloads: Sequence[Workload], name: str, members: int | None) -> list[Quorum]:
    """The quorums of the workloads called NAME or KIND/NAME; without `members`, a majority."""
    named = [each for each in workloads if name.lower() in (each.name, f"{each.kind.lower()}/{each.name}")]
    if not named:
        names = ", ".join(each.name for each in workloads)
        raise ApplicationError(f'--quorum: the application has no workload "{name}"; it has {names}')
    quorums = []
    for workload in named:
        replicas = desired_replicas(current(cluster, workload))
        quorums.append(Quorum(workload, members or replicas // 2 + 1))
        if quorums[-1].members > replicas:
            raise ApplicationError(f"--quorum: {workload.subject} needs {quorums[-1].members} Pods, but has {replicas}")
    return quorums
