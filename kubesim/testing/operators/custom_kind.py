"""`crd` loads a custom kind from its CustomResourceDefinition, with strategies that generate its objects."""

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.api.custom_resources import has_invalid_ca_bundle, storage_row
from kubesim.api.meta import with_fields
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.kubectl.manifests import read_manifests
from kubesim.testing.operators.schema_examples import example_of

if TYPE_CHECKING:
    from hypothesis.strategies import SearchStrategy

    from kubesim.cluster import SimCluster

NAMES = ("blog", "shop", "docs", "wiki", "mail", "chat", "news", "maps")
SUFFIXES = (".yaml", ".yml", ".json")
KUSTOMIZE_FILES = ("kustomization", "kustomizeconfig")


class CustomKind(Resource, frozen=True, eq=False):
    """A `Resource`, like `PODS`, that also has its CustomResourceDefinition."""

    definition: Object = msgspec.field(default_factory=dict)

    def __eq__(self, other: object) -> bool:
        """Compares equal to the plain `Resource` that the cluster uses."""
        return self.row == (other.row if isinstance(other, CustomKind) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.row)

    @property
    def row(self) -> Resource:
        """The plain `Resource`, as the cluster uses it."""
        return storage_row(self.definition)

    def object(self, name: str = "", /, **spec: Any) -> Object:
        """Builds an object of this kind with the given spec fields."""
        name = name or spec.pop("name", "")  # After a positional name, `name=` is a field of the spec.
        metadata = {"name": name, **({"namespace": "default"} if self.namespaced else {})}
        built: Object = {"apiVersion": self.api_version, "kind": self.kind, "metadata": metadata}
        schema = self._schema()
        if spec or "spec" in schema.get("properties", {}) or schema.get("x-kubernetes-preserve-unknown-fields"):
            built["spec"] = spec
        return built

    def example(self, name: str) -> Object:
        """Builds a minimal valid object: the required fields, and 2 for size fields such as `replicas`."""
        found = example_of(self._schema().get("properties", {}).get("spec") or {})
        return self.object(name, **(found if isinstance(found, dict) else {}))

    def strategy(self, *, min_size: int = 1, max_size: int = 3) -> SearchStrategy[list[Object]]:
        """A Hypothesis strategy for lists of uniquely named objects whose specs match the schema."""
        from hypothesis import strategies as st

        from kubesim.testing.operators.schema_strategies import objects_of

        spec = objects_of(self._schema().get("properties", {}).get("spec") or {})
        names = [*NAMES, *(f"item{number}" for number in range(len(NAMES), max_size))]
        return st.lists(spec, min_size=min_size, max_size=max_size).map(
            lambda specs: [self.object(name, **each) for name, each in zip(names, specs, strict=False)]
        )

    def _schema(self) -> Object:
        version = next(each for each in self.definition["spec"]["versions"] if each["name"] == self.version)
        schema: Object = (version.get("schema") or {}).get("openAPIV3Schema") or {}
        return schema


def crd(source: str | Path | Object, kind: str = "") -> CustomKind:
    """Loads a custom kind from a CustomResourceDefinition, given as a file or as an object.

    If a file or directory has several, `kind` selects one.
    """
    found = [from_definition(source)] if isinstance(source, dict) else kinds_in(Path(source))
    selected = [each for each in found if kind in ("", each.kind)]
    if len(selected) != 1:
        where = "the definition" if isinstance(source, dict) else source
        advice = f"; select one with kind=: {', '.join(each.kind for each in found)}" if found else ""
        raise ValueError(f"{where}: expected one CustomResourceDefinition, found {len(selected)}{advice}")
    return selected[0]


def custom_kinds(sources: Sequence[CustomKind | Object | str | Path] | CustomKind | str | Path) -> list[CustomKind]:
    """The kinds of all these sources, each once. A file or directory may have several, among other objects."""
    found: list[CustomKind] = []
    for source in [sources] if isinstance(sources, CustomKind | str | Path) else sources:
        if isinstance(source, CustomKind):
            found.append(source)
        elif isinstance(source, dict):
            found.append(from_definition(source))
        elif kinds := kinds_in(Path(source)):
            found += kinds
        else:
            raise ValueError(f"{source}: expected a CustomResourceDefinition, found none")
    return list({each.qualified: each for each in found}.values())


def kinds_in(path: Path) -> list[CustomKind]:
    """The kinds of all CustomResourceDefinitions in a file or directory."""
    return [from_definition(each) for each in objects_in(path) if each["kind"] == "CustomResourceDefinition"]


def objects_in(path: Path) -> list[Object]:
    """The objects in a file or a directory."""
    files = [file for file in sorted(path.glob("*")) if file.suffix in SUFFIXES and file.stem not in KUSTOMIZE_FILES]
    manifests = [each for file in files for each in read_manifests(file, allow_empty=True)]
    return [each.object for each in manifests or read_manifests(path)]


def from_definition(definition: Object) -> CustomKind:
    """The kind that a CustomResourceDefinition defines."""
    try:
        row = storage_row(definition)
    except LookupError, StopIteration, TypeError:
        name = (definition.get("metadata") or {}).get("name")
        raise ValueError(f"{name} is not a complete CustomResourceDefinition of apiextensions.k8s.io/v1") from None
    fields = {name: getattr(row, name) for name in row.__struct_fields__}
    return CustomKind(**fields, definition=definition)


async def install_crd(cluster: SimCluster, definition: Object) -> None:
    """Creates or replaces a CRD. `kubectl apply` would copy it into an annotation, which is limited to 256 KiB."""
    stored = cluster.get(CUSTOM_RESOURCE_DEFINITIONS, definition["metadata"].get("name", ""))
    version = None if stored is None else str(stored.revision)
    body = with_fields(definition, {"resourceVersion": version}, "metadata")
    if has_invalid_ca_bundle(body):  # No CA injector runs that would replace a placeholder.
        body = with_fields(body, {"caBundle": None}, "spec", "conversion", "webhook", "clientConfig")
    write = cluster.client.create if stored is None else cluster.client.update
    await write(CUSTOM_RESOURCE_DEFINITIONS, body, options=Options(field_validation="Strict"))
