"""Decides what to run of the files that a student has submitted for one exercise. It reads and writes nothing."""

import posixpath
import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from pathlib import PurePosixPath
from typing import NamedTuple

from kubesim.grading.attempts import Solution, steps_of
from kubesim.grading.submissions.entries import Ignored, SubmittedFile
from kubesim.grading.submissions.manifests import overriding_files, without_cluster_state
from kubesim.grading.submissions.names import COPY_NUMBER, exercise_pattern
from kubesim.lessons.exercise import Exercise, Task
from kubesim.lessons.exercise.saved_text import NOT_TEXT, decode_text
from kubesim.lessons.exercise.task import ANSWER

SCRIPT = "solve.sh"
SCRIPT_SUFFIXES = (".sh", ".bash")
MANIFEST_SUFFIXES = (".yaml", ".yml", ".json")
COMMAND_LIST_SUFFIXES = ("", ".txt", ".ps1", ".bat", ".cmd")
TEXT_SUFFIXES = (*SCRIPT_SUFFIXES, *MANIFEST_SUFFIXES, *filter(None, COMMAND_LIST_SUFFIXES))
KUBECTL_LINE = re.compile(rb"^[ \t]*kubectl ", re.MULTILINE)
KIND_FIELD = re.compile(rb"""\b(kind|apiVersion)["']?[ \t]*:""", re.IGNORECASE)
NOT_FOR_THE_CLUSTER = re.compile(
    rb"""^kind: *["']?(Exercise|Scenario|Kustomization|Config)["']? *$|^apiVersion: *kind\.x-k8s\.io/""", re.MULTILINE
)
CREATED_FIRST = re.compile(rb"""\bkind["']?\s*:\s*["']?(Namespace|CustomResourceDefinition)\b""")
WHOLE_DIRECTORY = re.compile(r"\*|\s\./?(\s|$)")
WORD = re.compile(r"[\w./-]+")
APPLIED_PATH = re.compile(r"""\s(?:-R?f|-k|--filename|--kustomize)[ =]["']?(?:\./)?(\w[\w.-]*)""")
FILE_NAMES_MAX = 200
ALTERNATIVES_MAX = 3
COPY_SIMILARITY_MIN = 0.7  # The share of their distinct lines that a file and its edited copy have in common.


class Plan(NamedTuple):
    """The student's working directory, by path, and the ways to run it, in the order in which they are tried."""

    files: dict[str, bytes]
    solutions: list[Solution]
    ignored: list[Ignored]
    script_origins: list[str]


