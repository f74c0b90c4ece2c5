"""Loads and validates a scenario file. Every error names its line and field.

Everything that can be checked before the run is checked here: fields, manifests, kubectl commands and fault targets. A
typo therefore does not abort a run halfway.
"""

import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from pydantic import ValidationError
from pydantic.alias_generators import to_camel

from kubesim.api.consent import TRUSTED, Consent, is_inside
from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.kubectl import Kubectl, KubectlError, Manifest, ManifestError, parse_command
from kubesim.kubectl.command import unknown
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.judging.check import CheckError, parse_check
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.loading.doubts import doubts_in_file, warn_about
from kubesim.scenario.loading.expansion import expand_scenario, substitute_parameters
from kubesim.scenario.loading.fault_checks import check_fault, control_plane_hosts
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.loading.overrides import FLAGS, SPEC_FIELDS, OverrideError, parse_override, with_fields_overridden
from kubesim.scenario.loading.parameter_spelling import misread_parameters
from kubesim.scenario.loading.paths import problem_with
from kubesim.scenario.loading.variation import variation_of, with_time_for_steps, with_true_texts
from kubesim.scenario.location import library_folder
from kubesim.scenario.setup.nodes import node_names, scheduler_of
from kubesim.scenario.setup.pod_nodes import PodNodeError
from kubesim.scenario.spec.kubelets import configuration
from kubesim.scenario.spec.levels import WITHOUT_STEPS, has_only_functions, problems_in_levels
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.origin import origin_in
from kubesim.scenario.spec.parameters import CASE, Parameter, as_text, is_declaration
from kubesim.scenario.spec.problems import problems_of, words_of
from kubesim.scenario.spec.schema import Check, ClusterSpec, Expectation, Fault, Metadata, Scenario, Spec, Step
from kubesim.scenario.spec.stops import Stop, problem_with_figure, problem_with_stop
from kubesim.scheduler import ConfigurationError
from kubesim.sim.fault_effects import NoEffectError
from kubesim.sim.fault_targets import UnknownTargetError

if TYPE_CHECKING:
    from kubesim.scenario.experiment.schema import Experiment

PROBLEM = re.compile(r", line (\d+): (?:(?:spec\.)?steps\.\d+)?(.*)", re.DOTALL)


class RejectedError(ScenarioError):
    """Kubernetes rejects a command or a flag of the scenario. `reason` is its own error."""

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason


def load_scenario(
    path: Path,
    overrides: Sequence[str] = (),
    *,
    runs_code: bool = True,
    consent: Consent = TRUSTED,
    needs_stops: bool = True,
) -> Loaded:
    """Loads and validates a scenario. `overrides` are `--set` values such as `replicas=3` or `cluster.nodes=5`.

    Without `runs_code`, the scenario's Python code is neither run nor checked. `consent` is asked before Python is
    imported or a file outside the scenario's directory is read. Without `needs_stops`, a stop's unknown moment, figure
    or mark is only a warning.
    """
    written = read_document(path, "scenario", warn=consent.warn)
    for warning in misread_parameters(written):
        consent.warn(warning)
    declared = _declared_parameters(written)
    try:
        changes = [parse_override(each, list(_parameters_in(written) | declared), declared) for each in overrides]
        data = with_fields_overridden(written.object, changes)
    except OverrideError as error:
        raise ScenarioError(str(error)) from None
    defaults = {name: each.value_of(each.default) for name, each in declared.items()}
    chosen = {each.parameter: each.value for each in changes if each.parameter}
    values = defaults | {name: declared[name].value_of(value) for name, value in chosen.items()}
    substituted = written._replace(object=substitute_parameters(data, values))
    document, problems = expand_scenario(substituted, _cases_in(written), values.get(CASE, ""))
    scenario, invalid_flags = _scenario_in(document, problems)
    if invalid_flags and chosen and _has_experiment(document) and len(problems) == 1:
        raise RejectedError(problems[0], invalid_flags)
    is_for_defaults = scenario.spec.written_for_defaults or is_inside(path, library_folder())
    if _has_experiment(document) or scenario.spec.levels:  # Its texts are written for all of its settings.
        is_for_defaults = False
    if scenario.spec.levels:
        values = _parameters_in(written._replace(object=data)) | values
    if is_for_defaults and values != defaults and all(each.path != ("until",) for each in changes):
        scenario = with_time_for_steps(scenario)
    choices = {name: as_text(chosen.get(name, each.initial)) for name, each in declared.items()}
    loaded = Loaded(scenario, path, document, consent, declared, values, overrides=tuple(overrides), choices=choices)
    if _has_experiment(document):
        loaded = loaded._replace(experiment=_experiment_in(loaded, data["spec"], problems))
    _refuse(
        [*problems, *_problems_in_drill(loaded), *_problems_in(loaded, runs_code=runs_code, needs_stops=needs_stops)]
    )
    warn_about(loaded, doubts_in_file(loaded))
    if not changes:
        return loaded
    unchanged = substitute_parameters(written.object.get("spec"), defaults)
    variation = variation_of(changes, declared, unchanged, is_for_defaults=is_for_defaults)
    return loaded._replace(scenario=with_true_texts(scenario, variation), variation=variation)


