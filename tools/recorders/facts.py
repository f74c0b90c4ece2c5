"""Records what a new API server has: its resources, their columns, its OpenAPI defaults and its bootstrap objects."""

from collections.abc import Iterator
from contextlib import closing

from kubesim.api.stored import Object
from tools.real_control_plane import real_control_plane
from tools.recorders.golden import GOLDEN, write_json
from tools.recorders.requests import Connection

TABLE = "application/json;as=Table;g=meta.k8s.io;v=v1"
BOOTSTRAPPED = (
    "apiservices", "clusterrolebindings", "clusterroles", "flowschemas", "prioritylevelconfigurations", "rolebindings",
    "roles", "servicecidrs",
)  # fmt: skip


def record() -> None:
    """Discovery, Table columns, OpenAPI defaults and bootstrap objects."""
    with real_control_plane(components=()) as plane, closing(Connection(plane)) as server:
        groups = server.call("GET", "/apis")["groups"]
        versions = ["v1", *(version["groupVersion"] for group in groups for version in group["versions"])]
        discovery = {version: server.call("GET", _root(version))["resources"] for version in versions}
        columns = {f"{version} {name}": _columns(server, version, name) for version, name in _listable(discovery)}
        bootstrap = {
            name: _objects(server, version, name) for version, name in _listable(discovery) if name in BOOTSTRAPPED
        }
        fields = {name: found for version in versions for name, found in _defaults_and_enums(server, version)}
    write_json(GOLDEN / "discovery.json.gz", discovery)
    write_json(GOLDEN / "table-columns.json.gz", columns)
    write_json(GOLDEN / "bootstrap.json.gz", bootstrap)
    write_json(GOLDEN / "openapi-fields.json.gz", fields)


def _root(version: str) -> str:
    return "/api/v1" if version == "v1" else f"/apis/{version}"


def _listable(discovery: dict[str, list[Object]]) -> Iterator[tuple[str, str]]:
    """It omits ComponentStatuses, because listing them connects to the default ports of other components."""
    for version, resources in discovery.items():
        for resource in resources:
            if "list" in resource["verbs"] and resource["name"] != "componentstatuses":
                yield version, resource["name"]


def _columns(server: Connection, version: str, name: str) -> list[list[object]]:
    table = server.call("GET", f"{_root(version)}/{name}?limit=1", accept=TABLE)
    return [[each["name"], each["type"], each["format"], each["priority"]] for each in table["columnDefinitions"]]


def _objects(server: Connection, version: str, name: str) -> dict[str, Object]:
    """The objects by key, without their status and the metadata that differs between clusters."""
    found = {}
    for item in server.call("GET", f"{_root(version)}/{name}")["items"]:
        metadata = item.pop("metadata")
        key = "/".join(filter(None, (metadata.get("namespace"), metadata["name"])))
        kept = {field: metadata[field] for field in ("annotations", "labels") if field in metadata}
        found[key] = kept | {field: value for field, value in item.items() if field != "status" and value}
    return found


def _defaults_and_enums(server: Connection, version: str) -> Iterator[tuple[str, Object]]:
    for name, schema in server.call("GET", f"/openapi/v3{_root(version)}")["components"]["schemas"].items():
        fields = {}
        for field, described in schema.get("properties", {}).items():
            if facts := {key: described[key] for key in ("default", "enum") if key in described}:
                fields[field] = facts
        if fields and name.startswith("io.k8s.api."):
            yield name, fields
