"""An expectation is not met by a slip in what it selects or tests."""

import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.running.runner import ScenarioRun

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: slips}
spec:
  title: Slips
  until: 5s
  steps:
    - kubectl: [create deployment my-web --image=nginx, create namespace shop, create configmap db -n shop]
  expect: [%s]
"""


def load(expectation, directory):
    (directory / "scenario.yaml").write_text(SCENARIO % expectation)
    return load_scenario(directory / "scenario.yaml")


@pytest.mark.parametrize(
    ("expectation", "advice"),
    [
        ("never: {get: node/node2, where: {spec.unschedulable: true}}", "did you mean Node node-2?"),
        ("never: {get: pods, selector: app=MyWeb}", "with the labels app=my-web"),
        ("inTheEnd: {get: configmap/db, count: 0}", "ConfigMap db is in the namespace shop"),
        ("inTheEnd: {get: configmap/db, namespace: default, count: 0}", None),
        ("never: {get: configmap/db, namespace: sh-op}", "did you mean the namespace shop?"),
        ("never: {get: configmap/db, namespace: other}", None),
        ("never: {get: node/node-4}", None),
        ("never: {get: pods, selector: app=other, where: {status.phase: Running}}", None),
    ],
)
async def test_an_expectation_that_nearly_selects_an_object_fails(expectation, advice, tmp_path):
    run = ScenarioRun(load(expectation, tmp_path), lambda _: None)
    async with run.cluster:
        result = await run.play()
    assert result.has_failed == (advice is not None)
    assert (advice or "") in run.judged[0].seen


@pytest.mark.parametrize(
    ("check", "problem"),
    [
        ('deployments, where: {"status.conditions[Ready].status": "True"}', "there are Available, Progressing and"),
        ('pods, where: {"status.containerStatuses[0].state.waiting.reason": ImagePullBackoff}', '"ImagePullBackOff"'),
    ],
)
def test_a_condition_or_a_reason_that_cannot_match_is_refused(check, problem, tmp_path):
    with pytest.raises(ScenarioError, match=problem):
        load(f"never: {{get: {check}}}", tmp_path)


@pytest.mark.parametrize("path", ["data.reason", "metadata.labels.reason"])
def test_a_key_named_reason_can_have_any_value(path, tmp_path):
    loaded = load(f"never: {{get: configmaps, where: {{{path}: error}}}}", tmp_path)
    assert loaded.scenario.spec.expect[0].check.where == {path: "error"}
