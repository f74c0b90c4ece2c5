"""The JSON schemas that editors use to validate kubesim's files."""

import json
from pathlib import Path

import pytest
from jsonschema import Draft7Validator

from kubesim.api import go_yaml
from tests.cli.conftest import SCENARIO, Call

ROOT = Path(__file__).parents[3]


def complaints(schema: str, text: str) -> list[str]:
    found = Draft7Validator(json.loads(schema)).iter_errors(go_yaml.load(text))
    return [error.json_path for error in found]


@pytest.mark.parametrize("kind", ["scenario", "exercise", "course"])
def test_every_file_of_the_library_matches_its_schema(call: Call, kind: str) -> None:
    schema, paths = call("schema", kind).out, sorted(ROOT.glob(f"{kind}s/**/{kind}.yaml"))
    assert paths
    assert {path.parent.name: found for path in paths if (found := complaints(schema, path.read_text()))} == {}


def test_the_schema_rejects_mistakes_and_accepts_short_forms(call: Call) -> None:
    schema = call("schema", "scenario").out
    Draft7Validator.check_schema(json.loads(schema))
    for old, new in (("until: 10s", "until: soon"), ("crash:", "crush:"), ("nodes: 1", "nodes: one")):
        assert complaints(schema, SCENARIO.replace(old, new)) == [
            "$.spec" + {"u": ".until", "c": ".steps", "n": ".cluster"}[old[0]]
        ]
    loop = "  parameters: {N: 1}\n  steps:\n    - {forEach: {X: nodes}, steps: [{fault: [{crash: '${X}'}]}]}\n"
    assert complaints(schema, SCENARIO.replace("nodes: 1", "nodes: ${N}").replace("  steps:\n", loop)) == []
    behavior = call("schema", "behavior").out
    assert [complaints(behavior, text) for text in ("exitCode: 1", "web: {exitCode: 1}", "exit: 1")] == [[], [], ["$"]]


@pytest.mark.parametrize("kind", ["scenario", "exercise"])
def test_a_new_file_names_its_schema(call: Call, tmp_path: Path, kind: str) -> None:
    """The schema is written next to the file, so that editors need no network."""
    assert call("new", kind, str(tmp_path / "mine")).code == 0
    text = (tmp_path / "mine" / f"{kind}.yaml").read_text()
    named = text.partition("\n")[0].removeprefix("# yaml-language-server: $schema=")
    assert complaints((tmp_path / "mine" / named).read_text(), text) == []
