"""API discovery: the groups, versions and resources that the server has, and the verbs of each.

kubectl fetches everything in one request (aggregated discovery); older clients fetch each group version separately.
Cosmetic differences from upstream, here and in related responses: the order of a CRD's subresources, the 404 text for
an unknown one, HTML escapes and the type of a Scale's Age in Tables, and empty reporting fields of converted Events.
Upstream: k8s.io/apiserver/pkg/endpoints/discovery, and .../discovery/aggregated.
"""

import base64
import hashlib
from collections.abc import Sequence

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.apiserver.crd.catalogue import Catalogue

CHANGE = ("get", "patch", "update")
PROXY = ("create", "delete", "get", "patch", "update")
STREAM = ("create", "get")


class Subresource(msgspec.Struct, frozen=True):
    """A subresource's verbs, and its kind if that differs from the resource's."""

    verbs: tuple[str, ...]
    kind: str = ""
    group: str = ""
    version: str = ""


SUBRESOURCES: dict[str, Subresource] = {
    "status": Subresource(CHANGE),
    "scale": Subresource(CHANGE, "Scale", "autoscaling", "v1"),
    "approval": Subresource(CHANGE),
    "ephemeralcontainers": Subresource(CHANGE),
    "resize": Subresource(CHANGE),
    "finalize": Subresource(("update",)),
    "log": Subresource(("get",)),
    "binding": Subresource(("create",), "Binding"),
    "eviction": Subresource(("create",), "Eviction", "policy", "v1"),
    "token": Subresource(("create",), "TokenRequest", "authentication.k8s.io", "v1"),
    "attach": Subresource(STREAM, "PodAttachOptions"),
    "exec": Subresource(STREAM, "PodExecOptions"),
    "portforward": Subresource(STREAM, "PodPortForwardOptions"),
}


def subresource_of(resource: Resource, subresource: str) -> Subresource:
    """Returns the discovery information of a subresource."""
    if subresource == "proxy":
        return Subresource(PROXY, f"{resource.kind}ProxyOptions")
    return SUBRESOURCES[subresource]


def verbs_of(resource: Resource) -> list[str]:
    """Returns a resource's verbs, sorted unless it is a custom resource."""
    if resource.custom:
        return list(resource.verbs)
    return sorted(resource.verbs)


class Discovery:
    """Builds the discovery documents. They change when CRDs or APIServices do."""

    def __init__(self, address: str, catalogue: Catalogue) -> None:
        self._address = address
        self._catalogue = catalogue

    def groups(self) -> Sequence[tuple[str, tuple[str, ...]]]:
        """All groups except the core group, each with its versions, the preferred one first."""
        return self._catalogue.groups()

    def resources(self, group: str, version: str) -> tuple[Resource, ...]:
        """All resources of a group and version."""
        return self._catalogue.resources(group, version)

    # -- unaggregated discovery -----------------------------------------------------------------------

    def versions(self) -> Object:
        """`/api`."""
        where = [{"clientCIDR": "0.0.0.0/0", "serverAddress": self._address}]
        return {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": where}

    def group_list(self) -> Object:
        """`/apis`."""
        groups = [_group(name, versions) for name, versions in self.groups()]
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}

    def group(self, name: str) -> Object | None:
        """`/apis/apps`."""
        for group, versions in self.groups():
            if group == name:
                return {"kind": "APIGroup", "apiVersion": "v1", **_group(name, versions)}
        return None

    def resource_list(self, group: str, version: str) -> Object | None:
        """`/api/v1`, `/apis/apps/v1`."""
        resources = self.resources(group, version)
        if not resources:
            return None
        entries = [entry for resource in resources for entry in _entries(resource)]
        group_version = f"{group}/{version}" if group else version
        head: Object = {"kind": "APIResourceList"}
        if group:
            head["apiVersion"] = "v1"
        return {**head, "groupVersion": group_version, "resources": entries}

    # -- aggregated discovery -------------------------------------------------------------------------

    def aggregated(self, *, core: bool) -> Object:
        """`/api` or `/apis` as an APIGroupDiscoveryList."""
        groups = [("", ("v1",))] if core else self.groups()
        items = [self._aggregated_group(group, versions) for group, versions in groups]
        return {"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items}

    def _aggregated_group(self, group: str, versions: Sequence[str]) -> Object:
        metadata: Object = {"name": group, "creationTimestamp": None} if group else {"creationTimestamp": None}
        entries = [
            {
                "version": version,
                "resources": [_aggregated(resource) for resource in self.resources(group, version)],
                "freshness": "Stale" if self._catalogue.is_stale(group, version) else "Current",
            }
            for version in versions
        ]
        return {"metadata": metadata, "versions": entries}


def _group(name: str, versions: Sequence[str]) -> Object:
    entries = [{"groupVersion": f"{name}/{version}", "version": version} for version in versions]
    return {"name": name, "versions": entries, "preferredVersion": entries[0]}


def _entries(resource: Resource) -> list[Object]:
    """A resource and its subresources as an APIResourceList has them."""
    entry: Object = {
        "name": resource.plural,
        "singularName": resource.singular,
        "namespaced": resource.namespaced,
        "kind": resource.kind,
        "verbs": verbs_of(resource),
    }
    if resource.short_names:
        entry["shortNames"] = list(resource.short_names)
    if resource.categories:
        entry["categories"] = list(resource.categories)
    if "watch" in resource.verbs:
        entry["storageVersionHash"] = storage_version_hash(resource)
    entries = [entry]
    for name in sorted(resource.subresources):
        info = subresource_of(resource, name)
        more: Object = {"name": f"{resource.plural}/{name}", "singularName": "", "namespaced": resource.namespaced}
        if info.version:
            more["group"] = info.group
            more["version"] = info.version
        more["kind"] = info.kind or resource.kind
        more["verbs"] = list(info.verbs)
        entries.append(more)
    return entries


def _aggregated(resource: Resource) -> Object:
    kind = {"group": resource.group, "version": resource.version, "kind": resource.kind}
    entry: Object = {
        "resource": resource.plural,
        "responseKind": kind,
        "scope": "Namespaced" if resource.namespaced else "Cluster",
        "singularResource": resource.singular,
        "verbs": verbs_of(resource),
    }
    if resource.short_names:
        entry["shortNames"] = list(resource.short_names)
    if resource.categories:
        entry["categories"] = list(resource.categories)
    if resource.subresources:
        entry["subresources"] = [_aggregated_subresource(resource, name) for name in sorted(resource.subresources)]
    return entry


def _aggregated_subresource(resource: Resource, name: str) -> Object:
    info = subresource_of(resource, name)
    group, version = (info.group, info.version) if info.version else (resource.group, resource.version)
    kind = {"group": group, "version": version, "kind": info.kind or resource.kind}
    return {"subresource": name, "responseKind": kind, "verbs": list(info.verbs)}


def storage_version_hash(resource: Resource) -> str:
    """The hash by which a storage migrator detects that a kind's storage version has changed."""
    group, _, version = (resource.stored_as or resource.api_version).rpartition("/")
    text = f"{group}/{version}/{resource.kind}"
    return base64.b64encode(hashlib.sha256(text.encode()).digest()[:8]).decode()