def plan_solutions(exercise: Exercise | Task, submitted: Sequence[SubmittedFile]) -> Plan:
    """Decides what to run. The plan has no solutions if none of the submitted files can be graded."""
    submitted, undecodable = with_unix_text(submitted)
    files = {str(file.path): file for file in submitted}
    contents = {path: file.content for path, file in files.items()}
    read = {name: path for name in files_to_read(exercise) if (path := find_for(exercise, name, contents))}
    not_applied = [name for name in read if not is_applied(name, exercise)]
    only_read = {path for name in not_applied for path in contents if find_for(exercise, name, [path])}
    candidates = {path: content for path, content in contents.items() if path not in only_read}
    manifests = choose_manifests(candidates, exercise)
    scripts, rivals = choose_scripts(candidates, exercise, has_manifests=bool(manifests))
    if solve := find_file(SCRIPT, [path for path in contents if path not in scripts[1:]]):
        scripts[0] = solve
        manifests = []
    given = given_contents(exercise)
    own = {path: content for path, content in candidates.items() if content not in given}
    contents |= {path: without_cluster_state(own[path]) for path in own if is_manifest(path, own[path])}
    run = [path for path in (*scripts, *manifests) if path]
    script_text = "\n".join(contents[path].decode(errors="replace") for path in scripts if path)
    root = root_of(run or list(contents), script_text, contents)
    inside = {path: posixpath.relpath(path, root) for path in contents if is_below(path, root)}
    working = {name: contents[path] for path, name in inside.items()}
    # On Windows and macOS a script also finds a file whose name has another letter case.
    mentioned = {name: path for name in file_names_in(script_text) if (path := find_for(exercise, name, inside))}
    working |= {name: contents[path] for name, path in (mentioned | read).items() if name not in working}
    used = {*run, *read.values(), *mentioned.values(), *used_by_scripts(inside, script_text, contents)}
    solutions = []
    if any(scripts):
        solutions.append(Solution(scripts=tuple(inside.get(path, "") for path in scripts)))
    if manifests or (used and not solutions):
        solutions.append(Solution(manifests=tuple(inside[path] for path in manifests)))
    for backups in islice(overriding_files({path: own[path] for path in manifests if path in own}), ALTERNATIVES_MAX):
        remaining = tuple(inside[path] for path in manifests if path not in backups)
        solutions.append(Solution(manifests=remaining))
    unused = (path for path in files if path not in used)
    ignored = [Ignored(path, why_unused(path, contents[path], scripts, rivals, read, root)) for path in unused]
    for file in submitted:
        kept = files[str(file.path)]
        if file.content != kept.content:
            ignored.append(Ignored(str(file.path), f"submitted twice; {kept.origin} was read instead"))
    for name in files_to_read(exercise):  # Its goal then reports why the file cannot be read.
        if path := find_for(exercise, name, undecodable):
            working.setdefault(name, undecodable[path])
    ignored += [Ignored(path, NOT_TEXT) for path in undecodable]
    return Plan(working, solutions, ignored, [files[path].origin for path in scripts if path])


def with_unix_text(submitted: Iterable[SubmittedFile]) -> tuple[list[SubmittedFile], dict[str, bytes]]:
    """Converts text to UTF-8 with line feeds, and keeps binary files. Also returns those that should have been text."""
    files = []
    undecodable = {}
    for file in submitted:
        try:
            files.append(file._replace(content=decode_text(file.content).encode()))
        except UnicodeError:
            if suffix_of(str(file.path)) in TEXT_SUFFIXES:
                undecodable[str(file.path)] = file.content
            else:
                files.append(file)
    return files, undecodable


def files_to_read(exercise: Exercise | Task) -> list[str]:
    """The paths that the goals read."""
    if isinstance(exercise, Task):
        return [ANSWER]
    return [goal.file.path for goal in exercise.spec.expect if goal.file]


def is_applied(name: str, exercise: Exercise | Task) -> bool:
    """Whether the exercise's own solution applies a file that a goal reads."""
    if isinstance(exercise, Task):
        return False
    flag = re.compile(rf"""(-f|--filename)[ =]["']?(\./)?{re.escape(name)}""")
    lines = "\n".join((*exercise.spec.solution, *exercise.spec.scripts)).splitlines()
    return any(flag.search(line) and "--dry-run" not in line for line in lines)


def rival_answers(exercise: Exercise | Task, files: Sequence[SubmittedFile]) -> list[SubmittedFile]:
    """The files that would be a second guess: different answers, and scripts that may write another one."""
    rivals = []
    for name in files_to_read(exercise):
        if is_applied(name, exercise):
            continue
        answers = [file for file in files if find_for(exercise, name, [str(file.path)])]
        scripts = [file for file in files if plan_solutions(exercise, [file]).script_origins]
        if len({file.content.strip() for file in with_unix_text(answers)[0]}) > 1:
            rivals += answers
        if answers or len({file.content for file in scripts}) > 1:
            rivals += scripts
    return rivals


def file_names_in(script_text: str) -> list[str]:
    """The words of a script that look like the path of a file in or below the working directory."""
    words = dict.fromkeys(word.removeprefix("./") for word in WORD.findall(script_text))
    names = [word for word in words if PurePosixPath(word).suffix and not is_hidden(word) and word[0] != "/"]
    return names[:FILE_NAMES_MAX]


