"""The house style, as far as a machine can check it."""

import ast
import importlib
import pkgutil
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

import kubesim
from tests.private_names import OF_THE_STANDARD_LIBRARY, definitions, foreign_names, inherited_private_names

pytestmark = pytest.mark.timeout(600)  # They read or import everything there is, which takes a busy machine minutes.

ROOT = Path(kubesim.__file__).parent
FILES = sorted(ROOT.rglob("*.py"))
FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 60
# A function may stay longer only if it stands here; the list may shrink and never grow.
LONG_FUNCTIONS: set[str] = set()

FORBIDDEN_OUTSIDE_SIM = {
    "time.time", "time.monotonic", "time.perf_counter", "time.sleep", "datetime.now", "datetime.utcnow",
    "datetime.today", "uuid.uuid1", "uuid.uuid4", "random.random", "random.choice", "random.randint",
    "random.shuffle", "random.Random", "secrets.token_hex", "os.urandom", "asyncio.TaskGroup", "asyncio.wait",
    "asyncio.as_completed", "asyncio.all_tasks", "asyncio.to_thread", "asyncio.run", "copy.deepcopy",
    "asyncio.wait_for",  # Use `asyncio.timeout`.
}  # fmt: skip
RUNS_IN_A_REAL_POD = ROOT / "compare/real_cluster/in_pod/program.py"
FORBIDDEN_METHODS = {"run_in_executor", "RAND_bytes"}
NOT_IN_A_VIRTUAL_RUN = (
    "aiohttp", "grpclib", "google.protobuf", "prometheus_client", "cryptography", "hypothesis", "pytest",
    "kubernetes_validate", "cel_expr_python",
)  # fmt: skip


@cache
def tree_of(path: Path) -> ast.Module:
    return ast.parse(path.read_text())


@cache
def nodes_of(path: Path) -> list[ast.AST]:
    return list(ast.walk(tree_of(path)))


def modules() -> Iterator[str]:
    for module in pkgutil.walk_packages([str(ROOT)], "kubesim."):
        yield module.name


def test_a_file_is_short_enough_to_read_at_once() -> None:
    lines = {str(path.relative_to(ROOT)): len(path.read_text().splitlines()) for path in FILES}
    assert {name: count for name, count in lines.items() if count > FILE_LINES_MAX} == {}


def test_a_function_fits_on_a_screen() -> None:
    long = {
        f"{path.relative_to(ROOT)}:{node.name}"
        for path in FILES
        for node in nodes_of(path)
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        and (node.end_lineno or 0) - node.lineno + 1 > FUNCTION_LINES_MAX
    }
    assert long == LONG_FUNCTIONS


def test_only_the_sim_package_uses_real_clocks_and_randomness() -> None:
    """Otherwise the same seed would not give the same run."""
    found = []
    for path in FILES:
        if path.is_relative_to(ROOT / "sim") or path == RUNS_IN_A_REAL_POD:
            continue
        for node in nodes_of(path):
            if not isinstance(node, ast.Attribute):
                continue
            owner = node.value.id if isinstance(node.value, ast.Name) else ""
            if f"{owner}.{node.attr}" in FORBIDDEN_OUTSIDE_SIM or node.attr in FORBIDDEN_METHODS:
                found.append(f"{path.relative_to(ROOT)}:{node.lineno}: {owner}.{node.attr}")
    assert not found


def test_only_one_package_uses_private_names_of_libraries() -> None:
    files = [path for path in FILES if not path.is_relative_to(ROOT / "private_names")]
    known = {name for path in files for name in definitions(nodes_of(path))} | set(OF_THE_STANDARD_LIBRARY.split())
    found = {(str(path.relative_to(ROOT)), name) for path in files for name in foreign_names(nodes_of(path), known)}
    assert sorted(found) == []


