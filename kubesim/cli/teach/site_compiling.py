"""Runs in Pyodide: simulates a student's visit, and writes the bytecode of every imported module to /out."""

import json
import py_compile
import sys
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.cli.in_tab import attempt
from kubesim.site.browser.journal import Start
from kubesim.site.browser.tab import Tab

TYPED = """kubectl create deployment tried --image=nginx -o yaml | kubectl apply -f -; kubectl get all -o wide
kubectl describe deployment tried; kubesim clock
kubesim why; kubesim why tried --verbose; kubesim why http://tried
"""


def try_tabs() -> None:
    """Opens each kind of link, and types the first commands."""
    for start in (Start(), Start("lesson/node-failure", seconds=70), Start("exercise/pending-for-lack-of-memory")):
        with TemporaryDirectory() as folder:
            tab = Tab(attempt, start, Path(folder))
            for path, body in (("cluster", {}), ("do/exercise", {}), ("keys", {"text": TYPED.replace("\n", "\r")})):
                tab.turn(json.dumps([{"number": 1, "path": path, "body": body}]), 1)
            tab.close()


def visit() -> None:
    """Imports all that should have bytecode. Any other module is compiled again by each page that needs it."""
    try_tabs()
    import_module("kubesim.etcd.cluster")  # For the lessons about Raft.


def compile_imported(out: Path) -> None:
    """Compiles the imported modules.

    Removing docstrings and assertions saves space, but the command line keeps its docstrings, which are its help text.
    """
    for module in list(sys.modules.values()):
        source = getattr(module, "__file__", None) or ""
        if source.endswith(".py") and Path(source).is_file():
            level = 0 if "/kubesim/cli/" in source else 2
            dateless = py_compile.PycInvalidationMode.UNCHECKED_HASH
            py_compile.compile(source, f"{out}{source}c", doraise=True, optimize=level, invalidation_mode=dateless)


if __name__ == "__main__":
    visit()
    compile_imported(Path("/out"))
