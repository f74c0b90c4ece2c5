"""The recorded decision supplies the answers, and a question is rejected if the figure does not show what decides."""

import pytest

from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import ScenarioError, find_scenario, load_scenario
from kubesim.scenario.teaching.rounds import run_round
from kubesim.web import data_of
from tests.manual_drill import write_drill
from tests.presentation.stops.lessons import rows_of
from tests.rows import assert_for_each

NEW_POD = "metadata: {name: new}\nspec:\n"
NODE_1 = "{name: node-1, cpu: 4}"
ANTI_AFFINITY = """\
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {}, topologyKey: %s}]
"""
PREFERENCE = """\
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [node-2]}]}}
"""
UNFAIR = {
    "why NodeResourcesFit rejects node-1: it has 1 Pod": [(NODE_1, "{name: node-1, cpu: 4, pods: 1}")],
    "free resources favour node-1, but the scheduler's scores favour node-2 (NodeResourcesFit, NodeAffinity": [
        (NEW_POD, NEW_POD + PREFERENCE)
    ],
    "node-1 has too little memory, but it rounds to 2 GiB": [
        (NODE_1, "{name: node-1, cpu: 4, allocatable: {memory: 2040Mi}}"),
        ('cpu: "${request}"', "memory: 2Gi"),
    ],
    "why InterPodAffinity rejects node-1": [
        ("  nodeName: node-1\n", "  nodeName: node-1\n" + ANTI_AFFINITY % "kubernetes.io/hostname")
    ],
    "the topologyKey of podAntiAffinity": [(NEW_POD, NEW_POD + ANTI_AFFINITY % "zone")],
    "shows 1 to 4 nodes": [(f"[{NODE_1}, {{name: node-2, cpu: 4}}]", "5")],
    "has more than 26 characters": [(NODE_1, f"{{name: node-1, taints: [{{key: {'k' * 30}, effect: NoSchedule}}]}}")],
    "step of a rolling update, but the run has none": [("decide: scheduler", "decide: deployment-controller")],
}


def turns_of(path, **values):
    return run_round(load_scenario(path), 0, ("rounds", 0), values).turns


def right_keys(turn):
    return [option.key for option in turn.options if option.is_right]


def test_all_nodes_of_a_tie_are_correct_and_a_rejected_node_has_its_reason(tmp_path):
    path = write_drill(tmp_path)
    [tie] = turns_of(path)
    assert right_keys(tie) == ["node-1", "node-2"]
    assert tie.options[0].reason.startswith("node-1 would have 2 of 4 CPUs left. Its mean score for CPU and memory is")
    assert all(each.reason.endswith(f"in this run, {tie.chosen}.") for each in tie.options[:2])
    [turn] = turns_of(path, used1=3.5)
    assert right_keys(turn) == [turn.chosen] == ["node-2"]
    rejected = turn.options[0]
    assert (rejected.text, rejected.quote) == ("node-1: 0.5 CPU free", "Insufficient cpu")
    assert rejected.reason == "node-1 has 0.5 CPU free, but Pod C requests 1 CPU."


def test_the_share_that_is_left_is_rounded_like_the_score(tmp_path):
    path = write_drill(
        tmp_path,
        (NODE_1, "{name: node-1, cpu: 4, allocatable: {memory: 4000Mi}}"),
        ('cpu: "${request}"', "cpu: 10m, memory: 10Mi"),
        ('cpu: "${used1}"', "cpu: 1, memory: 1000Mi"),
        ('cpu: "${used2}"', "cpu: 2, memory: 1000Mi"),
    )
    [turn] = turns_of(path)
    assert turn.options[0].reason.startswith("node-1 gets 74 points, because it would have 74% left")


@pytest.mark.parametrize(
    ("toleration", "shown", "right"),
    [
        ("{key: a, value: b}", "a=b", "node-1"),
        ("{key: a, value: b, effect: NoSchedule}", "a=b:NoSchedule", "node-2"),
        ("{operator: Exists, effect: NoExecute}", "any NoExecute taint", "node-1"),
    ],
)
def test_a_toleration_shows_its_effect_if_that_decides(tmp_path, toleration, shown, right):
    path = write_drill(
        tmp_path,
        (NODE_1, "{name: node-1, cpu: 4, taints: [{key: a, value: b, effect: NoExecute}]}"),
        ("  nodeName: node-1\n", "  nodeName: node-2\n"),
        (NEW_POD, f"{NEW_POD}  tolerations: [{toleration}]\n"),
    )
    [turn] = turns_of(path)
    assert turn.facts.endswith(f"Tolerates: {shown}.")
    assert right_keys(turn) == [right]


def test_the_reason_against_a_cordoned_node_is_not_another_taint(tmp_path):
    path = write_drill(
        tmp_path,
        (NODE_1, "{name: node-1, cpu: 4, taints: [{key: a, effect: NoSchedule}]}"),
        ("    - at: 2s\n", "    - {at: 1s, kubectl: cordon node-1, stops: []}\n    - at: 2s\n"),
    )
    [turn] = turns_of(path)
    assert turn.options[0].reason.startswith("node-1 is cordoned")


def test_an_error_about_skip_names_the_pod_that_the_stop_selects(tmp_path):
    path = write_drill(tmp_path, ("decide: scheduler", "decide: scheduler\n            skip: 1"))
    with pytest.raises(ScenarioError, match="attempt for Pod default/new, but the run has only 1, and skip is 1"):
        turns_of(path)


def test_all_turns_of_a_question_are_about_one_deployment(tmp_path):
    create = "[create deployment a --image=nginx:1.26, create deployment b --image=nginx:1.26]"
    path = write_drill(
        tmp_path,
        ("apply -f others.yaml", create),
        ("apply -f new.yaml", "set image deployment/a deployment/b nginx=nginx:1.27"),
        ("at: 2s", "at: 10s"),
        ("until: 5s", "until: 20s"),
        ("decide: scheduler", "decide: deployment-controller\n            all: true"),
        ("see: created pod", "figure: rolling-update"),
        ("Pod {pod}", "A"),
    )
    assert [turn.chosen for turn in turns_of(path)] == ["up", "wait", "down"]


def test_a_round_that_an_undrawn_fact_decides_is_an_error_with_its_line(tmp_path):
    def check(problem):
        with pytest.raises(ScenarioError, match=r"line 28: levels\.0\.rounds\.0: the question") as raised:
            turns_of(write_drill(tmp_path, *UNFAIR[problem]), used2=2)
        assert problem in str(raised.value)

    assert_for_each(UNFAIR, check)


def test_a_lesson_keeps_the_stop_of_an_unfair_question_and_warns(tmp_path):
    rows = rows_of(write_drill(tmp_path, (NODE_1, "{name: node-1, cpu: 4, pods: 1}")))
    [warning] = stops_of(rows, draws=False)[1]
    assert warning.startswith("steps.1.stops.0: ask: the question is unfair")
    assert [(stop["title"], stop["ask"], stop["turns"]) for stop in data_of(rows)["stops"]] == [("A new Pod", None, [])]


def test_a_rollout_allows_both_directions_and_skip_selects_one_of_its_turns():
    path = find_scenario("drill/deployment-controller")
    turns = turns_of(path, replicas=2, surge=1, unavailable=1, all=True)
    assert [right_keys(turn) for turn in turns] == [["down", "up"], ["down"], ["up"], ["wait"], ["down"]]
    assert turns[0].chosen == "up"
    assert turns_of(path, replicas=2, surge=1, unavailable=1, skip=3) == [turns[3]]