def _scenario_in(document: Manifest, problems: list[str]) -> tuple[Scenario, str]:
    """Returns the valid parts of a scenario, and the error about its flags. Appends all errors to `problems`."""
    for part in (Stop, Step):  # A run serializes these. Built first, their schemas are reused in that of the file.
        part.model_rebuild()
    data = document.object
    if _has_experiment(document):
        data = data | {"spec": {name: value for name, value in data["spec"].items() if name != "experiment"}}
    if has_only_functions(data.get("spec")):
        data = data | {"spec": WITHOUT_STEPS | data["spec"]}
    if isinstance(data.get("spec"), dict):
        data = data | {"spec": data["spec"] | {"origin": origin_in(data["spec"])}}
    try:
        return Scenario.model_validate(data), ""
    except ValidationError as error:
        problems += problems_of(error, document, Scenario)
        about_flags = (words_of(each) for each in error.errors() if each["loc"] == ("spec", *FLAGS))
        return _sound_parts(data), next(about_flags, "")


def _problems_in_drill(loaded: Loaded) -> Iterator[str]:
    spec = loaded.scenario.spec
    problems = list(problems_in_levels(spec.levels, loaded.values))
    if spec.levels and _has_experiment(loaded.document):
        problems.append((("levels",), "an experiment cannot have levels"))
    written = loaded.document.object.get("spec")
    if isinstance(written, dict) and written.get("levels") == []:
        problems.append((("levels",), "a drill needs at least one level"))
    for path, problem in problems:
        yield f"{loaded.locate('spec', *path)}: {'.'.join(map(str, path))}: {problem}"


def _has_experiment(document: Manifest) -> bool:
    spec = document.object.get("spec")
    return isinstance(spec, dict) and "experiment" in spec


def _cases_in(document: Manifest) -> list[str]:
    experiment = document.object["spec"]["experiment"] if _has_experiment(document) else None
    cases = experiment.get("cases") if isinstance(experiment, dict) else None
    return [str(name) for name in cases] if isinstance(cases, dict) else []


def _experiment_in(loaded: Loaded, written_spec: object, problems: list[str]) -> Experiment | None:
    """Validates `spec.experiment`, and appends its errors to `problems`."""
    from kubesim.scenario.experiment import charts, schema, validation  # Most scenarios have none.

    document = loaded.document
    spec = loaded.scenario.spec
    try:
        experiment = schema.Experiment.model_validate(document.object["spec"]["experiment"])
    except ValidationError as error:
        problems += problems_of(error, document, schema.Experiment, below="spec.experiment")
        return None
    misplaced = validation.misplaced_settings(written_spec, loaded.parameters)
    for path, problem in (*misplaced, *validation.problems_in(experiment, spec, loaded.parameters)):
        problems.append(f"{loaded.locate('spec', *path)}: {'.'.join(map(str, path))}: {problem}")
    for path, check in validation.checks_in(experiment):
        try:
            check_check(loaded, Schema.load(), check, "spec", *path)
        except ScenarioError as error:
            problems.append(str(error))
    shown = experiment.charts or charts.default_charts([each.name for each in spec.traffic], experiment.measurements)
    return experiment.model_copy(update={"charts": shown})


def _parameters_in(document: Manifest) -> dict[str, Any]:
    spec = document.object.get("spec")
    parameters = spec.get("parameters") if isinstance(spec, dict) else None
    return {str(name): each for name, each in parameters.items()} if isinstance(parameters, dict) else {}


