"""Discovers custom resources for the controllers that handle every resource, such as the garbage collector.

Upstream polls the discovery API every 30 s. Here an informer on CustomResourceDefinitions does the same job.
Upstream: GetDeletableResources in pkg/controller/garbagecollector, and discovery in the namespace controller.
"""

from collections.abc import Callable
from itertools import chain

from kubesim.api.custom_resources import rows_of
from kubesim.api.resources import BY_KIND, CUSTOM_RESOURCE_DEFINITIONS, RESOURCES, Resource
from kubesim.api.stored import Stored
from kubesim.client.informer import Informers

ResourceHandler = Callable[[Resource], None]


class CustomKinds:
    """Maps kinds to resources, for built-in kinds and established CustomResourceDefinitions."""

    def __init__(self, informers: Informers) -> None:
        self._definitions = informers.of(CUSTOM_RESOURCE_DEFINITIONS)

    def resources(self) -> list[Resource]:
        """Returns the preferred version of each custom resource."""
        found = (rows_of(stored.object) for stored in self._definitions.list())
        return [versions[0] for versions in found if versions]

    def find(self, api_version: str, kind: str) -> Resource | None:
        """Returns the resource of a kind, or None if it is not served."""
        resource = BY_KIND.get((api_version, kind))
        if resource is not None:
            return resource
        custom = (each for stored in self._definitions.list() for each in rows_of(stored.object))
        for each in chain(custom, BY_KIND.values()):
            if each.api_version == api_version and has_kind(each, kind):
                return each
        return None

    def find_in_group(self, group: str, kind: str) -> Resource | None:
        """Returns the resource of a kind in the preferred version of its API group, or None if it is not served."""

        def matches(resource: Resource) -> bool:
            return resource.group == group and has_kind(resource, kind)

        return next(filter(matches, RESOURCES), None) or next(filter(matches, self.resources()), None)

    def watch(self, on_added: ResourceHandler, on_removed: ResourceHandler) -> None:
        """Calls `on_added` when a custom resource starts being served, and `on_removed` when it stops."""
        known: dict[str, Resource] = {}

        def update_definition(stored: Stored) -> None:
            versions = rows_of(stored.object)
            resource = versions[0] if versions else None
            old = known.get(stored.name)
            if resource == old:
                return
            if old is not None:
                on_removed(known.pop(stored.name))
            if resource is not None:
                known[stored.name] = resource
                on_added(resource)

        def delete_definition(stored: Stored) -> None:
            if (resource := known.pop(stored.name, None)) is not None:
                on_removed(resource)

        self._definitions.add_handler(
            on_add=update_definition,
            on_update=lambda _old, stored: update_definition(stored),
            on_delete=delete_definition,
        )


def has_kind(resource: Resource, kind: str) -> bool:
    """Whether a resource has this kind. Like client-go's RESTMapper, it also accepts the kind in lower case."""
    return kind in (resource.kind, resource.kind.lower())
