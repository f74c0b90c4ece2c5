"""What the site shows of a live page while Python starts."""

import json
from collections.abc import Callable
from pathlib import Path

from kubesim.site.browser.links import pack_step
from kubesim.site.builder.previews import make_preview
from kubesim.site.builder.steps import PublishedStep
from tests.site.browser.page import Page

SLOW_GOAL = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: slow}
spec:
  title: Delete a Pod
  question: Delete the Pod web.
  steps: [{kubectl: run web --image=nginx}]
  expect: [{command: {run: kubectl wait --for=delete pod/web --timeout=3s}, say: It is gone}]
  hints: [Use kubectl.]
  solution: [delete pod web]
  because: No controller owns it.
"""


def test_a_preview_has_the_text_with_which_the_cluster_starts(visit: Callable[..., Page]) -> None:
    preview = json.loads(make_preview(PublishedStep("practice/pod", Path(), Path())))
    page = visit("practice/pod")
    assert preview["answers"] == {path: page.ask(path) for path in ("about", "do/exercise", "do/lesson")}
    assert "hello" in json.dumps(preview["live"]["figure"])


def test_a_step_that_cannot_start_has_no_preview() -> None:
    assert json.loads(make_preview(PublishedStep("practice/absent", Path(), Path()))) is None


def test_an_exercise_whose_goal_takes_time_to_check_has_no_preview(tmp_path: Path) -> None:
    file = tmp_path / "exercise.yaml"
    file.write_text(SLOW_GOAL)
    assert json.loads(make_preview(PublishedStep("exercise/slow", file, file, pack_step(file)))) is None
