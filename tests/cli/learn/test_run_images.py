"""`kubesim run` with an image that does not exist."""

import re

import pytest

from tests.cli.conftest import Call, Files


@pytest.fixture
def missing(files: Files) -> Files:
    pod = files.folder / "pod.yaml"
    pod.write_text(re.sub(r"image: .*", "image: nginx:1.161", pod.read_text()))
    return files


def unwrapped(text: str) -> str:
    return " ".join(text.split())


def test_the_pull_fails(call: Call, missing: Files) -> None:
    done = call("run", missing.scenario, "--tell", "story")
    assert done.code == 1
    assert "not found" in unwrapped(done.out)


def test_without_strict_images_it_is_pulled(call: Call, missing: Files) -> None:
    done = call("run", missing.scenario, "--set", "cluster.strictImages=false")
    assert (done.code, done.err) == (0, "")
