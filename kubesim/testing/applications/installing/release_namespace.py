"""Infers the namespace of a Helm release. `helm template --namespace` reaches only the templates that use it."""

from collections import Counter
from collections.abc import Sequence

from kubesim.api import json_codec
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.importing.cluster.objects import resource_of
from kubesim.testing.applications.model.workloads import RESOURCES

MONITORING_GROUPS = ("monitoring.coreos.com/", "grafana.integreatly.org/")


def release_namespace(objects: Sequence[Object]) -> str:
    """The namespace that most of the application's objects name; "" if none does."""
    if {obj["metadata"].get("namespace") for obj in objects if obj["kind"] in RESOURCES} == {"kube-system"}:
        return "kube-system"  # Otherwise it does not count, because many charts add single objects to it.
    specs = json_codec.dumps([obj.get("spec") for obj in objects]).decode()
    named = Counter(obj["metadata"].get("namespace") for obj in objects if not _may_be_elsewhere(obj, specs))
    return next((name for name, _ in named.most_common() if name and name != "kube-system"), "")


def _may_be_elsewhere(obj: Object, specs: str) -> bool:
    """Whether another program reads the object, often in its own namespace: a dashboard or an alert, for example."""
    if obj["kind"] in ("ConfigMap", "Secret"):
        return f'"{obj["metadata"]["name"]}"' not in specs
    return bool(obj["apiVersion"].startswith(MONITORING_GROUPS))


def lacks_namespace(obj: Object) -> bool:
    """Whether a built-in object needs a namespace, and names none."""
    resource = resource_of(obj["kind"])
    return resource is not None and resource.namespaced and not obj["metadata"].get("namespace")


def in_namespace(obj: Object, default: str) -> Object:
    """The object in its own namespace, or else in `default`."""
    return with_fields(obj, {"namespace": obj["metadata"].get("namespace") or default}, "metadata")


def placed_in(objects: Sequence[Object], namespace: str) -> list[Object]:
    """Gives the namespace to the built-in objects that lack one."""
    return [in_namespace(obj, namespace) if lacks_namespace(obj) else obj for obj in objects]
