import gzip
import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.api import protobuf, types
from kubesim.api.protobuf.message import codec_of, message
from kubesim.api.schema import STRICT, Schema
from kubesim.api.schema.definitions import definition, descriptions

CORE = "io.k8s.api.core.v1."
CACHES = (types.read_package, types.struct, message, codec_of)


def test_a_definition_is_published_as_upstream_writes_it(schema: Schema) -> None:
    pod = schema.definition(CORE + "Pod")
    assert pod["type"] == "object"
    assert pod["properties"]["spec"]["allOf"] == [{"$ref": f"#/components/schemas/{CORE}PodSpec"}]
    assert pod["properties"]["kind"]["type"] == "string"
    assert pod["x-kubernetes-group-version-kind"] == [{"group": "", "kind": "Pod", "version": "v1"}]
    containers = schema.definition(CORE + "PodSpec")["properties"]["containers"]
    assert containers["items"] == {"$ref": f"#/components/schemas/{CORE}Container"}
    assert containers["x-kubernetes-patch-merge-key"] == "name"
    port = schema.definition("io.k8s.apimachinery.pkg.util.intstr.IntOrString")
    assert (port["type"], port["format"]) == ("string", "int-or-string")
    assert schema.definition(CORE + "Secret")["properties"]["data"]["additionalProperties"]["type"] == "string"


def test_an_enum_field_lists_its_values(schema: Schema) -> None:
    protocol = schema.definition(CORE + "ContainerPort")["properties"]["protocol"]
    assert protocol["enum"] == ["SCTP", "TCP", "UDP"]
    assert protocol["description"].endswith('\n\nPossible enum values:\n - `"SCTP"`\n - `"TCP"`\n - `"UDP"`')


def test_defaults_and_enums_equal_those_of_a_real_server(schema: Schema) -> None:
    recording = Path(__file__).parents[1] / "golden" / "openapi-fields.json.gz"
    for name, recorded in json.loads(gzip.decompress(recording.read_bytes())).items():
        for field, published in schema.definition(name)["properties"].items():
            found = {key: published[key] for key in ("default", "enum") if key in published}
            assert found == recorded.get(field, {}), f"{name}.{field}"


def test_every_type_that_is_published_is_described() -> None:
    assert "collection of containers" in definition("core.v1.Pod")["description"]
    assert len(descriptions()) > 700


@pytest.fixture
def table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A copy of the table of types that may be changed."""
    copy = Path(shutil.copytree(types.FOLDER, tmp_path / "types"))
    monkeypatch.setattr(types, "FOLDER", copy)
    for cached in CACHES:
        cached.cache_clear()
    yield copy
    monkeypatch.undo()
    for cached in CACHES:
        cached.cache_clear()


def test_one_line_in_the_type_table_adds_a_field_to_schema_protobuf_and_openapi(table: Path) -> None:
    file = table / "batch.v1.txt"
    text, count = re.subn(r"\nJobSpec\n", "\nJobSpec\nFlavour *string? 99\n", file.read_text())
    file.write_text(text)
    assert count == 1
    schema = Schema()
    job = {"apiVersion": "batch/v1", "kind": "Job", "spec": {"flavour": "vanilla"}}
    assert schema.decode("batch/v1", "Job", job, STRICT).object == job
    assert protobuf.decode(protobuf.encode(job))["spec"]["flavour"] == "vanilla"
    assert schema.definition("io.k8s.api.batch.v1.JobSpec")["properties"]["flavour"] == {"type": "string"}
