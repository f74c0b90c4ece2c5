"""`kubesim explain-schedule`: of a recording, of a scenario, and what it refuses."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.cli.shared.scheduling_table import attempt_in_lines, pods_in_lines, story_in_lines
from tests.cli.conftest import Call, Files

TABLE: dict[str, Any] = {
    "plugins": {"TaintToleration": 3, "NodeResourcesFit": 1},
    "feasible": [
        {"nodes": ["a", "c"], "raw": [0, 90], "weighted": [300, 90], "total": 390},
        {"nodes": ["d"], "raw": [0, 70], "weighted": [300, 70], "total": 370},
    ],
    "rejected": [
        {"nodes": ["b"], "plugin": "NodeResourcesFit", "reasons": ["Insufficient cpu"],
         "words": "it has 300m cpu left, the Pod requests 500m"},
    ],
    "best": ["a", "c"],
}  # fmt: skip
ATTEMPT: dict[str, Any] = {"attempt": 1, "t": 1.5, "nodes": 4, "evaluated": 4, "feasible": 3, "chosen": "c"}


def test_the_table_has_columns_only_for_plugins_whose_scores_differ() -> None:
    assert attempt_in_lines(ATTEMPT | {"table": TABLE}) == [
        "",
        "NODE   NodeResourcesFit   TOTAL",
        "a      90 (90)            390     tied",
        "c      90 (90)            390     ← chosen",
        "d      70 (70)            370",
        "Equal for all nodes: TaintToleration 300",
        "",
        "b is filtered out (NodeResourcesFit): it has 300m cpu left, the Pod requests 500m.",
        "a and c are tied (390 points); c was picked at random, based on the seed.",
    ]


def test_the_chosen_node_is_compared_with_the_runner_up() -> None:
    first = TABLE["feasible"][0] | {"nodes": ["c"]}
    table = TABLE | {"feasible": [first, TABLE["feasible"][1]], "best": ["c"], "rejected": []}
    assert attempt_in_lines(ATTEMPT | {"table": table})[-1] == "c is chosen with 390 points; next is d with 370."
    table |= {"feasible": [{"nodes": ["c"]}]}
    assert attempt_in_lines(ATTEMPT | {"table": table}) == [
        "c is chosen: it is the only feasible node, so scoring is skipped."
    ]
    other = attempt_in_lines(ATTEMPT | {"chosen": "d", "table": TABLE})[-1]
    assert other == "d is chosen because of an extender's scores; the plugins alone would choose a and c."


def test_only_some_nodes_of_a_large_cluster_are_evaluated_and_listed() -> None:
    many = {"nodes": [f"n{number}" for number in range(50)], "count": 100, "raw": [1], "weighted": [1], "total": 1}
    table = {"plugins": {"P": 1}, "feasible": [many], "best": many["nodes"], "bestCount": 100}
    found = attempt_in_lines(
        ATTEMPT | {"nodes": 500, "evaluated": 143, "feasible": 100, "chosen": "n99", "table": table}
    )
    assert found[0] == (
        "Only 143 of 500 nodes were evaluated: the search stops at 100 feasible nodes (percentageOfNodesToScore); "
        "the search for the next Pod starts where this one stopped."
    )
    assert "and 80 nodes more" in found
    assert found[-1] == "100 nodes are tied (1 points); n99 was picked at random, based on the seed."
    promised = attempt_in_lines(ATTEMPT | {"nodes": 5, "evaluated": 1, "feasible": 1, "table": {"best": ["c"]}})
    assert promised[0] == "The Pod now fits on its nominated node c, so only 1 of 5 nodes is evaluated."
    assert promised[-1] == "c is chosen without scoring."


def test_an_attempt_with_the_same_result_is_shortened_to_one_line() -> None:
    nobody = {"nodes": 1, "evaluated": 1, "feasible": 0, "message": "0/1 nodes are available: 1 Too many pods."}
    table = {"rejected": [TABLE["rejected"][0]], "best": []}
    story = {"pod": "default/web", "attempts": [
        {"attempt": 1, "t": 1.0, **nobody, "table": table}, {"attempt": 2, "t": 2.0, **nobody, "table": table},
        {"attempt": 3, "t": 3.0, "nodes": 1, "error": "no nodes available to schedule pods"},
    ]}  # fmt: skip
    assert story_in_lines(story) == [
        "default/web, attempt 1, at 1.000 s",
        "b is filtered out (NodeResourcesFit): it has 300m cpu left, the Pod requests 500m.",
        "No node fits. kube-scheduler reports: 0/1 nodes are available: 1 Too many pods.",
        "default/web, attempt 2, at 2.000 s: same as attempt 1",
        "",
        "default/web, attempt 3, at 3.000 s",
        "The attempt failed: no nodes available to schedule pods",
    ]
    assert pods_in_lines([{"pod": "default/web", "attempts": 3, "node": "", "message": "no"}]) == [
        "POD           ATTEMPTS   NODE", "default/web   3          none: no",
    ]  # fmt: skip


def test_the_summary_is_shown_when_the_score_table_is_unavailable() -> None:
    lines = attempt_in_lines(ATTEMPT | {"forgotten": "it is gone", "scores": {"c": 9, "a": 8}, "rejected": {"full": 2}})
    assert lines == [
        "The score table is not available: it is gone.", "The best nodes and their scores: c 9, a 8.", "2 nodes: full",
        "c was chosen.",
    ]  # fmt: skip


def test_preemption_is_explained_in_sentences() -> None:
    preemption = {
        "considered": 3, "helpable": 3, "node": "a", "because": "fewest victims: a before b",
        "candidates": [
            {"node": "a", "victims": [{"pod": "default/x", "priority": 1, "budget": "overdrawn"}],
             "spared": [{"pod": "default/y", "priority": 2, "because": "there is room for both"}]},
        ],
        "hopeless": [{"nodes": ["c"], "reason": "No preemption victims found for incoming pod"}],
    }  # fmt: skip
    failed = {"attempt": 1, "t": 0.0, "nodes": 3, "evaluated": 3, "feasible": 0, "message": "0/3"}
    assert attempt_in_lines(failed | {"table": {"best": [], "preemption": preemption}})[1:] == [
        "Preemption: evaluated 3 nodes where evicting lower-priority Pods might help.",
        "  a: default/x (priority 1, although a PodDisruptionBudget covers it) would be evicted",
        "    default/y (priority 2) is spared: there is room for both",
        "  c: No preemption victims found for incoming pod",
        "  a is chosen: fewest victims: a before b.",
    ]


def test_a_recording_and_a_scenario_give_the_same_explanation(call: Call, files: Files, tmp_path: Path) -> None:
    trace = str(tmp_path / "run.jsonl.gz")
    assert call("run", files.scenario, "--trace", trace, "--quiet").code == 0
    for source in (("--trace", trace), ("--scenario", files.scenario)):
        told = call("explain-schedule", "hello", *source)
        assert told.out.splitlines() == [
            "default/hello, attempt 1, at 1.000 s",
            "node-1 is chosen: it is the only feasible node, so scoring is skipped.",
        ]
        listed = call("explain-schedule", *source, "--output", "json")
        assert json.loads(listed.out) == [{"pod": "default/hello", "attempts": 1, "node": "node-1", "message": ""}]
    shown = json.loads(call("explain-schedule", "hello", "--trace", trace, "--attempt", "1", "-o", "json").out)
    assert shown["attempts"][0]["table"] == {"feasible": [{"nodes": ["node-1"]}], "best": ["node-1"]}


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("nobody",), 'RUN has no Pod "nobody" in the namespace "default"; available: hello'),
        (("hello", "-n", "else"), 'RUN has no Pod "hello" in the namespace "else"'),
        (("hello", "--attempt", "2"), 'the Pod "hello" has no attempt 2; the last is 1'),
        (("hello", "--scenario", "x"), "use either --trace or --scenario, not both"),
        (("hello", "--seed", "2"), "--seed and --set require --scenario"),
    ],
)
def test_a_pod_or_attempt_that_is_not_in_the_recording_is_an_error(
    call: Call, files: Files, tmp_path: Path, arguments: tuple[str, ...], sentence: str
) -> None:
    trace = str(tmp_path / "run.jsonl")
    call("run", files.scenario, "--trace", trace, "--quiet")
    outcome = call("explain-schedule", *arguments, "--trace", trace)
    assert (outcome.code, outcome.err.strip().removeprefix("Error: ")) == (2, sentence.replace("RUN", trace))


def test_files_that_are_not_recordings_are_rejected(call: Call, tmp_path: Path) -> None:
    missing, noise, bare = tmp_path / "no", tmp_path / "noise", tmp_path / "bare"
    noise.write_text("{")
    line = {"t": 0, "verb": "ADDED", "kind": "Pod", "namespace": "default", "name": "web"}
    line["object"] = {"metadata": {"name": "web"}, "spec": {}}
    bare.write_text(f"{json.dumps({'t': 0, 'meta': {}})}\n{json.dumps(line)}\n")
    assert call("explain-schedule", "web", "--trace", str(missing)).err == (
        f"Error: {missing}: there is no such file\n"
    )
    assert f"{noise}, line 1 is not JSON" in call("explain-schedule", "web", "--trace", str(noise)).err
    assert call("explain-schedule", "web", "--trace", str(bare)).err == (
        f"Error: {bare} contains no scheduling attempts; `kubesim run NAME --trace FILE` writes them\n"
    )
    assert call("explain-schedule", "web", "--scenario", "no-such").code == 2


@pytest.mark.parametrize(
    ("spec", "sentence"),
    [
        ("schedulingGates: [{name: example.com/quota}]", "has no scheduling attempt yet: it is blocked by its "
         "scheduling gates "
         "(example.com/quota) until they are removed from spec.schedulingGates"),
        ("schedulerName: theirs", 'has no scheduling attempt yet; its schedulerName is "theirs"'),
        ("nodeName: node-1", "is on node-1, but no scheduling attempt is recorded: it was created with a nodeName, "
         "another scheduler placed it, or it is older than the history"),
    ],
)  # fmt: skip
def test_a_pod_without_attempts_says_why(call: Call, files: Files, spec: str, sentence: str) -> None:
    """Scheduling gates, another scheduler and a preset nodeName are valid answers, so the exit code is 0."""
    files.change("scenario.yaml", "kubectl: apply -f pod.yaml", "kubectl: [apply -f pod.yaml, apply -f other.yaml]")
    pod = (files.folder / "pod.yaml").read_text().replace("hello", "other").replace("spec:", f"spec:\n  {spec}")
    (files.folder / "other.yaml").write_text(pod)
    outcome = call("explain-schedule", "other", "--scenario", files.scenario)
    assert outcome == (0, f'The Pod "other" {sentence}.\n', "")
    story = json.loads(call("explain-schedule", "other", "--scenario", files.scenario, "--output", "json").out)
    assert (story["pod"], story["attempts"]) == ("default/other", [])


def test_the_list_is_limited_to_a_namespace_if_one_is_given(call: Call, tmp_path: Path) -> None:
    trace = str(tmp_path / "run.jsonl")
    assert call("run", "pending-for-lack-of-cpu", "--quiet", "--trace", trace).code == 0
    assert "default/batch-" in call("explain-schedule", "--trace", trace, "-n", "default").out
    none = call("explain-schedule", "--trace", trace, "-n", "shop")
    assert (none.code, none.out) == (0, 'There are no scheduling attempts in the namespace "shop".\n')


def test_nodes_that_a_large_table_does_not_name_are_counted() -> None:
    others = TABLE["feasible"][1] | {"nodes": [f"n{number}" for number in range(50)], "count": 99}
    table = TABLE | {"feasible": [TABLE["feasible"][0] | {"nodes": ["c"]}, others], "best": ["c"]}
    found = attempt_in_lines(ATTEMPT | {"table": table})
    assert found[-1] == "c is chosen with 390 points; next is n0, n1, n2 and 96 more with 370."
    assert "and 80 nodes more" in found


@pytest.mark.parametrize("pod", ["shop/web", "pod/web -n shop"])
def test_a_pod_can_be_named_as_in_the_list_or_as_in_kubectl(call: Call, pod: str, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.cli.inspect.explain_schedule._of_cluster", lambda *asked: asked[2:4])
    assert json.loads(call("explain-schedule", *pod.split(), "-o", "json").out) == ["shop", "web"]


def test_the_only_pod_of_a_scenario_can_be_without_attempts(call: Call, files: Files) -> None:
    files.change("pod.yaml", "spec:", "spec:\n  schedulingGates: [{name: a}]")
    assert "scheduling gates" in call("explain-schedule", "hello", "--scenario", files.scenario).out
    files.change("pod.yaml", "schedulingGates: [{name: a}]", "nodeName: node-1")
    assert "is on node-1" in call("explain-schedule", "hello", "--scenario", files.scenario).out


def test_the_kind_of_a_workload_is_not_taken_for_a_namespace(call: Call) -> None:
    assert "deployment/web is not a Pod" in call("explain-schedule", "deployment/web").err
    assert "deployment.apps/web is not a Pod" in call("explain-schedule", "deployment.apps/web").err
