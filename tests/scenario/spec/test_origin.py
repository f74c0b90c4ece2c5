"""The field `origin` selects a stored scenario's defaults, and explains a result that differs."""

from contextlib import nullcontext, suppress

import pytest

from kubesim import __version__
from kubesim.api import yaml_writer
from kubesim.origin import KUBERNETES_RELEASE, Origin, current_origin
from kubesim.scenario import ScenarioError, load_scenario, run_scenario
from kubesim.scenario.spec.defaults import settings_of
from kubesim.sim import run

EARLIER = {"command": "record", "kubesim": "0.6.9", "kubernetes": "v1.20"}
NOTE = "The file is from kubesim 0.6.9, for Kubernetes v1.20."
FINDING = "Found by `kubesim test app`. The sequence is: drain."


def loaded(tmp_path, **spec):
    spec = {"title": "a", "until": 1, "steps": [{"say": "a"}], **spec}
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "a"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(yaml_writer.dump(document))
    return load_scenario(tmp_path / "scenario.yaml")


def test_an_import_has_no_default_storage_whatever_its_description_says(tmp_path):
    spec = loaded(tmp_path, about="Our cluster.", origin=current_origin("import").as_object()).scenario.spec
    assert not settings_of(spec).default_storage


@pytest.mark.parametrize(
    "spec",
    [
        {"about": "Imported by `kubesim import`", "origin": current_origin("new").as_object()},
        {"about": FINDING, "origin": current_origin("test app").as_object()},
        {"about": "Found by `kubesim test app`. We wrote this lesson about it."},
    ],
)
def test_a_description_does_not_change_the_defaults_of_a_file_that_states_its_origin_or_that_a_person_wrote(
    tmp_path, spec
):
    assert all(settings_of(loaded(tmp_path, **spec).scenario.spec))


@pytest.mark.parametrize(
    ("spec", "command"),
    [
        ({"about": "Imported by `kubesim import`; Secrets are empty."}, "import"),
        ({"about": FINDING}, "test app"),
        ({"title": "Saved actions on the cluster kubesim"}, "scenarios save"),
        ({"counterexample": {"property": "a", "state": {"Nodes": {}}}}, "pytest"),
        ({}, ""),
    ],
)
def test_a_file_without_the_field_is_identified_by_what_kubesim_wrote(tmp_path, spec, command):
    assert loaded(tmp_path, **spec).scenario.spec.command == command


@pytest.mark.parametrize(
    ("spec", "differs"),
    [
        ({"expect": [{"always": {"get": "nodes", "count": 3}}]}, False),
        ({"expect": [{"always": {"get": "nodes", "count": 4}}]}, True),
        ({"steps": [{"kubectl": "delete pod missing"}]}, True),
        ({"counterexample": {"property": "a", "state": {"Deployment/web": {"ready": 1}}}}, True),
    ],
)
@pytest.mark.parametrize("origin", [EARLIER, current_origin("record").as_object()])
def test_a_run_names_another_release_if_its_result_differs(tmp_path, spec, differs, origin):
    lines = []
    scenario = loaded(tmp_path, origin=origin, **spec)
    with suppress(ScenarioError):
        run(lambda: run_scenario(scenario, lines.append))
    notes = [line.text for line in lines if line.text.startswith("The file is from")]
    assert [NOTE in note for note in notes] == ([True] if differs and origin is EARLIER else [])


@pytest.mark.parametrize(
    ("kubernetes", "change"),
    [("v1.20", f"follows Kubernetes {KUBERNETES_RELEASE}"), (KUBERNETES_RELEASE, f"uses kubesim {__version__}")],
)
def test_the_explanation_names_the_release_that_has_changed(kubernetes, change):
    assert Origin("record", "0.6.9", kubernetes).explain_difference().endswith(f"This run {change}, so it may differ.")


@pytest.mark.parametrize("origin", [EARLIER, current_origin("pytest").as_object()])
def test_a_step_of_another_release_finds_its_pod_under_another_template_hash(tmp_path, origin):
    """0.7.0 gave this name to the Pod. Its `rollout restart` wrote a revision into the template."""
    steps = [
        {"at": 0, "kubectl": "create deployment web --image=nginx:1.27 --replicas=2"},
        {"at": 10, "kubectl": "rollout restart deployment/web"},
        {"at": 30, "kubectl": "delete pod web-56d75f84f-28ngx"},
    ]
    scenario = loaded(tmp_path, origin=origin, seed=7, until=31, steps=steps)
    with nullcontext() if origin is EARLIER else pytest.raises(ScenarioError, match="not found"):
        assert run(lambda: run_scenario(scenario, lambda _: None)).ok