def test_no_class_uses_a_private_name_that_it_inherits_from_a_library() -> None:
    classes = [
        each
        for name in modules()
        for each in vars(importlib.import_module(name)).values()
        if isinstance(each, type) and each.__module__ == name and "private_names" not in name
    ]
    assert {each: names for each in classes if (names := inherited_private_names(each))} == {}


def test_there_are_no_todo_markers() -> None:
    words = ("TO" + "DO", "FIX" + "ME", "X" + "XX")
    found = [f"{path}: {word}" for path in FILES for word in words if word in path.read_text()]
    assert not found


def test_every_name_in_dunder_all_exists() -> None:
    for name in modules():
        module = importlib.import_module(name)
        promised = getattr(module, "__all__", [])
        assert len(promised) == len(set(promised)), f"{name}: nothing twice"
        assert [attribute for attribute in promised if not hasattr(module, attribute)] == [], name


def test_every_module_has_a_docstring() -> None:
    silent = [str(path.relative_to(ROOT)) for path in FILES if not ast.get_docstring(tree_of(path))]
    assert silent == []


def test_every_module_is_used() -> None:
    used = {
        "kubesim.cli.teach.site_compiling",
        "kubesim.cli.main",
        "kubesim.cli.pre_commit",
        "kubesim.cli.reference",
        "kubesim.grading.labs.worker",
        "kubesim.labs.cri",
        "kubesim.notebook",
        "kubesim.testing.plugin",
        "kubesim.testing.strategies",
        "kubesim.testing.workloads",
        "kubesim.lessons.exercise.reference",
        "kubesim.scenario.reference",
        "kubesim.cli.coverage.reference",
    }
    for path in FILES:
        for node in nodes_of(path):
            if isinstance(node, ast.ImportFrom) and node.module:
                used.add(node.module)
                used.update(f"{node.module}.{alias.name}" for alias in node.names)
            elif isinstance(node, ast.Constant) and isinstance(node.value, str):
                used.add(node.value.partition(":")[0])  # Commands are named in a table.
    verbs = (ROOT / "kubectl" / "verbs.txt").read_text(encoding="utf-8")
    used.update(f"kubesim.kubectl.{line[4:].partition(':')[0]}" for line in verbs.splitlines() if line[:4] == "  = ")
    for drill in (ROOT.parent / "scenarios" / "drills").glob("*/scenario.yaml"):
        functions = [line.split()[1] for line in drill.read_text("utf-8").splitlines() if " function: " in line]
        used.update(f"kubesim.scenario.drills.{name.partition('.')[0]}" for name in functions)
    unused = [name for name in modules() if name not in used and not is_package(name)]
    assert not unused


def is_package(name: str) -> bool:
    return (ROOT / Path(*name.split(".")[1:]) / "__init__.py").exists()


def imports() -> dict[str, set[str]]:
    """The modules that each module imports, also inside functions, for types, and through a package's `__init__`."""
    found: dict[str, set[str]] = {name: set() for name in modules()}
    for name, targets in found.items():
        path = ROOT / Path(*name.split(".")[1:])
        for node in nodes_of(path / "__init__.py" if is_package(name) else path.with_suffix(".py")):
            if isinstance(node, ast.ImportFrom) and node.module:
                submodules = [f"{node.module}.{alias.name}" for alias in node.names]
                targets.update(each if each in found else node.module for each in submodules)
        targets.discard(name)
    return found


def test_there_are_no_import_cycles() -> None:
    left = imports()
    while grounded := {name for name, targets in left.items() if not targets & left.keys()}:
        left = {name: targets for name, targets in left.items() if name not in grounded}
    assert sorted(left) == []


def test_a_virtual_run_imports_nothing_heavy() -> None:
    """This keeps startup fast. Only served clusters need HTTP, metrics and certificates."""
    code = (
        "import sys; from kubesim.cli.learn import running; from kubesim.cluster import SimCluster; "
        f"print(sorted(set(sys.modules) & set({NOT_IN_A_VIRTUAL_RUN!r})))"
    )
    printed = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout
    assert printed.strip() == "[]"
