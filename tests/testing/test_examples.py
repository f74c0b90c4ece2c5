"""The examples are run as their readers would run them."""

import shutil
from pathlib import Path

import pytest

from tests.seeding import SEEDED_PROFILE

pytestmark = pytest.mark.full("searches")

pytest_plugins = ["pytester"]

EXAMPLES = Path(__file__).parents[2] / "examples"


def test_the_example_of_a_controller_passes(pytester: pytest.Pytester) -> None:
    for name in ("test_my_controller.py", "zone_labeler.py"):
        shutil.copy(EXAMPLES / name, pytester.path)
    result = pytester.runpytest_subprocess("-p", "no:xdist", "-p", "no:cacheprovider", SEEDED_PROFILE)
    result.assert_outcomes(passed=3)


def test_the_example_finds_a_controller_that_ignores_updates(pytester: pytest.Pytester) -> None:
    """A Pod is bound after it is created, so the add event has no node yet."""
    shutil.copy(EXAMPLES / "test_my_controller.py", pytester.path)
    text = (EXAMPLES / "zone_labeler.py").read_text(encoding="utf-8")
    mistaken = text.replace("on_add=self._changed, on_update=lambda _, new: self._changed(new)", "on_add=self._changed")
    assert mistaken != text
    (pytester.path / "zone_labeler.py").write_text(mistaken, encoding="utf-8")
    result = pytester.runpytest_subprocess("-p", "no:xdist", "-p", "no:cacheprovider", "-k", "every_pod_carries")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*NotReachedError: timed out after 1 virtual seconds waiting for the condition"])


def test_the_example_of_a_kopf_operator_passes(pytester: pytest.Pytester) -> None:
    for name in ("test_kopf_sites.py", "kopf_sites.py", "sites-crd.yaml"):
        shutil.copy(EXAMPLES / name, pytester.path)
    result = pytester.runpytest_subprocess("-p", "no:xdist", "-p", "no:cacheprovider")
    result.assert_outcomes(passed=1)


def test_the_example_finds_a_kopf_operator_without_a_resume_handler(pytester: pytest.Pytester) -> None:
    """Without `resume`, a status is lost permanently if kopf crashes between its two patches of an object."""
    for name in ("test_kopf_sites.py", "sites-crd.yaml"):
        shutil.copy(EXAMPLES / name, pytester.path)
    text = (EXAMPLES / "kopf_sites.py").read_text(encoding="utf-8")
    mistaken = text.replace('@kopf.on.resume("example.com", "v1", "sites")\n', "")
    assert mistaken != text
    (pytester.path / "kopf_sites.py").write_text(mistaken, encoding="utf-8")
    result = pytester.runpytest_subprocess("-p", "no:xdist", "-p", "no:cacheprovider")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["*with crash after write 1, found in run *", "*fault *crash after write 1: patch site *"]
    )
