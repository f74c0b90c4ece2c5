"""Finds and loads labs: the built-in ones, and any directory with a `lab.py`.

The built-in library is labs/ in a checkout and kubesim/_labs in a wheel. A lab's directory contains:

    lab.py           `LAB = Lab(...)`; it can import the files beside it with relative imports
    README.md        the title and the introduction
    stages/NAME.md   the title and the text of each stage
    hints/RULE.md    the hints for one rule, separated by lines of `---`
    starter/         the files that the student starts with
"""

import hashlib
import re
import sys
import traceback
from dataclasses import dataclass
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING

from kubesim.api.consent import RUNS_PYTHON, TRUSTED, Consent
from kubesim.labs.errors import LabError
from kubesim.scenario import ScenarioError
from kubesim.scenario.library import NUMBER, files_in, find_file
from kubesim.scenario.location import library_folder

if TYPE_CHECKING:
    from kubesim.labs.definition import Lab, Stage

FILE = "lab.py"
COMMON_HINTS = Path(__file__).with_name("hints")
HINT_SEPARATOR = re.compile(r"^---$", re.MULTILINE)


@dataclass(frozen=True)
class LoadedLab:
    """A lab's definition and its texts."""

    directory: Path
    definition: Lab

    @property
    def name(self) -> str:
        """The directory's name without its number."""
        return NUMBER.sub("", self.directory.name)

    @property
    def introduction(self) -> str:
        """The text of README.md."""
        return read_text(self.directory / "README.md")

    def stage_text(self, stage: Stage) -> str:
        """The Markdown text of a stage."""
        return read_text(self.directory / "stages" / f"{stage.name}.md")

    def hints(self, rule: str) -> list[str]:
        """The hints for a rule, from the vaguest to the most specific."""
        others = [find_lab(name).with_name("hints") for name in self.definition.hints_from]
        for directory in (self.directory / "hints", *others, COMMON_HINTS):
            if (path := directory / f"{rule}.md").is_file():
                return [hint.strip() for hint in HINT_SEPARATOR.split(read_text(path))]
        return []


def library() -> dict[str, Path]:
    """Name → lab.py of every built-in lab, in the recommended order."""
    return files_in(library_folder("labs"), FILE)


def find_lab(name_or_directory: str) -> Path:
    """Resolves a built-in lab's name or a directory to its lab.py, without running it."""
    try:
        return find_file(name_or_directory, library(), FILE, "lab").resolve()
    except ScenarioError as error:
        raise LabError(str(error)) from None


def load_lab(name_or_directory: str, consent: Consent = TRUSTED) -> LoadedLab:
    """Runs a lab's lab.py, if `consent` allows it, and checks that its texts exist."""
    path = find_lab(name_or_directory)
    consent.ask(RUNS_PYTHON, FILE)
    lab = LoadedLab(path.parent, import_definition(path))
    for text in (lab.introduction, *map(lab.stage_text, lab.definition.stages)):
        if not title_of(text):
            raise LabError(f"{lab.directory}: README.md and each file in stages/ must begin with `# Title`")
    return lab


def import_definition(path: Path) -> Lab:
    """Imports lab.py as a package, under a name that is unique to its directory."""
    from kubesim.labs.definition import Lab, Stage  # They import the simulator, which a list of labs does not need.

    name = f"kubesim_lab_{hashlib.sha256(bytes(path)).hexdigest()[:12]}"
    if name not in sys.modules:
        spec = spec_from_file_location(name, path, submodule_search_locations=[str(path.parent)])
        if spec is None or spec.loader is None:
            raise LabError(f"{path} is not a Python file; name the lab's directory")
        module = sys.modules[name] = module_from_spec(spec)
        try:
            spec.loader.exec_module(module)
        except Exception as error:
            del sys.modules[name]
            raise error_in_lab(path.parent, error) from error
    definition = getattr(sys.modules[name], "LAB", None)
    if not isinstance(definition, Lab) or not definition.stages or isinstance(definition.stages, Stage):
        raise LabError(f"{path} must define `LAB = Lab(stages=[...])` with at least one stage")
    if not all(isinstance(stage, Stage) for stage in definition.stages):
        raise LabError(f"{path}: each item of `stages` must be `Stage(SCRIPT)`")
    return definition


def error_in_lab(directory: Path, error: BaseException) -> LabError:
    """Reports an exception to the lab's author, with the last line of the lab that it passed."""
    frames = [each for each in traceback.extract_tb(error.__traceback__) if Path(each.filename).parent == directory]
    where = f"{frames[-1].filename}:{frames[-1].lineno}" if frames else directory
    return LabError(f"the lab has an error at {where}: {type(error).__name__}: {error}")


def read_text(path: Path) -> str:
    """Reads a text file. Raises LabError if that fails."""
    try:
        return path.read_text(encoding="utf-8-sig")
    except OSError as error:
        raise LabError(f"cannot read {path}: {error.strerror}") from None
    except UnicodeDecodeError:
        raise LabError(f"cannot read {path}: it is not UTF-8") from None


def title_of(markdown: str) -> str:
    """The heading in the first line, or "" if there is none."""
    first_line = markdown.partition("\n")[0]
    return first_line.removeprefix("# ").strip() if first_line.startswith("# ") else ""
