"""Every round of the levels that are functions. A second rule, which reads only what is drawn, judges its answers."""

import msgspec
import pytest

from kubesim.scenario import load_scenario
from kubesim.scenario.drills.functions import level_functions, run_function
from kubesim.scenario.library import drills
from kubesim.sim import Rule
from tests.scenario.drills.second_rule import answers_of, drawn, refuted_by, rule_of

LEVELS = [level for path in drills().values() for level in load_scenario(path).scenario.spec.levels if level.function]


@pytest.mark.parametrize("level", LEVELS, ids=lambda level: level.function)
def test_the_drawn_facts_give_the_recorded_answers_and_refute_the_listed_misconceptions(level):
    solve, misconceptions = rule_of(level.function)
    turns = {path: run_function(level.function, values["seed"]) for path, values in level.runs()}
    for path, turn in turns.items():
        assert solve(drawn(turn)) == answers_of(turn), path
        assert set(answers_of(turn)) == {row.group for row in turn.state.rows}, path
        if path != ("example",):
            assert set(level.refuted_by(path)) == set(refuted_by(level.function, turn)), path
    assert {name for path in turns for name in level.refuted_by(path)} == set(misconceptions)
    assert len({msgspec.json.encode(drawn(turn)) for turn in turns.values()}) == len(turns)


def test_a_level_names_each_function():
    assert {level.function for level in LEVELS} == set(level_functions())


@pytest.mark.parametrize(
    ("function", "seed", "key", "ending"),
    [
        ("replicaset_controller.count_pods", 6, "A/Count", "The controller does not wait until it is removed."),
        ("replicaset_controller.count_pods", 6, "D/Count", "Its phase is Failed, so its containers never run again."),
        ("replicaset_controller.scale_down", 7, "B/Delete B", "because that Pod is not ready."),
        ("replicaset_controller.count_pods", 31, "E/Count", "the Pod's phase is Running, not Failed."),
        ("replicaset_controller.claim_pods", 11, "action/No change", "has the desired 2 Pods."),
        ("replicaset_controller.scale_down", 16, "B/Delete B", "because that Pod is newer."),
        ("replicaset_controller.scale_down", 16, "C/Delete C", "because it was newer than Pod B."),
        ("kubelet.probes", 9, "B/Restart", "to restart it, because its liveness probe failed 3 times in a row."),
        ("kubelet.pressure", 14, "A/Evict A", "and Pod B only 150Mi. A missing request counts as 0."),
        ("kube_proxy.stale_rules", 2, "B/Forward", "off, so it still has the old rules. Connections to this Pod fail."),
        ("node_controller.heartbeats", 2, "node-3/Leave Ready", "when its kubelet also reports the node's status."),
        ("node_controller.heartbeats", 2, "node-4/Leave Ready", "for the grace period of 50 s."),
    ],
)
def test_a_reply_explains_what_its_row_shows(function, seed, key, ending):
    assert next(each for each in run_function(function, seed).options if each.key == key).reason.endswith(ending)


@pytest.mark.parametrize("level", LEVELS, ids=lambda level: level.function)
def test_a_round_does_not_depend_on_the_wording_of_a_rule(level, monkeypatch):
    seed = next(values["seed"] for _, values in level.runs())
    before = run_function(level.function, seed)
    monkeypatch.setattr(Rule, "text", "Another sentence.")
    monkeypatch.setattr(Rule, "brief", "another phrase")
    assert run_function(level.function, seed) == before
