"""Finds the custom resources whose status no controller has written. kubesim runs no controller that is in a Pod."""

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.client.observer import kind_name
from kubesim.history.imported import Source
from kubesim.why.past.history import History

NO_CONTROLLERS = "kubesim does not run controllers in Pods"


def has_unwritten_status(past: History, resource: Resource, stored: Stored) -> bool:
    """Whether the status of a simulated cluster's custom resource has only ever been empty or the CRD's default."""
    if not resource.custom or past.source is Source.SNAPSHOT or not past.has_decisions:
        return False
    definition = past.get("CustomResourceDefinition", f"{resource.plural}.{resource.group}")
    versions = () if definition is None else definition.object["spec"]["versions"]
    defaults = (field(each, "schema.openAPIV3Schema.properties.status.default") for each in versions)
    unwritten: list[object] = [None, {}, *defaults]
    return all(
        each.change.object.get("status") in unwritten for each in past.life(f"{kind_name(resource)} {stored.key}")
    )


def with_unwritten_status(past: History, namespace: str) -> Iterator[Stored]:
    """Yields such objects of a namespace, and the cluster-scoped ones."""
    for resource in {kind_name(each): each for each in past.custom_resources()}.values():
        kind = kind_name(resource)
        objects = past.living_in(kind, namespace) if resource.namespaced else past.living(kind)
        yield from (each for each in objects if has_unwritten_status(past, resource, each))
