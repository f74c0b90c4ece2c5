"""Looks up the workloads and Services among an application's objects, before they are installed."""

import json
import re
from collections.abc import Mapping, Sequence

from kubesim.api.meta import field, with_fields
from kubesim.api.services import selects
from kubesim.api.stored import Object
from kubesim.containers.call_targets import parse_call
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, annotated_behaviours
from kubesim.drafts.roles import Role, role_of
from kubesim.history.scenario_writer import READY
from kubesim.importing.compose.objects.calls import runs_unknown_server
from kubesim.testing.applications.model.workloads import Workload, pod_template

CLUSTER_DOMAIN = re.compile(r"\.svc(\.cluster\.local\.?)?$")
ANNOTATIONS = ("spec", "template", "metadata", "annotations")


class Application:
    """An index of the objects. Its `templates` are the Pod templates, in the written order."""

    def __init__(self, objects: Sequence[Object]) -> None:
        self.objects = objects
        self._by_key = {(obj["kind"], namespace_of(obj), obj["metadata"].get("name")): obj for obj in objects}
        self.templates = {workload_of(obj): pod_template(obj) for obj in objects if obj["kind"] in READY}

    def get(self, kind: str, namespace: str, name: str | None) -> Object | None:
        """The object with this name, if there is one."""
        return self._by_key.get((kind, namespace, name))

    def service_at(self, host: str, namespace: str) -> Object | None:
        """The Service for `NAME[.NAMESPACE]`, or for `POD.NAME[.NAMESPACE]` if it is headless."""
        labels = CLUSTER_DOMAIN.sub("", host).split(".")
        for start in (0, 1):
            if len(labels) - start in (1, 2):
                name, place, *_ = *labels[start:], namespace
                service = self.get("Service", place, name)
                if service is not None and (not start or field(service, "spec.clusterIP") == "None"):
                    return service
        return None

    def behind(self, service: Object | None) -> list[Workload]:
        """The workloads whose Pods a Service selects."""
        if service is None:
            return []
        placed = with_fields(service, {"namespace": namespace_of(service)}, "metadata")
        labels = {each: field(template, "metadata.labels") for each, template in self.templates.items()}
        return [each for each in labels if selects(placed, each.namespace, labels[each])]

    def services_of(self, workload: Workload) -> list[Object]:
        """The Services that select a workload's Pods."""
        return [obj for obj in self.objects if obj["kind"] == "Service" and workload in self.behind(obj)]

    def containers(self, workload: Workload) -> list[Object]:
        """Its containers, without init containers."""
        containers: list[Object] = self.templates[workload]["spec"]["containers"]
        return containers

    def role(self, workload: Workload) -> Role:
        """What it is to the application."""
        return role_of(self.templates[workload])

    def unknown_servers(self, workload: Workload) -> list[Object]:
        """The containers for which kubesim may assume calls."""
        is_store = self.role(workload).stores_data
        return [] if is_store else [each for each in self.containers(workload) if runs_unknown_server(each)]

    def behavior(self, workload: Workload) -> str:
        """The annotation that describes its program; "" if there is none."""
        text: str = (field(self.templates[workload], "metadata.annotations") or {}).get(BEHAVIOUR_ANNOTATION, "")
        return text

    def calls(self, workload: Workload) -> list[str]:
        """The `calls` in its annotation."""
        behaviors = annotated_behaviours(self.behavior(workload) or "{}").values()
        return list(dict.fromkeys(call for each in behaviors for call in each.calls or ()))

    def called(self, caller: Workload, call: str) -> list[Workload]:
        """The workloads that can receive a call."""
        return self.behind(self.service_at(parse_call(call).host, caller.namespace))

    def with_calls(self, calls: Mapping[Workload, list[str]]) -> Application:
        """A copy in which the annotations of these workloads have only these calls."""
        return Application([self._with_calls(obj, calls) for obj in self.objects])

    def _with_calls(self, obj: Object, calls: Mapping[Workload, list[str]]) -> Object:
        if obj["kind"] not in READY or (workload := workload_of(obj)) not in calls:
            return obj
        behavior: Object = {"calls": calls[workload]}
        if len(self.containers(workload)) > 1:
            behavior = {each["name"]: behavior for each in self.unknown_servers(workload)}
        return with_fields(obj, {BEHAVIOUR_ANNOTATION: json.dumps(behavior)}, *ANNOTATIONS)


def namespace_of(obj: Object) -> str:
    """The namespace in which a draft installs an object."""
    return obj["metadata"].get("namespace") or "default"


def workload_of(obj: Object) -> Workload:
    """The identity of a Deployment, a StatefulSet or a DaemonSet."""
    return Workload(obj["kind"], namespace_of(obj), obj["metadata"]["name"])


def tcp_ports(service: Object) -> list[int]:
    """The TCP ports of a Service."""
    return [each["port"] for each in field(service, "spec.ports") or () if each.get("protocol", "TCP") == "TCP"]
