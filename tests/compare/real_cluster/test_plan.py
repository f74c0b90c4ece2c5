"""The plan of what a scenario would do to a real cluster."""

from pathlib import Path

import pytest

from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.drivers import choose
from kubesim.compare.real_cluster.plan import Plan, PlannedStep, check_command, make_plan, why_not_replayable
from kubesim.kubectl import parse_command
from kubesim.scenario import library, load_scenario
from kubesim.scenario.setup.nodes import node_names

REPLAYABLE = [name for name, path in library().items() if load_scenario(path).scenario.spec.replayable]


def plan(name: str, context: str = "minikube", present: int = 3) -> Plan:
    loaded = load_scenario(library()[name])
    driver = choose("auto", Access(context, "c", "u", "https://127.0.0.1:1"))
    names = node_names(loaded.scenario)
    return make_plan(loaded, driver, {node: f"m-{node}" for node in (*names[:present], "control-plane")}, present)


@pytest.mark.parametrize("name", REPLAYABLE)
def test_every_replayable_scenario_can_be_replayed_on_minikube_and_kind(name: str) -> None:
    count = len(node_names(load_scenario(library()[name]).scenario))
    for context in ("minikube", "kind-a"):
        assert plan(name, context, count).impossible == []


def test_a_fault_is_shown_as_the_commands_that_inject_it() -> None:
    (step,) = [step for step in plan("node-failure").steps if step.acts]
    assert (step.number, step.when) == (1, "at 60s")
    assert step.acts[0].commands == [["minikube", "node", "stop", "m-node-2", "-p", "minikube"]]
    assert step.disrupts == ["crash node-2 (minikube node stop m-node-2 -p minikube)"]


def test_too_few_nodes_cause_a_warning_or_an_impossible_step() -> None:
    found = plan("node-failure", present=1)
    assert found.impossible == ["step 1 (at 60s): crash node-2: the cluster has no node to map to node-2"]
    assert found.warnings == ["the scenario is for 3 nodes, the cluster has 1: placements may differ"]
    assert plan("scale-up-and-down", present=2).impossible == []


def test_the_limits_of_the_minikube_none_driver_are_reported_before_the_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With that driver, the node is the user's own machine."""
    (folder := tmp_path / ".minikube" / "profiles" / "minikube").mkdir(parents=True)
    (folder / "config.json").write_text('{"Driver": "none"}')
    monkeypatch.setenv("MINIKUBE_HOME", str(tmp_path))
    (told,) = plan("node-failure", present=1).impossible
    assert "crash node-2: minikube cannot do that, since with --driver=none its only node is this machine" in told
    assert plan("crash-loop", present=1).impossible == []


def test_a_lesson_reports_why_it_cannot_be_replayed_on_a_real_cluster() -> None:
    why = [why_not_replayable(load_scenario(library()[name])) for name in ("crash-loop", "etcd-full", "zone-outage")]
    assert why == ["", "it needs a highly available control plane", "it needs specially configured nodes"]


@pytest.mark.parametrize(
    ("line", "disrupts", "is_impossible"),
    [
        ("wait node/a --for=condition=Ready", False, False),
        ("set image deployment/web nginx=example.com/nginx", False, False),
        ("label namespace default pod-security.kubernetes.io/enforce-", False, False),
        ("annotate pod/a example.com/note-", False, False),
        ("create pc urgent", True, False),
        ("delete pod/a node/b", True, False),
        ("set subject clusterrolebinding a --user=b", True, False),
        ("delete widgets --all", True, False),
        ("apply -k overlay", False, True),
        ("delete --raw /api/v1/nodes/a", False, True),
    ],
)
def test_every_verb_is_classified_by_what_it_writes(line: str, disrupts: bool, is_impossible: bool) -> None:
    """A command whose effect is not known before the run is never sent to a real cluster."""
    planned = PlannedStep(0, "", [], [], [], [])
    check_command(load_scenario(library()["node-failure"]), parse_command(line), line, planned)
    assert (bool(planned.disrupts), bool(planned.impossible)) == (disrupts, is_impossible)


def test_a_custom_kind_is_not_said_to_be_cluster_scoped() -> None:
    assert any(why.endswith("website may be cluster-scoped") for why in plan("custom-resource").disrupts)
