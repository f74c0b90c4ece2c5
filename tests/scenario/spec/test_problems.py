"""The error messages for invalid values in a scenario."""

from pathlib import Path

import pytest

from kubesim.scenario import ScenarioError, load_scenario

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {{name: wrong}}
spec:
  title: A value that makes no sense
  until: 30s
  cluster: {cluster}
  steps: [{step}]
"""


@pytest.mark.parametrize(
    ("cluster", "step", "told"),
    [
        ("{nodes: x}", "{at: 1s, say: a}", "line 7: spec.cluster.nodes: expected a whole number, found 'x'"),
        ("{nodes: 1.5}", "{at: 1s, say: a}", "line 7: spec.cluster.nodes: expected a whole number, found 1.5"),
        ("{addons: 3}", "{at: 1s, say: a}", "line 7: spec.cluster.addons: expected a list, found 3"),
        (
            "{behavior: odd}",
            "{at: 1s, say: a}",
            "spec.cluster.behavior: expected 'plausible', 'healthy' or 'hollow', found 'odd'",
        ),
        ("3", "{at: 1s, say: a}", "line 7: spec.cluster: expected a mapping, found 3"),
        (
            "{}",
            "{at: 1s, say: [a]}",
            "line 8: spec.steps.0.say: expected text, found a list; put a text in quotes if it begins with [",
        ),
        (
            "{}",
            "{at: 1s, say: Yes}",
            "line 8: spec.steps.0.say: expected text, but YAML reads yes, no, on, off, true and false as booleans; "
            "put the word in quotes",
        ),
        ("{}", "{at: 1s, fault: {crash: 3}}", "line 8: spec.steps.0.fault.crash: expected text, found 3"),
        ("{}", "7", "line 8: spec.steps.0: expected a mapping, found 7"),
        ("{}", "{at: 1s, sya: a}", 'line 8: spec.steps.0.sya: there is no such field; did you mean "say"?'),
    ],
)
def test_an_invalid_value_is_reported_with_line_field_expected_and_actual_value(
    tmp_path: Path, cluster: str, step: str, told: str
) -> None:
    file = tmp_path / "scenario.yaml"
    file.write_text(SCENARIO.format(cluster=cluster, step=step))
    with pytest.raises(ScenarioError) as refused:
        load_scenario(file)
    assert str(refused.value).endswith(told)


def test_all_mistakes_are_reported_at_once(tmp_path: Path) -> None:
    file = tmp_path / "scenario.yaml"
    file.write_text(SCENARIO.format(cluster="{nodes: x, colour: red}", step="{at: 1s, sya: a}, 7"))
    with pytest.raises(ScenarioError) as refused:
        load_scenario(file)
    assert [
        line.partition(": spec.")[2].partition("; valid fields")[0] for line in str(refused.value).splitlines()
    ] == [
        "cluster.nodes: expected a whole number, found 'x'",
        "cluster.colour: there is no such field",
        'steps.0.sya: there is no such field; did you mean "say"?',
        "steps.1: expected a mapping, found 7",
    ]


def test_mistakes_in_commands_and_checks_are_reported_at_once(tmp_path: Path) -> None:
    """A condition's status is a string, but YAML parses an unquoted False as a boolean."""
    file = tmp_path / "scenario.yaml"
    step = """{at: 40s, kubectl: delte pod a, fault: {crash: node-7}}]
  expect:
    - eventually:
        get: node/node-1
        where:
          status.conditions[Ready].status: False
          spec.unschedulable: "true"
          status.allocatable[cpu]: 2
          metadata.generation: {not: "1"}
      by: 50s
  x-: ["""
    file.write_text(SCENARIO.format(cluster="{}", step=step).replace("\n  x-: []", ""))
    with pytest.raises(ScenarioError) as refused:
        load_scenario(file)
    told = [line.partition("scenario.yaml, line ")[2] for line in str(refused.value).splitlines()]
    assert told[0] == "8: steps.0.at: this is after the end of the run (until)"
    assert told[1].startswith('8: steps.0.kubectl: "delte pod a": unknown kubectl verb "delte"; did you mean "delete"?')
    where = "expect.0.eventually.where"
    assert told[2].startswith('8: steps.0.fault.crash: unknown fault target "node-7"; valid targets: apiserver, ')
    assert told[2].endswith('Did you mean "node-3"?')
    assert told[3:] == [
        f"13: {where}: status.conditions[Ready].status: this field is a string, but False without quotes is not; "
        'write "False"',
        f'14: {where}: spec.unschedulable: this field is a boolean, but "true" in quotes is a string; '
        "remove the quotes",
        f'16: {where}: metadata.generation: this field is a number, but "1" in quotes is a string',
        "17: expect.0.by: this is after the end of the run (until)",
    ]
