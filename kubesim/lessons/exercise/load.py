"""Loads and validates an exercise file. As for scenarios, errors give the file and the line."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.files import encoding_of
from kubesim.api.resources import NODES, RESOURCES
from kubesim.api.schema import Schema
from kubesim.api.schema.allowed_values import impossible_value
from kubesim.history.where import CheckError, Where
from kubesim.kubectl import KubectlError
from kubesim.kubectl.auth import VERBS
from kubesim.kubectl.command import resource_named, unknown
from kubesim.lessons.exercise.files import check_of
from kubesim.lessons.exercise.parts import Part, parse_parts, printed_text
from kubesim.lessons.exercise.schema import Access, ExerciseFile, ExerciseSpec, Unchanged, Value
from kubesim.scenario import Loaded, Scenario, ScenarioError
from kubesim.scenario.judging.check import parse_check
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.loading.doubts import doubts_in_command, warn_about
from kubesim.scenario.loading.load import check_check, check_command, check_contents, check_paths, written_out
from kubesim.scenario.loading.paths import problem_with
from kubesim.scenario.setup.boot_addons import ADDONS_SECONDS
from kubesim.scenario.spec.model import validated
from kubesim.scenario.spec.schema import Check, Spec, Step

PREPARE_SECONDS = 20  # For each command that prepares the cluster.
KUBELET_SUBRESOURCES = ("checkpoint", "configz", "healthz", "log", "metrics", "pods", "stats")  # Only in RBAC.


class Exercise(NamedTuple):
    """A valid exercise. `start` is the scenario that breaks the cluster.

    If it has `parts`, `spec.question` is their printed form, which does not reveal the results of predictions early.
    """

    name: str
    spec: ExerciseSpec
    start: Loaded
    parts: Sequence[Part] = ()

    @property
    def seconds(self) -> float:
        """The virtual time that it takes to set up the exercise."""
        prepared = self.spec.until + PREPARE_SECONDS * len(self.spec.prepare)
        return prepared + (ADDONS_SECONDS if self.spec.cluster.addons else 0)

    def manifests(self) -> dict[str, str]:
        """Name → text of the YAML and JSON files in its directory and in `manifests/`. Links are not followed."""
        folder = self.start.folder.resolve()
        return {
            path.relative_to(folder).as_posix(): path.read_text(encoding_of(path.read_bytes()), "replace")
            for path in sorted((*folder.glob("*"), *folder.glob("manifests/*")))
            if path.suffix in (".yaml", ".yml", ".json") and path.is_file() and path.resolve() == path
        }


def load_exercise(path: Path, consent: Consent = TRUSTED) -> Exercise:
    """Loads and validates an exercise. Raises ScenarioError if it is invalid."""
    document = written_out(read_document(path, "exercise", warn=consent.warn))
    file = validated(ExerciseFile, document.object, document)
    spec = file.spec
    played = Spec(
        title=spec.title,
        about=spec.question,
        seed=spec.seed,
        cluster=spec.cluster,
        replayable=False,
        until=spec.until,
        steps=spec.steps or [Step.model_validate({"say": "An empty cluster."})],
    )
    scenario = Scenario(api_version=file.api_version, kind="Scenario", metadata=file.metadata, spec=played)
    start = Loaded(scenario, path, document, consent)
    check_contents(start)
    schema = Schema.load()
    for index, goal in enumerate(spec.expect):
        if goal.check is not None:
            check_check(start, schema, goal.check, "spec", "expect", index, goal.kind)
        if goal.file is not None:
            check_where(start, goal.file.where, "spec", "expect", index, "file")
            for value in goal.file.values:
                check_check(start, schema, check_of(value), "spec", "expect", index, "file", "contains")
        if goal.command is not None:
            check_where(start, goal.command.where, "spec", "expect", index, "command")
            check_prints(start, goal.command.prints, "spec", "expect", index, "command")
        for number, entry in enumerate(goal.unchanged or ()):
            check_unchanged(start, schema, entry, "spec", "expect", index, "unchanged", number)
        for pods in () if goal.isolated is None else (goal.isolated, *goal.isolated.except_):
            selection = Check.model_validate({"get": "pods", "selector": pods.selector})
            check_check(start, schema, selection, "spec", "expect", index, "isolated")
        if goal.access is not None:
            check_access(start, goal.access, "spec", "expect", index, "access")
    for index, line in enumerate(spec.solution):
        check_command(start, line, "solution", index)
        warn_about(start, doubts_in_command(start, line, "solution", index))
    if not spec.in_parts:
        return Exercise(file.metadata.name, spec, start)
    parts = read_parts(start, spec.question)
    return Exercise(file.metadata.name, spec.model_copy(update={"question": printed_text(parts)}), start, parts)


def check_solution_files(exercise: Exercise) -> None:
    """Raises ScenarioError for an unknown kind or field in `files`. Students can solve such an exercise."""
    for name, content in exercise.spec.files.items():
        for value in (each for each in content if isinstance(each, Value)):
            check_check(exercise.start, Schema.load(), check_of(value), "spec", "files", name)


def read_parts(loaded: Loaded, question: str) -> list[Part]:
    """Raises ScenarioError if the question is not divided into valid parts."""
    try:
        return parse_parts(question)
    except ValueError as error:
        raise ScenarioError(f"{loaded.locate('spec', 'question')}: question: {error}") from None


def check_unchanged(loaded: Loaded, schema: Schema, entry: Unchanged, *path: str | int) -> None:
    """Raises ScenarioError for an unknown kind or field."""
    if any("*" in field for field in entry.only):
        raise ScenarioError(f"{loaded.locate(*path)}: {'.'.join(map(str, path[1:]))}: `only` does not accept *")
    check_check(loaded, schema, entry.check, *path)
    resource = parse_check(entry.check).resource
    for key, fields in (("only", entry.only), ("except", entry.except_)):
        for field in fields:
            if problem := problem_with(field.replace("[*]", "[0]"), {"exists": True}, resource, schema):
                name = ".".join(map(str, (*path[1:], key)))
                raise ScenarioError(f"{loaded.locate(*path, key)}: {name}: {field}: {problem}")


def check_where(loaded: Loaded, where: Mapping[str, Any], *path: str | int) -> None:
    """Raises ScenarioError if the tests in `where` are invalid, or impossible for the `kind` that it requires."""
    try:
        Where(where)
    except CheckError as error:
        raise ScenarioError(f"{loaded.locate(*path)}: {'.'.join(map(str, path[1:]))}: {error}") from None
    kinds = [row for row in RESOURCES if row.kind == where.get("kind")]
    kinds = [row for row in kinds if where.get("apiVersion", row.api_version) == row.api_version]
    if len(kinds) == 1:  # A student's manifest may have a wrong field, whose absence a goal can require.
        present = {text: wanted for text, wanted in where.items() if wanted not in (None, {"exists": False})}
        check_paths(loaded, Schema.load(), present, kinds[0], *path)


def check_prints(loaded: Loaded, prints: Any, *path: str | int) -> None:
    """Raises ScenarioError for invalid tests. The output is text, so a mapping below `not` must have tests, too."""
    check_where(loaded, {"prints": prints}, *path)
    if isinstance(prints, dict) and "not" in prints:
        check_prints(loaded, prints["not"], *path)


def check_access(loaded: Loaded, access: Access, *path: str | int) -> None:
    """Raises ScenarioError for an unknown verb, kind or subresource, which no role would allow."""

    def error(key: str, problem: object) -> ScenarioError:
        return ScenarioError(f"{loaded.locate(*path, key)}: {'.'.join(map(str, (*path[1:], key)))}: {problem}")

    if access.verb not in VERBS:
        raise error("verb", impossible_value("the verb of a request", access.verb, VERBS))
    name, _, subresource = access.resource.partition("/")
    try:
        resource = resource_named(name)
    except KubectlError as problem:
        raise error("resource", problem) from None
    known = (*resource.subresources, "finalizers", "*", *(KUBELET_SUBRESOURCES if resource == NODES else ()))
    if subresource and subresource not in known:
        raise error("resource", unknown(f'subresource "{subresource}" of {resource.plural}', subresource, known))