def _declared_parameters(document: Manifest) -> dict[str, Parameter]:
    declared = {}
    problems = []
    model: type[Parameter] = Parameter
    if _has_experiment(document):
        from kubesim.scenario.experiment.settings import Setting

        model = Setting
    for name, entry in _parameters_in(document).items():
        if not is_declaration(entry):
            continue
        field = f"spec.parameters.{name}"
        if name in SPEC_FIELDS or not re.fullmatch(r"\w+", name):
            rule = "a parameter's name has only letters, digits and _, and differs from the fields of spec"
            problems.append(f"{document.locate(field)}: {field}: {rule}")
        try:
            declared[name] = model.model_validate(entry)
        except ValidationError as error:
            problems += problems_of(error, document, model, below=field)
    if _has_experiment(document) and CASE in _parameters_in(document):
        field = f"spec.parameters.{CASE}"
        problems.append(f"{document.locate(field)}: {field}: an experiment reserves this name for its cases")
    if cases := _cases_in(document):
        declared[CASE] = Parameter.model_validate({"title": "The case to show", "default": cases[0], "values": cases})
    _refuse(problems)
    return declared


def _sound_parts(data: dict[str, Any]) -> Scenario:
    """Extracts the valid parts of an invalid scenario, at their original indexes, so that they can be checked too."""
    spec = data["spec"] if isinstance(data.get("spec"), dict) else {}
    steps, expect = (found if isinstance(found := spec.get(name), list) else [] for name in ("steps", "expect"))
    cluster = spec.get("cluster") if isinstance(spec.get("cluster"), dict) else {}
    sound_cluster = _sound(ClusterSpec, cluster, {})
    sound_steps = [_sound(Step, step, {"say": "…"}) for step in steps]
    has_unknown_hosts = len(sound_cluster.model_fields_set) < len(cluster or {})
    if has_unknown_hosts:
        sound_steps = [step.model_copy(update={"fault": None, "etcd": None}) for step in sound_steps]
    parts = {
        "cluster": sound_cluster,
        "steps": sound_steps,
        "expect": [_sound(Expectation, each, {}, {"always": {"get": "pods"}}) for each in expect],
    }
    sound = _sound(Spec, spec | parts, {"title": "", "until": math.inf, "steps": [{"say": "…"}]})
    if has_unknown_hosts:
        traffic = [each.model_copy(update={"source": ""}) for each in sound.traffic]
        sound = sound.model_copy(update={"traffic": traffic})
    return Scenario.model_construct(
        api_version="kubesim.dev/v1alpha1", kind="Scenario", metadata=Metadata.model_construct(name=""), spec=sound
    )


def _sound[AnyModel: Model](
    model: type[AnyModel], data: Any, defaults: dict[str, Any], otherwise: Any = None
) -> AnyModel:
    """Validates the model without its invalid fields. If that fails too, uses `otherwise` or the defaults."""
    fields = data if isinstance(data, dict) else {}
    for _ in range(2):
        try:
            return model.model_validate(defaults | fields)
        except ValidationError as error:
            wrong = [problem["loc"][0] for problem in error.errors() if problem["loc"]]
            fields = {name: value for name, value in fields.items() if name not in wrong}
    return model.model_validate(otherwise or defaults)


def _refuse(problems: list[str]) -> None:
    """Raises ScenarioError if there are problems, sorted by line. An error in a loop is reported once."""
    told: dict[tuple[int, str], str] = {}
    for problem in problems:
        found = PROBLEM.search(problem)
        told.setdefault((int(found[1]), found[2]) if found else (0, problem), problem)
    if told:
        raise ScenarioError("\n".join(told[key] for key in sorted(told, key=lambda key: key[0])))


def written_out(document: Manifest) -> Manifest:
    """Expands an exercise's parameters, loops and lists of faults. Raises ScenarioError if one of them is invalid."""
    for name, entry in _parameters_in(document).items():
        if is_declaration(entry):
            field = f"spec.parameters.{name}"
            rule = f"an exercise cannot declare a parameter; write only its value, as in `{name}: 3`"
            raise ScenarioError(f"{document.locate(field)}: {field}: {rule}")
    document, problems = expand_scenario(document)
    _refuse(problems)
    return document


def check_contents(loaded: Loaded, *, runs_code: bool = True) -> None:
    """Validates referenced files, commands, names and paths. Raises ScenarioError with one line for each error.

    Without `runs_code`, the scheduler configuration is not read, because its plugins may be the scenario's Python code.
    """
    _refuse(list(_problems_in(loaded, runs_code=runs_code)))
    warn_about(loaded, doubts_in_file(loaded))


def _problems_in(loaded: Loaded, *, runs_code: bool, needs_stops: bool = True) -> Iterator[str]:
    for check in _checks(loaded, Schema.load(), runs_code=runs_code, needs_stops=needs_stops):
        try:
            check()
        except ScenarioError as error:
            yield str(error)


