"""`kubesim run` with an image that `strictImages` refuses."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from kubesim.lessons.scenario import load_scenario
from tests.cli.conftest import Call, Files

NOTICE = (
    "kubesim pulled nginx:1.161, but a real cluster probably cannot. "
    "To make such a pull fail, add `strictImages: true` to the scenario's `cluster`."
)


@pytest.fixture
def missing(files: Files) -> Files:
    pod = files.folder / "pod.yaml"
    pod.write_text(re.sub(r"image: .*", "image: nginx:1.161", pod.read_text()))
    return files


def unwrapped(text: str) -> str:
    return " ".join(text.split())


@pytest.mark.parametrize("options", [(), ("--quiet",), ("--tell", "story")])
def test_the_image_is_pulled_with_one_notice(call: Call, missing: Files, options: tuple[str, ...]) -> None:
    trace = missing.folder / "run.jsonl"
    done = call("run", missing.scenario, "--trace", str(trace), *options)
    assert (done.code, done.err) == (0, "")
    assert unwrapped(done.out).count(NOTICE) == 1
    assert "strictImages" not in trace.read_text()


def test_with_strict_images_the_pull_fails(call: Call, missing: Files) -> None:
    done = call("run", missing.scenario, "--tell", "story", "--set", "cluster.strictImages=true")
    assert done.code == 1
    assert "not found" in unwrapped(done.out)
    assert "kubesim pulled" not in done.out


def test_a_run_that_ends_with_an_error_has_the_notice_too(call: Call, missing: Files) -> None:
    step = "kubectl: wait pod/hello --for=condition=Ready --timeout=1s\n      refused: timed out"
    missing.change("scenario.yaml", "fault:\n        crash: node-1", step)
    done = call("run", missing.scenario)
    assert done.code == 2
    assert NOTICE in unwrapped(done.out)


def test_a_changed_lesson_names_the_option_instead_of_its_file(call: Call) -> None:
    done = call("run", "rolling-update", "--quiet", "--set", "steps.0.kubectl=run web --image=nginx:1.161")
    assert "add `--set cluster.strictImages=true`." in unwrapped(done.out)


@pytest.mark.parametrize("kind", ["scenario", "experiment"])
def test_kubesim_new_selects_strict_images(call: Call, tmp_path: Path, kind: str) -> None:
    assert call("new", kind, str(tmp_path / "mine")).code == 0
    assert load_scenario(tmp_path / "mine/scenario.yaml").scenario.spec.cluster.strict_images
