"""Serves the OpenAPI documents: the schema of every group version, which `kubectl explain` prints.

openapi_paths.py builds their operations, and openapi_v2.py converts them to OpenAPI v2.

Upstream: k8s.io/kube-openapi/pkg/handler3.
"""

import hashlib
from collections.abc import Iterator
from functools import partial
from typing import Any

from kubesim import KUBERNETES_VERSION
from kubesim.api import json_codec
from kubesim.api.errors import NotFoundError
from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.definitions import INT_OR_STRING, QUANTITY, Definition, reference_of
from kubesim.api.stored import Object
from kubesim.apiserver.crd.catalogue import Catalogue
from kubesim.apiserver.crd.publishing import definition_name, definitions_of
from kubesim.apiserver.crd.version import CustomVersion
from kubesim.apiserver.http.discovery import Discovery
from kubesim.apiserver.http.openapi_paths import (
    META,
    Paths,
)
from kubesim.apiserver.http.openapi_protobuf import encode_document
from kubesim.apiserver.http.openapi_v2 import (
    definitions_v2,
    version_2_json,
)

GENERAL = (META + "APIResourceList", META + "DeleteOptions", META + "Patch", META + "Status", META + "WatchEvent")
OTHER_PATHS = (".well-known/openid-configuration", "api", "apis", "logs", "openid/v1/jwks", "version")
EDITION = 4  # Part of the hash. Increment it when the format changes, since clients cache by hash.
# Types that are either a string or a number.
STRING_OR_NUMBER: dict[str, Definition] = {
    INT_OR_STRING: {"format": "int-or-string", "oneOf": [{"type": "integer"}, {"type": "string"}]},
    QUANTITY: {"oneOf": [{"type": "string"}, {"type": "number"}]},
}


class OpenApi:
    """The OpenAPI documents of one server, built on first request."""

    def __init__(self, schema: Schema, discovery: Discovery, catalogue: Catalogue) -> None:
        self._schema = schema
        self._catalogue = catalogue
        self._discovery = discovery
        self._documents: dict[str, tuple[str, bytes]] = {}  # By path, each with its hash.
        self._hashes: dict[str, str] = {}
        self._edition = -1  # The catalogue edition for which `_hashes` is valid.

    def index(self) -> Object:
        """`/openapi/v3`: the URL of every document, with a hash so that clients can cache it indefinitely."""
        paths = {path: {"serverRelativeURL": f"/openapi/v3/{path}?hash={self.hash(path)}"} for path in self._paths()}
        return {"paths": paths}

    def document(self, path: str) -> bytes:
        """`/openapi/v3/apis/apps/v1`."""
        result = self._documents.get(path)
        wanted = self.hash(path)
        if result is None or result[0] != wanted:
            if path not in self._paths():
                raise NotFoundError("the server could not find the requested resource")
            result = self._documents[path] = (wanted, json_codec.dumps(self._build(path)))
        return result[1]

    def version_2(self) -> bytes:
        """`/openapi/v2` as JSON: all group versions in one document."""
        paths = [path for path in self._paths() if self._resources(path.split("/"))]
        wanted = self.hash("api/v1") + str(self._catalogue.edition)
        result = self._documents.get("")
        if result is None or result[0] != wanted:
            result = self._documents[""] = (wanted, version_2_json(map(self.document, paths)))
        return result[1]

    def version_2_protobuf(self) -> bytes:
        """`/openapi/v2` in protobuf, with only the custom kinds. Encoding all kinds would block the server too long."""
        wanted = str(self._catalogue.edition)
        result = self._documents.get("protobuf")
        if result is None or result[0] != wanted:
            customs = [custom for path in self._paths() for custom in self._customs(path.split("/"))]
            own = {name: definition for custom in customs for name, definition in definitions_of(custom)}
            definitions = definitions_v2(dict(self._closure(list(own), own)))
            result = self._documents["protobuf"] = (wanted, encode_document(definitions))
        return result[1]

    def hash(self, path: str) -> str:
        """Returns a hash of the inputs of a document, so that it changes whenever the document does."""
        if self._edition != self._catalogue.edition:
            self._hashes = {}
            self._edition = self._catalogue.edition
        if path not in self._hashes:
            parts = path.split("/")
            resources = [resource.plural for resource in self._resources(parts)]
            customs = json_codec.dumps([custom._asdict() for custom in self._customs(parts)])
            text = f"{KUBERNETES_VERSION} {EDITION} {path} {resources} {customs.decode()}"
            self._hashes[path] = hashlib.sha512(text.encode()).hexdigest().upper()
        return self._hashes[path]

    def _customs(self, parts: list[str]) -> list[CustomVersion]:
        return self._catalogue.custom_versions(parts[1], parts[2]) if len(parts) == 3 and parts[0] == "apis" else []

    def _paths(self) -> list[str]:
        paths = ["api/v1", *OTHER_PATHS]
        for group, versions in self._discovery.groups():
            paths += [f"apis/{group}", *(f"apis/{group}/{version}" for version in versions)]
        return sorted(paths)

    def _resources(self, parts: list[str]) -> tuple[Resource, ...]:
        if parts == ["api", "v1"]:
            return self._discovery.resources("", "v1")
        return self._discovery.resources(parts[1], parts[2]) if len(parts) == 3 and parts[0] == "apis" else ()

    def _build(self, path: str) -> Object:
        parts = path.split("/")
        resources = self._resources(parts)
        names = list(GENERAL) if resources else []
        own = {name: definition for custom in self._customs(parts) for name, definition in definitions_of(custom)}
        paths: Object = {}
        for resource in resources:
            operations = Paths(resource, f"/{path}", partial(self._name, resource))
            paths.update(operations.all())
            names += self._kinds(resource) + operations.definitions
        schemas = dict(self._closure(names, own))
        return {
            "openapi": "3.0.0",
            "info": {"title": "Kubernetes", "version": KUBERNETES_VERSION},
            "paths": paths,
            "components": {"schemas": dict(sorted(schemas.items()))},
        }

    def _kinds(self, resource: Resource) -> list[str]:
        found = (self._name(resource, resource.api_version, kind) for kind in (resource.kind, resource.list_kind))
        return [name for name in found if name]

    def _name(self, resource: Resource, api_version: str, kind: str) -> str:
        """Returns the schema name of a kind that a resource's operations use, or "" if it has none."""
        if resource.custom and api_version == resource.api_version:
            return definition_name(resource, kind)
        return self._schema.definition_name(api_version, kind)

    def _closure(self, names: list[str], own: dict[str, Definition]) -> Iterator[tuple[str, Definition]]:
        """These definitions and all that they refer to."""
        seen: set[str] = set()
        stack = list(names)
        while stack:
            name = stack.pop()
            if name in seen:
                continue
            seen.add(name)
            definition = own.get(name) or STRING_OR_NUMBER.get(name) or self._schema.definition(name)
            yield name, definition
            stack += references(definition)


def references(value: Any) -> list[str]:
    """The names of all definitions that a definition refers to."""
    found: list[str] = []
    stack = [value]
    while stack:
        part = stack.pop()
        if isinstance(part, dict):
            if isinstance(part.get("$ref"), str):
                found.append(reference_of(part))
            stack += part.values()
        elif isinstance(part, list):
            stack += part
    return found
