"""The resources that one API server serves: built-in, custom and aggregated.

Routing, discovery, OpenAPI and tables read the catalogue. Only the built-in resources are the same for every server.
Upstream: the discovery and OpenAPI controllers of k8s.io/apiextensions-apiserver, merged by kube-aggregator.
"""

from collections.abc import Sequence

from kubesim.api.custom_resources import priority_of, rows_of
from kubesim.api.extension import find_metric_resource
from kubesim.api.resources import API_GROUPS, BY_PLURAL, Resource, resources_of_group
from kubesim.api.stored import Object
from kubesim.apiserver.crd.version import CustomVersion, versions_of


class Catalogue:
    """The resources of one API server. `edition` increases with every change."""

    def __init__(self) -> None:
        self.edition = 0
        self._by_definition: dict[str, dict[str, CustomVersion]] = {}
        self._by_plural: dict[tuple[str, str], CustomVersion] = {}
        self._aggregated: dict[tuple[str, str], tuple[Resource, ...] | None] = {}  # None while unavailable.

    def put(self, name: str, definition: Object | None) -> None:
        """Adds, changes or removes (None) a definition. Only established ones are served."""
        versions = versions_of(definition) if definition is not None and rows_of(definition) else {}
        if versions == self._by_definition.get(name, {}):
            return
        self.edition += 1
        self._by_definition[name] = versions
        if not versions:
            del self._by_definition[name]
        self._by_plural = {
            (version.resource.api_version, version.resource.plural): version
            for key in sorted(self._by_definition)
            for version in self._by_definition[key].values()
            if (version.resource.api_version, version.resource.plural) not in BY_PLURAL
        }

    def set_aggregated(self, group: str, version: str, rows: tuple[Resource, ...] | None) -> None:
        """Sets the resources of an aggregated group version: None if its server is unavailable."""
        key = (group, version)
        if key not in self._aggregated or self._aggregated[key] != rows:
            self.edition += 1
            self._aggregated[key] = rows

    def remove_aggregated(self, group: str, version: str) -> None:
        """Removes an aggregated group version."""
        self.edition += 1
        self._aggregated.pop((group, version), None)

    def is_stale(self, group: str, version: str) -> bool:
        """Whether the server of a group and version cannot be reached."""
        return self._aggregated.get((group, version), ()) is None

    def find(self, api_version: str, plural: str) -> Resource | None:
        """Returns a resource, or None if it is not served."""
        built_in = BY_PLURAL.get((api_version, plural))
        if built_in is not None:
            return built_in
        custom = self._by_plural.get((api_version, plural))
        if custom is not None:
            return custom.resource
        group, _, version = api_version.rpartition("/")
        rows = self._aggregated.get((group, version))
        if rows is None:
            return None
        listed = next((row for row in rows if row.plural == plural), None)
        return listed or find_metric_resource(group, version, plural)

    def custom(self, resource: Resource) -> CustomVersion | None:
        """The custom version; None for a built-in or removed kind."""
        return self._by_plural.get((resource.api_version, resource.plural)) if resource.custom else None

    def custom_versions(self, group: str, version: str) -> list[CustomVersion]:
        """The custom versions of one group and version, by plural."""
        found = [
            custom
            for custom in self._by_plural.values()
            if (custom.resource.group, custom.resource.version) == (group, version)
        ]
        return sorted(found, key=lambda custom: custom.resource.plural)

    def groups(self) -> Sequence[tuple[str, tuple[str, ...]]]:
        """All groups but the core one, with their versions, the preferred one first."""
        groups = {group: list(versions) for group, versions in API_GROUPS if group}
        added: dict[str, set[str]] = {}
        for custom in self._by_plural.values():
            added.setdefault(custom.resource.group, set()).add(custom.resource.version)
        for group, version in self._aggregated:
            added.setdefault(group, set()).add(version)
        for group in sorted(added):
            known = groups.setdefault(group, [])
            known += sorted(added[group] - set(known), key=priority_of, reverse=True)
        return [(group, tuple(versions)) for group, versions in groups.items()]

    def resources(self, group: str, version: str) -> tuple[Resource, ...]:
        """All resources of a group and version."""
        customs = tuple(row.resource for row in self.custom_versions(group, version))
        return resources_of_group(group, version) + customs + (self._aggregated.get((group, version)) or ())
