"""Declared parameters, `--set`, and the texts that a change keeps."""

import re

import pytest

from kubesim.api.consent import TRUSTED
from kubesim.kubectl.manifests import parse_manifests
from kubesim.lessons.exercise.load import load_exercise
from kubesim.scenario import ScenarioError, library, load_scenario
from kubesim.scenario.spec.parameters import expand_manifest

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  about: "It is ${size}."
  until: 10s
  parameters:
    size: %s
  steps:
    - stops: [{title: A stop, say: Its text.}]
"""
NUMBER = "{title: The size, default: 3, min: 1, max: 5}"
DURATION = "{title: The size, default: 1m, min: 10s, max: 2m}"


@pytest.fixture
def load(tmp_path):
    def loaded(parameter, *overrides):
        (tmp_path / "scenario.yaml").write_text(SCENARIO % parameter)
        return load_scenario(tmp_path / "scenario.yaml", overrides)

    return loaded


@pytest.mark.parametrize(
    ("parameter", "override", "text"),
    [
        (NUMBER, "size=5", "5"),
        (NUMBER, "parameters.size=1", "1"),
        (DURATION, "size=20", "20s"),
        ("{title: T, default: 1m, values: [1m, 2m]}", "size=120s", "2m"),
        ("{title: T, default: false, values: [false, true]}", "size=yes", "true"),
        ("{title: T, default: '1.9', values: ['1.9', '1.10']}", "size=1.10", "1.10"),
        ("{title: T, default: small, values: {small: null, large: {cpu: 2}}}", "size=large", '{"cpu":2}'),
    ],
)
def test_a_value_reaches_the_scenario_and_its_manifests(load, parameter, override, text):
    loaded = load(parameter, override)
    assert loaded.scenario.spec.about == f"It is {text}."
    assert loaded.expand("a: ${size}\nb: ${HOME}") == f"a: {text}\nb: ${{HOME}}"


@pytest.mark.parametrize("value", ["3", "{min: 1, max: 2}", "{title: A stop, say: Its text.}"])
def test_the_short_form_allows_any_value_and_does_not_reach_manifests(load, value):
    loaded = load(value, "size=99")
    assert (loaded.scenario.spec.about, loaded.expand("${size}")) == ("It is 99.", "${size}")


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_a_comment_replaces_a_value_or_adds_a_field(load, end):
    text = f"  - a: 3  # kubesim: ${{size}}{end}    # kubesim: b: ${{size}}{end}"
    assert load(NUMBER, "size=4").expand(text) == f"  - a: 4{end}    b: 4{end}"
    assert load(NUMBER).expand(text) == text.replace("${size}", "3")


@pytest.mark.parametrize(
    ("parameter", "override", "message"),
    [
        (NUMBER, "size=6", "--set size=6: expected a whole number from 1 to 5 (The size)"),
        (NUMBER, "size=true", "expected a whole number"),
        (DURATION, "size=", "expected a duration from 10s to 2m"),
        (NUMBER, "sizes=2", 'did you mean "size"?'),
        (NUMBER, "replicas=2", "the parameters are size"),
        (NUMBER, "size.default=2", "is set as a whole"),
        (NUMBER, "steps.1.at=2", "there is no item 1"),
        ("{title: T, default: 3}", "size=3", "line 9: spec.parameters.size: a parameter needs either values"),
        ("{title: T, default: 3, values: [1, 2]}", "size=1", "3 is not one of 1, 2"),
        ("{default: 1, values: [1]}", "size=1", "size.title: this field is required"),
        ("{title: T, default: 1Gi, min: 1Gi, max: 2Gi}", "size=1Gi", "whole numbers or durations"),
        ("{title: T, default: 500m, min: 100m, max: 2}", "size=1", "not a duration from 100m to 2; with min and max"),
        ("{title: T, default: 500m, min: 100m, max: 2000m}", "size=1", "CPU amounts must be listed in values"),
    ],
)
def test_a_mistake_is_explained(load, parameter, override, message):
    with pytest.raises(ScenarioError, match=re.escape(message)):
        load(parameter, override)


@pytest.mark.parametrize(
    ("fields", "warning"),
    [
        ("default: off, values: {on: 1, off: 0}", "YAML reads on as true; put such values in quotes, or write true"),
        ("default: 1.30, values: [1.29, 1.30]", "YAML reads 1.30 as 1.3; put such values in quotes, or write 1.3"),
        ("default: '2', min: '1', max: '9'",
         '"9" in quotes is a duration; write 9 for a whole number, or 9s for seconds'),
        ("default: 'off', values: {'on': True, 'off': 0.5, tag: '1.30', none: null}", ""),
    ],
)  # fmt: skip
def test_a_value_that_is_not_read_as_it_is_written_gets_a_warning(tmp_path, fields, warning):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO % f"{{title: T, {fields}}}")
    warnings = []
    load_scenario(path, consent=TRUSTED._replace(warn=warnings.append))
    assert warnings == ([f"{path}, line 9: spec.parameters.size: {warning}"] if warning else [])


def test_an_author_keeps_the_stops_unless_they_are_limited_to_other_values(load):
    limited = NUMBER.replace("}", ", stopsFor: [4]}")
    runs = [load(NUMBER, "size=5", "until=20s"), load(limited, "size=4"), load(limited, "size=5")]
    assert [bool(each.scenario.spec.steps[0].stops) for each in runs] == [True, True, False]
    assert not any(each.variation.may_differ for each in runs)


@pytest.mark.parametrize("override", ["seed=2", "cluster.nodes=3", "grace=50", "until=480s", "steps.1.stops=null"])
def test_a_lesson_is_unchanged_by_its_own_values_a_seed_or_a_text(override):
    assert not load_scenario(library()["node-failure"], [override]).variation.is_changed_lesson


def test_steps_and_expectations_that_replace_those_of_a_lesson_are_the_users():
    loaded = load_scenario(library()["drain"], ["nodes=2", "steps=[{say: Mine.}]", "expect=[{never: {get: pods}}]"])
    assert (loaded.scenario.spec.steps[0].say, loaded.variation.may_differ) == ("Mine.", False)


@pytest.mark.parametrize(("start", "value"), [("  - ", "--size=3"), ("- ", '"a: 3"'), ('"a": ', "3"), ("a: ", '"#3"')])
def test_a_comment_replaces_list_items_and_quoted_values(start, value):
    assert expand_manifest(f"{start}{value}  # kubesim: ${{size}}", {"size": 4}, {"size"}) == f"{start}4"


def test_an_exercise_cannot_declare_a_parameter(tmp_path):
    (tmp_path / "exercise.yaml").write_text(f"spec: {{parameters: {{size: {NUMBER}}}}}")
    with pytest.raises(ScenarioError, match="write only its value"):
        load_exercise(tmp_path / "exercise.yaml")


def test_a_lesson_is_extended_for_a_step_that_a_parameter_delays():
    assert load_scenario(library()["quota"], ["annotateAt=10m"]).scenario.spec.until == 660
    with pytest.raises(ScenarioError, match="after the end of the run"):
        load_scenario(library()["quota"], ["annotateAt=10m", "until=5m"])


def test_the_name_of_a_flag_keeps_its_dot():
    flag = "controller-manager.node-monitor-period"
    loaded = load_scenario(library()["drain"], [f"cluster.extraConfig.{flag}=2s"])
    assert loaded.scenario.spec.cluster.extra_config == {flag: "2s"}


def test_the_manifests_of_the_library_are_written_with_the_defaults():
    for path in library().values():
        loaded = load_scenario(path)
        for file in path.parent.glob("manifests/*.yaml") if loaded.parameters else ():
            text = file.read_text(encoding="utf-8")
            replaced = set(re.findall(r"\S  # kubesim: .*?\$\{(\w+)", text))
            texts = (text, expand_manifest(text, loaded.values, replaced))
            written, expanded = ([each.object for each in parse_manifests(one)] for one in texts)
            assert written == expanded, file
