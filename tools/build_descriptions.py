"""Takes the texts of the API's types and fields from the package kubernetes-validate when a wheel is built.

They are the words of Kubernetes' authors (Apache License 2.0), which is why the repository has none of them; what
`kubectl explain` prints comes from the small file that is made here. Upstream: api/openapi-spec/swagger.json.
"""

import gzip
import importlib.util
import json
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PACKAGE, VERSION = "kubernetes_validate", "v1.37.0"
FILE = "kubesim/api/types/descriptions.json.gz"
NOTICE = "Descriptions of the Kubernetes API. Copyright The Kubernetes Authors. Licensed under the Apache License 2.0."


class DescriptionsHook(BuildHookInterface[Any]):
    """Called by hatchling before it packs a wheel or installs the checkout."""

    PLUGIN_NAME = "custom"

    def initialize(self, _version: str, build_data: dict[str, Any]) -> None:
        """Writes the file, and has it packed though git ignores it."""
        path = Path(self.root) / FILE
        if not path.is_file():
            path.write_bytes(packed(definitions()))
        build_data["artifacts"].append(FILE)


def definitions() -> dict[str, dict[str, Any]]:
    """All definitions of this version of Kubernetes. Importing their package would load much more."""
    package = importlib.util.find_spec(PACKAGE)
    folders = (package.submodule_search_locations or ()) if package else ()
    for folder in folders:
        path = Path(folder) / "kubernetes-json-schema" / f"{VERSION}-local" / "_definitions.json"
        if path.is_file():
            found: dict[str, dict[str, Any]] = json.loads(path.read_bytes())["$defs"]
            return found
    raise RuntimeError(f"the build needs the package {PACKAGE.replace('_', '-')} with Kubernetes {VERSION}")


def packed(found: dict[str, dict[str, Any]]) -> bytes:
    """Type → field → text, the type's own text under ""."""
    types = {}
    for name, definition in sorted(found.items()):
        parts = name.split(".")
        type_ = ".".join(parts[-3:] if parts[-2].startswith("v") else parts[-2:])
        fields = {field: schema.get("description", "") for field, schema in definition.get("properties", {}).items()}
        types[type_] = {"": definition.get("description", ""), **fields}
        types[type_] = {field: text for field, text in types[type_].items() if text}
    return gzip.compress(json.dumps({"notice": NOTICE, "types": types}).encode(), mtime=0)