def find_for(exercise: Exercise | Task, name: str, paths: Iterable[str]) -> str | None:
    """Like `find_file`, but a student's `values.yaml` is not the `chart/values.yaml` that must stay as it was given."""
    directory = PurePosixPath(name).parent.name.casefold()
    if isinstance(exercise, Exercise) and directory:
        protected = [goal.file.path for goal in exercise.spec.expect if goal.file and goal.file.unchanged]
        if name in protected:
            paths = [path for path in paths if PurePosixPath(path).parent.name.casefold() == directory]
    return find_file(name, paths)


def find_file(name: str, paths: Iterable[str]) -> str | None:
    """The path that a student meant by `name`: in any directory, in any letter case, or as a program renamed it."""
    wanted = PurePosixPath(name)
    names = {path: comparable(posixpath.basename(path)) for path in paths}
    matches = [path for path in names if names[path] == comparable(wanted.name)]
    if re.search(r"-\d+\.", wanted.name):  # The number is part of the name, so a copy has a second number.
        matches = [path for path in matches if PurePosixPath(path).stem.casefold() == wanted.stem.casefold()]
        matches = matches or [path for path in names if names[path] == wanted.stem.casefold() + suffix_of(name)]

    def rank(path: str) -> tuple[bool, bool, bool, int, bool]:
        is_exact = f"/{path}".endswith(f"/{name}")
        is_same_but_for_case = f"/{path}".casefold().endswith(f"/{name}".casefold())
        has_number = COPY_NUMBER.search(path) is not None
        is_elsewhere = PurePosixPath(path).parent.name != wanted.parent.name
        return not is_exact, not is_same_but_for_case, is_elsewhere, path.count("/"), has_number

    return min(matches, key=rank, default=None)


def comparable(name: str) -> str:
    """Normalizes a file name: `Answer (1).TXT` and Notepad's `answer.txt.txt` both become `answer.txt`."""
    name = re.sub(r"(\.\w+)\.txt$", r"\1", COPY_NUMBER.sub("", name).casefold())
    return re.sub(r"\.(yml|json)$", ".yaml", name)


def suffix_of(path: str) -> str:
    """The suffix in lower case, without a `.txt` that follows it."""
    return PurePosixPath(comparable(path)).suffix


def choose_scripts(
    contents: Mapping[str, bytes], exercise: Exercise | Task, *, has_manifests: bool
) -> tuple[list[str], list[str]]:
    """The script of each step ("" for none), and the scripts that are not run because none is clearly the solution."""
    later = [find_file(f"solve-{step + 1}.sh", contents) or "" for step in range(1, steps_of(exercise))]
    given = given_contents(exercise)
    own = {path: content for path, content in contents.items() if path not in later and content not in given}
    found = [path for path in own if suffix_of(path) in SCRIPT_SUFFIXES or own[path].startswith(b"#!")]
    found = [path for path in found if not is_hidden(path)]
    if not found and not has_manifests:
        found = [path for path in own if suffix_of(path) in COMMAND_LIST_SUFFIXES and KUBECTL_LINE.search(own[path])]
    uncalled = [
        path
        for path in found
        if not any(posixpath.basename(path).encode() in own[other] for other in found if own[other] != own[path])
    ]
    named = [path for path in uncalled if exercise_pattern(exercise.name).search(posixpath.basename(path))]
    distinct = list({own[path]: path for path in named or uncalled}.values())
    return ([distinct[0], *later], []) if len(distinct) == 1 else (["", *later], found)


def choose_manifests(contents: Mapping[str, bytes], exercise: Exercise | Task) -> list[str]:
    """The manifests down to the level of the student's outermost one, in the order in which they are applied."""
    found = [path for path, content in contents.items() if is_manifest(path, content) and not is_hidden(path)]
    given = given_contents(exercise)
    own = [path for path in found if contents[path] not in given]
    depth = min((path.count("/") for path in own or found), default=0)

    def order(path: str) -> tuple[bool, bool, str]:
        # An unchanged copy of the exercise's own manifest must not undo the student's repair.
        return CREATED_FIRST.search(contents[path]) is None, contents[path] not in given, path

    return sorted((path for path in found if path.count("/") <= depth), key=order)


