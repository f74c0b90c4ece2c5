"""The site's Python in Node.js. A seed gives the same run with 32 bits and another Python version."""

import json
import lzma
from pathlib import Path

import pytest

from kubesim.lessons.course import files
from kubesim.site.builder.bundle import in_node
from tests.e2e.support.built_site import packed_bundle, recordings
from tests.e2e.support.scripts import recording_hashes

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("programs")]


def test_pyodide_records_every_lesson_and_exercise_setup_as_native_python_does() -> None:
    native = {f"lesson/{name}": each.digest for name, each in recordings().items()}
    native |= {step: recording_hashes.hash_of(path) for step, path in files().items() if step not in native}
    assert {len(digest) for digest in native.values()} == {64}
    bundle = lzma.decompress(packed_bundle())
    assert json.loads(in_node(bundle, Path(recording_hashes.__file__).read_text())["hashes"]) == native
