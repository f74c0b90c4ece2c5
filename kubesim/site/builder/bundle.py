"""Bundles all Python for the browser into one file: the standard library, dependencies, kubesim and its lessons.

Bytecode loads several times faster than source but compresses to twice the size. The build therefore runs kubesim once
in Node.js and ships the modules that it imports as bytecode, the rest as source. The file is one line of JSON with each
part's path and length, followed by the parts (web/page/site/python.js reads it).
"""

import ast
import json
import re
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

from kubesim.serve.build import STAMP, build_id, own_files
from kubesim.serve.pinned_packages import PYTHON, WHEELS, Files, Progress, call, npm_package, wheel
from kubesim.web.assets import SITE

HERE = Path(__file__).parent
LOADER = SITE / "python.js"  # It starts Pyodide, in a browser and during the build.
STANDARD = f"lib/python{PYTHON}"
# Whole subsystems that the browser version never imports.
LEFT_OUT = (
    "kubesim/_labs/",
    "kubesim/drafts/",
    "kubesim/etcd/grpc/",
    "kubesim/grading/",
    "kubesim/labs/",
    "kubesim/serve/bridge/",
    "kubesim/site/builder/",
    "kubesim/site/course_server/",
    "kubesim/testing/",
    "kubesim/web/page/",
    "pydantic/v1/",
    "yaml/_yaml.",  # PyYAML's C extension, which is compiled for Linux.
    "_yaml/",
    "_pyrepl/",
    "unittest/",
    "xmlrpc/",
)
# Package metadata, type stubs, the source of the time zones, and the lessons' pinned narrations.
NOT_READ = re.compile(r".*(__pycache__/.*|\.dist-info/.*|\.pyi|\.zi|narration\.txt)")


def bundle(visit: Path, progress: Progress) -> bytes:
    """Builds the uncompressed bundle. `visit` is the program that runs kubesim and writes the bytecode."""
    pyodide = npm_package("pyodide", progress)
    with ZipFile(BytesIO(pyodide["python_stdlib.zip"])) as archive:
        files = {each.filename: archive.read(each) for each in archive.infolist() if not each.is_dir()}
    for name in WHEELS:
        files |= wheel(name, progress)
    files |= own_files()
    files[STAMP] = build_id().encode()
    files = {f"/{STANDARD}/{name}": content for name, content in files.items() if is_shipped(name)}
    progress("compiling kubesim for the browser")
    for name, code in in_node(joined(files), visit.read_text("utf-8")).items():
        del files[f"/{name.removesuffix('c')}"]
        files[f"/{name}"] = code
    # The docstrings of the command line are its help text.
    for name in [name for name in files if name.endswith(".py") and "/kubesim/cli/" not in name]:
        files[name] = without_documentation(files[name])
    return joined(files)


def is_shipped(path: str) -> bool:
    """Whether the bundle contains a file, given its path below the library directory."""
    return not path.startswith(LEFT_OUT) and not NOT_READ.fullmatch(path)


def without_documentation(source: bytes) -> bytes:
    """Removes the comments of a module and empties its docstrings, which shortens the download."""
    try:
        tree = ast.parse(source)
    except SyntaxError:  # Pyodide's Python is newer than this one.
        return source
    for node in ast.walk(tree):
        match node:
            case ast.Expr(ast.Constant(str()) as docstring):
                docstring.value = ""
    return ast.unparse(tree).encode()


def joined(files: Files) -> bytes:
    """Concatenates the files after an index, grouped by type because that compresses better."""
    names = sorted(files, key=lambda name: (Path(name).suffix, name))
    index = json.dumps([(name, len(files[name])) for name in names]).encode()
    return b"".join([index, b"\n", *(files[name] for name in names)])


def in_node(bundled: bytes, program: str) -> Files:
    """Runs a Python program in Pyodide on Node.js, and returns the files that it writes to /out."""
    scripts = {"python.mjs": LOADER, "in_node.mjs": HERE / "in_node.mjs"}
    given = npm_package("pyodide") | {name: path.read_bytes() for name, path in scripts.items()}
    with TemporaryDirectory() as name:
        folder = Path(name)
        write(folder, given | {"bundle": bundled, "program.py": program.encode(), "python_stdlib.zip": empty_zip()})
        (out := folder / "out").mkdir()
        call(["node", "in_node.mjs"], folder, "kubesim does not run in Pyodide")
        return {path.relative_to(out).as_posix(): path.read_bytes() for path in out.rglob("*") if path.is_file()}


def empty_zip() -> bytes:
    """A placeholder for the standard library archive, which Pyodide always loads."""
    ZipFile(content := BytesIO(), "w").close()
    return content.getvalue()


def write(folder: Path, files: Files) -> None:
    """Writes files, creating their parent directories."""
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
