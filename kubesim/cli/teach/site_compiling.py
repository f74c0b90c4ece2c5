"""Runs in Pyodide: simulates a student's visit, and writes the bytecode of every imported module to /out."""

import ast
import json
import marshal
import sys
from importlib import import_module
from importlib.util import MAGIC_NUMBER
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.cli.in_tab import attempt
from kubesim.site.browser.journal import Start
from kubesim.site.browser.tab import Tab

# The header of a .pyc file that is not checked against its source, so its hash can be empty (PEP 552).
UNCHECKED_HEADER = MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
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
            tree = ast.parse(Path(source).read_bytes())
            if "/kubesim/" in source:
                remove_function_annotations(tree)
            code = compile(tree, source, "exec", optimize=0 if "/kubesim/cli/" in source else 2)
            target = Path(f"{out}{source}c")
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(UNCHECKED_HEADER + marshal.dumps(code))


def remove_function_annotations(tree: ast.Module) -> None:
    """Their bytecode would never run. The annotations of classes stay, because they define fields."""
    for node in ast.walk(tree):
        if isinstance(node, ast.arg):
            node.annotation = None
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            node.returns = None


if __name__ == "__main__":
    visit()
    compile_imported(Path("/out"))
