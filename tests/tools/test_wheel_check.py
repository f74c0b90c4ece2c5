"""What `make test-wheel` installs, and which deprecation warnings fail it, with mock libraries."""

import subprocess
import sys

from tools.wheel_check import __main__ as command
from tools.wheel_check.runner import record_deprecations

LIBRARY = """
import contextlib, warnings

class LibraryDeprecationWarning(UserWarning): ...

def old(message, category=DeprecationWarning, stacklevel=2):
    warnings.warn(message, category, stacklevel)

@contextlib.contextmanager
def old_context(message):
    old(message)
    yield
"""
OTHER_LIBRARY = """
import library, warnings

warnings.warn("while it is imported", DeprecationWarning)

def call_old():
    library.old("from another library")

def call_old_c_function():
    range(Index())

class Index:  # Returning a bool is deprecated.
    def __index__(self): return True
"""
OUR_CODE = """
import library, other_library, hypothesis.errors

library.old("ours")
library.old("ours, a FutureWarning", FutureWarning)
library.old("ours, a class of the library", library.LibraryDeprecationWarning)
library.old("ours, attributed to the library", stacklevel=1)
with library.old_context("ours, through contextlib"): ...
range(other_library.Index())
library.old("no deprecation", UserWarning)
other_library.call_old()
other_library.call_old_c_function()
"""
HYPOTHESIS = """
import atexit, warnings

class HypothesisDeprecationWarning(FutureWarning): ...

atexit.register(warnings.warn, "ours, validated later", HypothesisDeprecationWarning)
"""


def test_only_the_deprecations_that_our_calls_cause_are_logged(tmp_path):
    (tmp_path / "hypothesis").mkdir()
    modules = {"library": LIBRARY, "other_library": OTHER_LIBRARY, "usage": OUR_CODE, "hypothesis/errors": HYPOTHESIS}
    for name, source in (modules | {"hypothesis/__init__": ""}).items():
        (tmp_path / f"{name}.py").write_text(source)
    variables = record_deprecations(tmp_path / "startup", tmp_path / "log")
    command = [sys.executable, "-c", "import usage"]
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=True)

    *ours, from_c, later = (tmp_path / "log").read_text().replace(f"{tmp_path}/", "").splitlines()
    assert ours == [
        "usage.py:4: DeprecationWarning: ours",
        "usage.py:5: FutureWarning: ours, a FutureWarning",
        "usage.py:6: LibraryDeprecationWarning: ours, a class of the library",
        "usage.py:7: DeprecationWarning: ours, attributed to the library",
        "usage.py:8: DeprecationWarning: ours, through contextlib",
    ]
    assert from_c.startswith("usage.py:9: DeprecationWarning: __index__ returned non-int")
    assert later.endswith("HypothesisDeprecationWarning: ours, validated later")
    assert "UserWarning: no deprecation" in done.stderr


def test_the_installer_looks_for_releases_that_its_cache_lacks(monkeypatch):
    arguments = []
    monkeypatch.setattr(command, "install", lambda _, *given: arguments.extend(given))
    monkeypatch.setattr(command, "check_installation", lambda _: "")
    assert command.main(["kubesim.whl"]) == 0
    assert "--upgrade" in arguments