def _checks(loaded: Loaded, schema: Schema, *, runs_code: bool, needs_stops: bool) -> Iterator[Callable[[], None]]:
    """Yields all validations in file order."""
    yield partial(_check_name, loaded)
    if runs_code:
        yield partial(_check_scheduler, loaded)
    yield partial(_check_node_names, loaded)
    yield partial(_check_static_pods, loaded)
    figure = ""
    for index, step in enumerate(loaded.scenario.spec.steps):
        yield partial(_check_time, loaded, index, step)
        if step.figure:
            yield partial(_check_figure, loaded, index, step.figure)
        if step.stops is None:
            figure = ""
        for place, stop in enumerate(step.stops or ()):
            figure = stop.figure or figure
            yield partial(_check_stop, loaded, index, place, stop, figure, is_needed=needs_stops)
        for place, line in enumerate(step.kubectl):
            own = [place] if len(step.kubectl) > 1 else []
            yield partial(check_command, loaded, line, "steps", index, "kubectl", *own)
        if step.fault is not None:
            yield partial(_check_fault, loaded, index, step.fault)
        yield partial(_check_etcd, loaded, index, step)
        if step.when is not None:
            yield partial(check_check, loaded, schema, step.when, "spec", "steps", index, "when")
    yield partial(_check_same_output, loaded)
    yield partial(_check_traffic, loaded)
    for index, expectation in enumerate(loaded.scenario.spec.expect):
        yield partial(check_check, loaded, schema, expectation.check, "spec", "expect", index, expectation.kinds[0])
        yield partial(_check_deadline, loaded, index, expectation)
        if expectation.cause is not None:
            yield partial(check_check, loaded, schema, expectation.cause, "spec", "expect", index, "timing", "since")


def _check_same_output(loaded: Loaded) -> None:
    spec = loaded.scenario.spec
    with_commands = [index for index, step in enumerate(spec.steps) if step.kubectl]
    if wrong := [index for index in spec.replay.same_output if index not in with_commands]:
        where = loaded.locate("spec", "replay", "sameOutput")
        raise ScenarioError(f"{where}: replay.sameOutput: there is no step {wrong[0]} with a kubectl command")


def _check_traffic(loaded: Loaded) -> None:
    cases = _cases_in(loaded.document)
    senders = ["outside", *node_names(loaded.scenario)]
    adds_nodes = "cluster-autoscaler" in loaded.scenario.spec.cluster.addons
    for index, traffic in enumerate(loaded.scenario.spec.traffic):
        if traffic.case and traffic.case not in cases:
            problem = unknown(f"case {traffic.case!r}", traffic.case, cases)
            raise ScenarioError(f"{loaded.locate('spec', 'traffic', index, 'case')}: traffic.{index}.case: {problem}")
        if traffic.source not in ("", *senders) and not traffic.source.startswith("pod/") and not adds_nodes:
            problem = f"{unknown(f'node {traffic.source!r}', traffic.source, senders)} (write a Pod as pod/NAME)"
            raise ScenarioError(f"{loaded.locate('spec', 'traffic', index, 'from')}: traffic.{index}.from: {problem}")


def _check_figure(loaded: Loaded, index: int, name: str) -> None:
    if problem := problem_with_figure(name):
        raise ScenarioError(f"{loaded.locate('spec', 'steps', index, 'figure')}: steps.{index}.{problem}")


def _check_stop(loaded: Loaded, index: int, place: int, stop: Stop, figure: str, *, is_needed: bool) -> None:
    if problem := problem_with_stop(stop, figure):
        field = problem.partition(":")[0]
        where = loaded.locate("spec", "steps", index, "stops", place, *field.split("."))
        message = f"{where}: steps.{index}.stops.{place}.{problem}"
        if is_needed:
            raise ScenarioError(message)
        loaded.consent.warn(message)


def _check_node_names(loaded: Loaded) -> None:
    for host in control_plane_hosts(loaded.scenario.spec.cluster):
        if host in node_names(loaded.scenario):
            where = loaded.locate("spec", "cluster", "nodes")
            raise ScenarioError(f'{where}: "{host}" is reserved for the host of the control plane; rename this node')


def _check_static_pods(loaded: Loaded) -> None:
    """Checks that the static Pod manifests can be read."""
    cluster = loaded.scenario.spec.cluster
    own = [node.kubelet for node in cluster.nodes] if isinstance(cluster.nodes, list) else []
    try:
        for settings in (cluster.kubelet, *own):
            configuration(settings, loaded.folder, loaded.consent)
    except ValueError as error:
        raise ScenarioError(f"{loaded.path}: {error}") from None


