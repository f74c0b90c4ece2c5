"""Every built-in lab accepts its reference solution, and rejects a plausible mistake at each stage.

solutions/LAB/reference/ is the solution. solutions/LAB/wrong.yaml lists edits of it, each with the stage and the rule
that must catch it. With `solution`, the edits apply to another directory, and `skipsEarlierStages` saves time. Each
directory in solutions/LAB/other/ is a correct solution in another style, which can import the files of the reference.
"""

import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from kubesim.labs import load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.errors import CRASH
from kubesim.labs.library import library

SOLUTIONS = Path(__file__).with_name("solutions")
LABS = list(library())
MISTAKES = {lab: yaml.safe_load((SOLUTIONS / lab / "wrong.yaml").read_text()) for lab in LABS}
REFERENCES = [pytest.param(lab, SOLUTIONS / lab / "reference", id=f"{lab}-reference") for lab in LABS]
OTHERS = [
    pytest.param(lab, directory, id=f"{lab}-{directory.name}", marks=pytest.mark.full("searches"))
    for lab in LABS
    for directory in sorted((SOLUTIONS / lab).glob("other/*/"))
]
WRONG = [pytest.param(lab, mistake, id=f"{lab}-{mistake['name']}") for lab in LABS for mistake in MISTAKES[lab]]

pytestmark = pytest.mark.timeout(600)


@pytest.mark.parametrize("name", LABS)
def test_every_stage_has_a_wrong_solution_whose_rule_has_hints(name: str) -> None:
    lab = load_lab(name)
    assert {mistake["stage"] for mistake in MISTAKES[name]} == {stage.name for stage in lab.definition.stages}
    assert [mistake["rule"] for mistake in MISTAKES[name] if not lab.hints(mistake["rule"])] == []


@pytest.mark.parametrize("name", LABS)
def test_the_starter_fails_the_first_stage_without_crashing(name: str) -> None:
    lab = load_lab(name)
    [stage] = check_lab(lab, lab.directory / "starter").stages
    assert stage.failure is not None
    assert stage.failure.rule != CRASH
    assert lab.hints(stage.failure.rule)


@pytest.mark.parametrize(("name", "directory"), [*REFERENCES, *OTHERS])
def test_a_correct_solution_passes_every_stage(name: str, directory: Path, tmp_path: Path) -> None:
    solutions = shutil.copytree(SOLUTIONS, tmp_path / "solutions")
    copy = solutions / directory.relative_to(SOLUTIONS)
    for shared in (solutions / name / "reference").glob("*.py"):
        if not (copy / shared.name).exists():
            shutil.copy(shared, copy)
    lab = load_lab(name)

    result = check_lab(lab, copy)

    assert [stage.failure for stage in result.stages] == [None] * result.stage_count
    assert bool(result.score) == (lab.definition.score is not None)


@pytest.mark.full("searches")
@pytest.mark.parametrize(("name", "mistake"), WRONG)
def test_a_wrong_solution_fails_first_at_its_stage(name: str, mistake: dict[str, Any], tmp_path: Path) -> None:
    # All solutions are copied, because one may refer to the files of another lab.
    directory = shutil.copytree(SOLUTIONS, tmp_path / "solutions") / name / mistake.get("solution", "reference")
    for edit in mistake["edits"]:
        path = directory / edit["file"]
        assert path.read_text().count(edit["old"]) == 1, edit
        path.write_text(path.read_text().replace(edit["old"], edit["new"]))

    lab = load_lab(name)
    # To save time, the other stages run only their fixed examples, and nothing is shrunk.
    stages = [
        replace(each, workload=each.workload and replace(each.workload, shrink_runs=0))
        if each.name == mistake["stage"]
        else replace(each, workload=None)
        for each in lab.definition.stages
        if each.name == mistake["stage"] or not mistake.get("skipsEarlierStages")
    ]

    failed = check_lab(replace(lab, definition=replace(lab.definition, stages=stages)), directory).failed_stage

    assert failed is not None
    assert failed.failure is not None
    assert (failed.name, failed.failure.rule) == (mistake["stage"], mistake["rule"]), failed.failure.message


def test_a_scheduler_that_counts_one_container_gets_an_example_with_one_node(tmp_path: Path) -> None:
    directory = shutil.copytree(SOLUTIONS / "scheduler" / "reference", tmp_path / "scheduler")
    placement = directory / "placement.py"
    placement.write_text(placement.read_text().replace("in pod.spec.containers", "in pod.spec.containers[:1]"))

    [stage] = check_lab(load_lab("scheduler"), directory, stages=[3], seed=2).stages

    assert stage.failure is not None
    assert stage.failure.rule == "over-capacity"
    assert [step.split()[:2] for step in stage.failure.example] == [
        ["add", "Node"],
        ["create", "Pod"],
        ["start", "your"],
        ["create", "Pod"],
    ]
