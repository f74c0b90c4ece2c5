"""Generated API requests get the responses that a real API server gave."""

import gzip
import json
from pathlib import Path

import msgspec
import pytest
from click.testing import CliRunner

from kubesim_fidelity.api.comparison import Category, compare
from kubesim_fidelity.api.player import play
from kubesim_fidelity.api.recording import Case, Outcome, RecordedRequest, read_recording
from kubesim_fidelity.command import fidelity

GOLDEN = Path(__file__).parents[1] / "golden" / "api" / "cases.jsonl.gz"
# The seeds of the cases that are known to differ; tests/golden/README.md gives the reasons.
KNOWN = {1809, 3460, 3840, 3917, 4517, 4625, 5628}
ACCEPTED = Outcome(201, object={"spec": {"replicas": 1}}, owners={"me Update": {"f:spec": {}}})
REJECTED = Outcome(
    422, message='Pod "a" is invalid: …', causes=[("spec", "FieldValueInvalid", "Invalid value: {}: no")]
)


def differing_seeds(seeds: list[range], path: Path = GOLDEN) -> set[int]:
    recording = read_recording(path, seeds=seeds)
    return {case.seed for case, ours in zip(recording.cases, play(recording), strict=True) if compare(case, ours)}


def test_a_sample_of_the_cases_is_identical() -> None:
    assert differing_seeds([range(1, 6001, 15)]) <= KNOWN


@pytest.mark.timeout(600)
def test_all_cases_are_identical_except_the_known_ones() -> None:
    assert differing_seeds([]) <= KNOWN


@pytest.mark.parametrize("name", ["new-fields", "new-kinds"])
def test_all_cases_of_the_smaller_sets_are_identical(name: str) -> None:
    assert differing_seeds([], GOLDEN.with_name(f"{name}.jsonl.gz")) == set()


@pytest.mark.parametrize(
    ("real", "changes", "category"),
    [
        (ACCEPTED, {"code": 500}, Category.SERVER_ERROR),
        (ACCEPTED, {"code": 422}, Category.REJECTED),
        (ACCEPTED, {"code": 200}, Category.CODE),
        (ACCEPTED, {"object": {"spec": {"replicas": 2}}}, Category.OBJECT),
        (ACCEPTED, {"warnings": ['299 - "old"']}, Category.WARNINGS),
        (ACCEPTED, {"owners": {}}, Category.MANAGED_FIELDS),
        (REJECTED, {"code": 201}, Category.ACCEPTED),
        (REJECTED, {"causes": [("status", "FieldValueInvalid", "Invalid value: {}: no")]}, Category.FIELDS),
        (REJECTED, {"causes": [("spec", "FieldValueInvalid", "Invalid value: {}: never")]}, Category.MESSAGE),
        (REJECTED, {"message": 'Pod "b" is invalid: …'}, Category.MESSAGE),
        (REJECTED, {"causes": [("spec", "FieldValueInvalid", "Invalid value: null: no")]}, Category.PRINTED_VALUE),
    ],
)
def test_every_part_of_a_response_is_compared(real: Outcome, changes: dict[str, object], category: Category) -> None:
    case = Case(1, "Pod", "create", [], RecordedRequest("POST", "/"), real)
    assert compare(case, real) is None
    difference = compare(case, msgspec.structs.replace(real, **changes))
    assert difference is not None
    assert difference.category == category


def test_the_command_groups_the_differences_of_the_selected_cases(tmp_path: Path) -> None:
    def case(seed: int, kind: str) -> dict[str, object]:
        path = f"/api/v1/namespaces/default/{kind.lower()}s?dryRun=All"
        request = {"method": "POST", "path": path, "body": {"metadata": {"name": "a"}}}
        real = {"code": 400, "message": f"no {seed}"}
        return {"seed": seed, "kind": kind, "mode": "create", "edits": [], "request": request, "real": real}

    lines = [
        {"format": "api", "fixtures": []},
        *map(case, range(1, 5), ["Secret", "ConfigMap", "Secret", "Secret"], strict=True),
    ]
    file = tmp_path / "cases.jsonl.gz"
    file.write_bytes(gzip.compress("\n".join(map(json.dumps, lines)).encode()))
    arguments = ["api", str(file), "--kind", "secret", "--seed", "1-3"]
    result = CliRunner().invoke(fidelity, arguments, standalone_mode=False)
    assert result.return_value == 1
    assert result.output.splitlines() == [
        "    2  accepted only by kubesim: - no N  (seed 1)",
        "identical 0/2 (0.0%); accepted only by kubesim 2",
    ]
    report = json.loads(CliRunner().invoke(fidelity, [*arguments, "-o", "json"]).output)
    assert [each["case"]["seed"] for each in report["differences"]] == [1, 3]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([__file__], "is not an API recording"),
        (["missing.jsonl.gz"], "cannot be read"),
        ([str(GOLDEN), "--kind", "Pods"], 'has no case of the kind "Pods"; its kinds are ClusterRole, '),
        ([str(GOLDEN), "--seed", "a"], "neither a number nor a range"),
    ],
)
def test_the_command_explains_bad_input(arguments: list[str], message: str) -> None:
    result = CliRunner().invoke(fidelity, ["api", *arguments])
    assert result.exit_code != 0
    assert message in result.output
