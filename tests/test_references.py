"""Every file, module and function that a docstring or a page names exists."""

import ast
import pkgutil
import re
from functools import cache
from pathlib import Path

import pytest

pytestmark = pytest.mark.timeout(600)

ROOT = Path(__file__).parents[1]
SOURCE_DIRECTORIES = ("kubesim", "kubesim_fidelity", "benchmarks", "examples", "tools")
DIRECTORIES = (
    *SOURCE_DIRECTORIES,
    "tests",
    "docs",
    "scenarios",
    "exercises",
    "courses",
    "labs",
    "packaging",
    "requirements",
)
PAGES = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("scenarios/**/*.md"), *ROOT.glob("examples/*.md")]

FILE = re.compile(r"(?<![\w/.*<>$~-])(?:\.\./)*([\w-][\w./-]*\.(?:py|md|js))\b(?![.\w]\w)")
OWN_PATH = re.compile(r"(?<![\w/.-])(?:\.\./)*((?:kubesim|tests)/[a-z_][\w/]*)(?![\w./-]*(?:[.-]\w|\*))")
MODULE = re.compile(r"(?<![\w/.-])kubesim(?:_fidelity)?(?:\.[A-Za-z_]\w*)+")
SNAKE_CASE = re.compile(r"`(_?[a-z][a-z0-9]*(?:_[a-z0-9]+)+)`")
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]+)")

# Files of the reader, of a simulated container or of another project.
FOREIGN_FILES = {
    "FILE.md", "FILE.py", "DIRECTORY/mcp_agent.py", "Node.js", "handlers.py", "kubesim/_scenarios", "my_operator.py",
    "path/to/file.py", "test_website.py", "tests/test_website.py", "xterm.js",
    "file.py", "hints/RULE.md", "kubesim/_labs", "main.py", "stages/NAME.md", "test_cordon.py", "test_web.py",
}  # fmt: skip
# Not Python names: an API group, an entry point group and file names.
NOT_MODULES = ("kubesim.dev", "kubesim.scheduler_plugins", "kubesim.git", "kubesim.rb")
# Names from other programs.
FOREIGN_NAMES = {"discard_unpacked_layers", "record_property"}


@cache
def paths() -> list[str]:
    found = [*ROOT.iterdir(), *(path for directory in DIRECTORIES for path in (ROOT / directory).rglob("*"))]
    return [f"/{path.relative_to(ROOT).as_posix()}" for path in found if "__pycache__" not in path.parts]


@cache
def sources() -> dict[Path, tuple[str, str]]:
    """The docstrings of each source file, and its other text."""
    found = {}
    for path in (path for directory in SOURCE_DIRECTORIES for path in (ROOT / directory).rglob("*.py")):
        text = path.read_text(encoding="utf-8")
        documented = ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef
        nodes = [node for node in ast.walk(ast.parse(text)) if isinstance(node, documented)]
        docstrings = [docstring for node in nodes if (docstring := ast.get_docstring(node, clean=False))]
        found[path] = "\n".join(docstrings), SNAKE_CASE.sub("", text)
    return found


def mentions(pattern: re.Pattern[str], *, in_pages: bool = True) -> set[tuple[str, str]]:
    """Each match in a docstring or a page, with the file that has it."""
    texts = {path: docstrings for path, (docstrings, _) in sources().items()}
    if in_pages:
        texts |= {path: path.read_text(encoding="utf-8") for path in PAGES if path.name != "CHANGELOG.md"}
    return {(str(path.relative_to(ROOT)), name) for path, text in texts.items() for name in pattern.findall(text)}


def resolves(name: str) -> bool:
    try:
        pkgutil.resolve_name(name)
    except ImportError, AttributeError:
        return False
    return True


def test_every_named_file_exists():
    """A path may be shortened from the left, as in `plugins/registry.py`."""
    named = mentions(FILE) | mentions(OWN_PATH)
    endings = {"/".join(path.split("/")[start:]) for path in paths() for start in range(path.count("/") + 1)}
    known = endings | FOREIGN_FILES
    assert sorted((page, name) for page, name in named if name.rstrip("/") not in known) == []


def test_every_named_module_exists():
    named = {(page, name) for page, name in mentions(MODULE) if not name.startswith(NOT_MODULES)}
    assert sorted((page, name) for page, name in named if not resolves(name)) == []


def test_every_name_in_backticks_in_a_docstring_exists():
    words = {word for _, code in sources().values() for word in re.findall(r"\w+", code)}
    known = words | {Path(path).stem for path in paths()} | FOREIGN_NAMES
    assert sorted((page, name) for page, name in mentions(SNAKE_CASE, in_pages=False) if name not in known) == []


def test_every_link_in_a_page_leads_to_a_file():
    broken = [
        (str(page.relative_to(ROOT)), target)
        for page in PAGES
        for target in LINK.findall(page.read_text(encoding="utf-8"))
        if not (page.parent / target).exists()
    ]
    assert broken == []