def is_manifest(path: str, content: bytes) -> bool:
    """Also true for a manifest with errors, so that kubectl reports them."""
    has_objects = KIND_FIELD.search(content) is not None and NOT_FOR_THE_CLUSTER.search(content) is None
    return suffix_of(path) in MANIFEST_SUFFIXES and has_objects


def given_contents(exercise: Exercise | Task) -> list[bytes]:
    """The content of the files that come with the exercise."""
    if isinstance(exercise, Task):
        return []
    return [text.encode() for text in (*exercise.spec.gives.values(), *exercise.manifests().values())]


def unedited(file: SubmittedFile, given: Iterable[bytes]) -> SubmittedFile | None:
    """The file with the content of the given one that it was copied from, if any."""
    lines = {line.strip() for text in with_unix_text([file])[0] for line in text.content.splitlines()}

    def similarity(content: bytes) -> float:
        original = {line.strip() for line in content.splitlines()}
        return len(lines & original) / max(1, len(lines | original))

    closest = max(given, key=similarity, default=b"")
    return file._replace(content=closest) if similarity(closest) >= COPY_SIMILARITY_MIN else None


def is_hidden(path: str) -> bool:
    """Whether the file or one of its directories is hidden."""
    return "/." in f"/{path}"


def is_below(path: str, directory: str) -> bool:
    """Whether the path is in the directory, at any depth."""
    return PurePosixPath(path).is_relative_to(directory)


def root_of(run: Sequence[str], script_text: str, contents: Mapping[str, bytes]) -> str:
    """The working directory: the innermost one with all files that are run, and all that the scripts name."""
    directories = [posixpath.dirname(path) for path in run]
    root = posixpath.commonpath(directories) if directories else ""
    nearby = [path for path in contents if is_below(path, root)]
    for name in file_names_in(script_text):
        if not find_file(name, nearby) and (path := find_file(name, contents)):
            root = posixpath.commonpath([root, posixpath.dirname(path)])
    parent = posixpath.dirname(root)
    for name in APPLIED_PATH.findall(script_text)[:FILE_NAMES_MAX]:
        is_inside = any(f"/{name}/" in path.removeprefix(root) for path in nearby)
        if not is_inside and any(path.startswith(posixpath.join(parent, name, "")) for path in contents):
            return parent or "."
    return root or "."


def used_by_scripts(inside: Mapping[str, str], script_text: str, contents: Mapping[str, bytes]) -> list[str]:
    """The files that the scripts may use: they name the file or its directory, or they have a wildcard."""
    called = [path for path in inside if suffix_of(path) in SCRIPT_SUFFIXES and posixpath.basename(path) in script_text]
    text = "\n".join([script_text, *(contents[path].decode(errors="replace") for path in called)])
    has_wildcard = WHOLE_DIRECTORY.search(text) is not None
    return [
        path
        for path, name in inside.items()
        if name.partition("/")[0] in text or (has_wildcard and suffix_of(path) in MANIFEST_SUFFIXES)
    ]


def why_unused(
    path: str, content: bytes, scripts: Sequence[str], rivals: Sequence[str], read: Mapping[str, str], root: str
) -> str:
    """Why a file was not used, for the teacher's report. `read` has the path of each file that a goal reads."""
    for name, chosen in read.items():
        if find_file(name, [path]):
            return f"{posixpath.basename(chosen)} was read instead"
    if scripts[0] and not is_below(path, root):
        return f"outside of the directory in which {posixpath.basename(scripts[0])} runs"
    if scripts[0]:
        return f"not used by {posixpath.basename(scripts[0])}"
    if path in rivals:
        return f"one of several scripts, and none is named {SCRIPT}"
    if is_manifest(path, content):
        return "hidden, or nested more deeply than the manifests that were applied"
    return "not a script, a manifest, a browser download or a file that the exercise asks for"