def _check_name(loaded: Loaded) -> None:
    folder = loaded.path.resolve().parent.name
    name = loaded.scenario.metadata.name
    if re.fullmatch(r"\d+(-[a-z0-9]+)+", folder) and name not in ("", folder, folder.partition("-")[2]):
        where = loaded.locate("metadata", "name")
        raise ScenarioError(f'{where}: metadata.name: "{name}" does not match the directory name, {folder}')


def _check_scheduler(loaded: Loaded) -> None:
    try:
        scheduler_of(loaded.scenario, loaded.folder, loaded.consent)
    except ConfigurationError as error:
        where = loaded.locate("spec", "cluster", "schedulerConfig")
        raise ScenarioError(f"{where}: cluster.schedulerConfig: {error}") from None


def _check_time(loaded: Loaded, index: int, step: Step) -> None:
    if step.at is None:
        return
    before = [earlier.at for earlier in loaded.scenario.spec.steps[:index] if earlier.at is not None]
    where = f"{loaded.locate('spec', 'steps', index, 'at')}: steps.{index}.at"
    if before and step.at < before[-1]:
        raise ScenarioError(f"{where}: steps must be in time order, but an earlier step has a later time")
    if step.at > loaded.scenario.spec.until:
        raise ScenarioError(f"{where}: this is after the end of the run (until)")


def _check_etcd(loaded: Loaded, index: int, step: Step) -> None:
    if step.etcd is None:
        return
    where = f"{loaded.locate('spec', 'steps', index, 'etcd')}: steps.{index}.etcd"
    if loaded.scenario.spec.cluster.etcd_members == 1:
        raise ScenarioError(f"{where}: this requires several etcd members (cluster.etcdMembers: 3)")
    if step.etcd != "save" and not any(each.etcd == "save" for each in loaded.scenario.spec.steps[:index]):
        raise ScenarioError(f"{where}: there is no snapshot to restore; save one in an earlier step")


def check_command(loaded: Loaded, line: str, *path: str | int) -> None:
    """Validates the kubectl command at a path in the spec, and the manifests that it refers to."""
    where = loaded.locate("spec", *path)
    field = ".".join(map(str, path))
    try:
        command = parse_command(line)
        Kubectl.check(command)
        # With -R, the step itself reports invalid files, because it may expect that error.
        ignoring = suppress(KubectlError, ManifestError) if command.switch("recursive") else nullcontext()
        with ignoring, lenient_syntax(loaded.consent.warn):
            step_manifests(command, StepTerminal(loaded.folder, None, loaded.consent, loaded.expand))
    except KubectlError as error:
        raise ScenarioError(f'{where}: {field}: "{line}": {error}') from None
    except ManifestError as error:
        raise ScenarioError(f"{where}: {field}: {error}") from None


def _check_fault(loaded: Loaded, index: int, fault: Fault) -> None:
    key = to_camel(fault.verbs[0])
    try:
        check_fault(loaded.scenario, fault, loaded.applied_objects)
    except (UnknownTargetError, PodNodeError) as error:
        if fault.only or not isinstance(error, NoEffectError):  # Otherwise it is a doubt.
            where = loaded.locate("spec", "steps", index, "fault", key)
            raise ScenarioError(f"{where}: steps.{index}.fault.{key}: {error}") from None


def _check_deadline(loaded: Loaded, index: int, expectation: Expectation) -> None:
    if expectation.by is not None and expectation.by > loaded.scenario.spec.until:
        where = loaded.locate("spec", "expect", index, "by")
        raise ScenarioError(f"{where}: expect.{index}.by: this is after the end of the run (until)")


def check_check(loaded: Loaded, schema: Schema, check: Check, *path: str | int) -> None:
    """Validates the kind, selector and fields of the check at a path in the file."""
    where = loaded.locate(*path)
    field = ".".join(map(str, path[1:]))
    try:
        parsed = parse_check(check)
    except CheckError as error:
        raise ScenarioError(f"{where}: {field}: {error}") from None
    if parsed.most is not None and parsed.least > parsed.most:
        raise ScenarioError(f"{where}: {field}.count: min is more than max, so this check never holds")
    check_paths(loaded, schema, check.where, parsed.resource, *path)


def check_paths(loaded: Loaded, schema: Schema, where: Mapping[str, Any], kind: Resource, *path: str | int) -> None:
    """Raises ScenarioError for the entries of a parsed `where` that no object of a kind can match."""
    field = ".".join(map(str, path[1:]))
    found = ((text, problem_with(text, wanted, kind, schema)) for text, wanted in where.items())
    _refuse([f"{loaded.locate(*path, 'where', text)}: {field}.where: {text}: {why}" for text, why in found if why])
