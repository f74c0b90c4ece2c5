"""The modules that a container has, whether or not the simulated interpreter supports them."""

from posixpath import dirname

from kubesim.containers.known_images import KnownImage
from kubesim.containers.python.source import Import, opening_imports
from kubesim.containers.python.standard_library import is_standard
from kubesim.containers.shell.shell import Shell

VERSION = "3.14.0"


def python_version(known: KnownImage | None) -> str:
    """The version of an image's Python."""
    return known.version if known and known.name == "python" else VERSION


def is_complete(known: KnownImage | None) -> bool:
    """Whether all files of an image are known."""
    return known is not None and known.is_complete


def is_in_image(known: KnownImage | None, name: str) -> bool:
    """Whether an image may have a module. An official one has only the standard library and pip."""
    module = name.partition(".")[0]
    return not is_complete(known) or module == "pip" or is_standard(module, python_version(known))


def is_in_container(shell: Shell, script: str, name: str) -> bool:
    """Whether a script may find a module. It is missing only in a container whose contents are all known."""
    module = name.partition(".")[0]
    if is_in_image(shell.environment.known, module) or _may_have_unknown_modules(shell):
        return True
    folder = dirname(shell.path(script))
    return shell.files.exists(f"{folder}/{module}") or shell.files.exists(f"{folder}/{module}.py")


def imports_beyond_image(known: KnownImage | None, code: str) -> list[Import]:
    """A program's opening imports that the image `python` lacks. Other images may have the system's packages."""
    if known is None or known.name != "python":
        return []
    return [each for each in opening_imports(code) if not is_in_image(known, each.module)]


def failing_import(shell: Shell, script: str, code: str) -> Import | None:
    """An import that is sure to end a program at its start."""
    imports = imports_beyond_image(shell.environment.known, code)
    return next((each for each in imports if not is_in_container(shell, script, each.module)), None)


def _may_have_unknown_modules(shell: Shell) -> bool:
    """Whether a package manager, an unknown program or another container may have added modules."""
    files = shell.files
    if files.has_unknown_writer or "PYTHONPATH" in shell.variables:
        return True
    if any(path.startswith("/usr/") for path in files.layer):  # Where pip, apt and apk write.
        return True
    # Reading a volume makes the program live (see `prediction.py`), and only then are the read-only ones known.
    folders = filter(files.is_directory, shell.environment.mounts)
    return any(each not in shell.environment.read_only for each in folders)
