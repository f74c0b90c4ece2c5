"""A lab that runs the solutions of other labs finds them, and keeps their modules apart."""

import shutil
from collections.abc import Callable
from pathlib import Path

from kubesim.labs import load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.workspace import create_workspace

SOLUTIONS = Path(__file__).with_name("solutions")


def test_the_finale_uses_the_neighboring_solution_and_lists_the_missing_ones(tmp_path: Path) -> None:
    scheduler = shutil.copytree(SOLUTIONS / "scheduler" / "reference", tmp_path / "scheduler")
    (scheduler / "main.py").write_text((scheduler / "scheduler.py").read_text().replace("my-scheduler", "binpack"))
    (scheduler / "scheduler.py").unlink()
    (scheduler / "kubesim-lab.yaml").write_text("commands: {my-scheduler: python main.py}")
    lab = load_lab("finale")
    create_workspace(lab, tmp_path / "finale")

    first, second = check_lab(lab, tmp_path / "finale").stages

    assert first.failure is None
    assert second.failure is not None
    assert second.failure.message.splitlines()[:4] == [
        "This stage needs your solution of: replicaset.",
        "  replicaset is missing: there is no file ../replicaset/replicaset.py",
        "  node-controller is missing: there is no file ../node-controller/node_controller.py",
        "  kubelet is missing: there is no file ../kubelet/kubelet.py",
    ]


def test_two_programs_can_have_modules_with_the_same_name(
    lab_directory: Path, write_program: Callable[[str], Path]
) -> None:
    directory = write_program("from names import NAME\ncreate(NAME)\ntime.sleep(60)")
    neighbor = shutil.copytree(directory, directory.with_name("neighbor"))
    (directory / "names.py").write_text("NAME = 'one'")
    (neighbor / "names.py").write_text("NAME = 'two'")
    definition = (lab_directory / "lab.py").read_text()
    definition = definition.replace(
        "programs=[", 'programs=[StudentProgram("other", "python main.py", directory="../neighbor"), '
    )
    (lab_directory / "lab.py").write_text(definition)

    result = check_lab(load_lab(str(lab_directory)), directory)

    assert [stage.failure for stage in result.stages] == [None, None]
