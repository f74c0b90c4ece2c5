"""`kubesim scheduler compare`."""

import json

import pytest

from tests.cli.conftest import Call

LESSON = ("scheduler", "compare", "bin-packing-or-spreading")


def test_packing_leaves_a_node_for_the_big_pod_and_spreading_does_not(call: Call) -> None:
    spread, packed = json.loads(call(*LESSON, "default", "most-allocated.yaml", "-o", "json").out)
    assert (spread["pending"], spread["skew"]) == (["default/big"], 0)
    assert [node["cpu"] for node in spread["nodes"]] == [40, 40, 40]
    assert packed["pending"] == []
    assert sorted(node["cpu"] for node in packed["nodes"]) == [20, 90, 100]
    told = call(*LESSON, "default", "most-allocated.yaml")
    assert told.out.splitlines()[-2] == (
        "default: pending Pods: default/big; the Pod counts of the nodes differ by up to 0"
    )


def test_a_missing_configuration_file_is_refused(call: Call) -> None:
    outcome = call(*LESSON, "default", "nowhere.yaml")
    assert outcome.code == 2
    assert outcome.err.startswith('Error: there is no file "nowhere.yaml" in the current directory or in ')
    assert call("scheduler", "compare", "no-such", "default", "default").code == 2


def test_a_node_that_only_the_second_run_has_is_listed(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    """cluster-autoscaler adds and removes nodes."""

    def play(_scenario: str, config: str, *_: object) -> dict[str, object]:
        return {"nodes": [{"name": f"node-{config}", "pods": 1, "cpu": 2, "memory": 3}], "pending": [], "skew": 0}

    monkeypatch.setattr("kubesim.cli.test.scheduler._play", play)
    assert "node-b - - - 1 2 % 3 %" in " ".join(call("scheduler", "compare", "any", "a", "b").out.split())
    assert "b/c.yaml: PODS" in call("scheduler", "compare", "any", "a/c.yaml", "b/c.yaml").out
