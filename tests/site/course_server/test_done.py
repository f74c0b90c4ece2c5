"""Which steps are done, given the stored results."""

import json
import shutil
from pathlib import Path

from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.serve.courses.done import steps_done, steps_done_in
from kubesim.serve.profiles.results import Result, save_result
from tests.stored import STORED

CASES = json.loads((Path(__file__).parents[2] / "js/done.json").read_text("utf-8"))


def test_the_rule_is_that_of_the_pages() -> None:
    for case in CASES:
        assert steps_done_in(Result(*each) for each in case["results"]) == case["done"], case["name"]


def test_stored_levels_complete_their_drill_without_its_line_in_done_txt(tmp_path: Path) -> None:
    stored = STORED / "0.6.0/course-progress"
    lines = (stored / "results.jsonl").read_text("utf-8").splitlines()
    (tmp_path / "results.jsonl").write_text("\n".join(lines[1:]), "utf-8")
    expected = set((stored / "done.txt").read_text("utf-8").split()) - {"drill/replicaset-controller"}
    assert set(steps_done(tmp_path, LIBRARY)) == expected


def test_stored_lists_of_parts_and_finished_steps_are_read(tmp_path: Path) -> None:
    folder = shutil.copytree(STORED / "0.7.0/course-progress", tmp_path / "class-9")
    assert steps_done(folder, Catalog(STORED / "0.5.0/class-9")) == ("experiment/pod-counts", "lesson/rollout-steps")


def test_a_drill_stays_done_when_it_gets_another_level(tmp_path: Path) -> None:
    save_result(tmp_path, Result("drill/kubelet", "[parts]", '["Probes"]'))
    save_result(tmp_path, Result("drill/kubelet", "Probes", "passed"))
    assert steps_done(tmp_path, LIBRARY) == ("drill/kubelet",)


def test_a_drill_that_an_edit_has_completed_stays_done_after_the_next_edit(tmp_path: Path) -> None:
    course = shutil.copytree(STORED / "0.5.0/class-9", tmp_path / "class-9")
    file = course / "free-cpu/scenario.yaml"
    text = file.read_text("utf-8")
    save_result(tmp_path, Result("drill/free-cpu", "[parts]", '["Small Pods", "Large Pods"]'))
    save_result(tmp_path, Result("drill/free-cpu", "Small Pods", "passed"))
    assert steps_done(tmp_path, Catalog(course)) == ()
    for edited in (text.partition("    - title: Large Pods")[0], "invalid: [", text):
        file.write_text(edited, "utf-8")
        assert steps_done(tmp_path, Catalog(course)) == ("drill/free-cpu",)
