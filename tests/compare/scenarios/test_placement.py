"""The comparison of placement, for recordings that consist only of nodes and bindings."""

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import as_object, compare_runs

HOSTNAME = "kubernetes.io/hostname"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
LABELS = {"1": {"zone": "a", "disk": "ssd"}, "2": {"zone": "a"}, "3": {"zone": "b"}}


def term(app, key=HOSTNAME, **more):
    return {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}, **more}


def prefers(kind, pod_term):
    return {"affinity": {kind: {PREFERRED: [{"weight": 1, "podAffinityTerm": pod_term}]}}}


def node_affinity(**node_term):
    return {"affinity": {"nodeAffinity": {PREFERRED: [{"weight": 1, "preference": node_term}]}}}


APART = prefers("podAntiAffinity", term("web"))
NEAR_CACHE = prefers("podAffinity", term("cache"))
SPREAD = {"topologySpreadConstraints": [term("web", "zone")]}
ON_SSD = node_affinity(matchExpressions=[{"key": "disk", "operator": "In", "values": ["ssd"]}])


def recording(rules, words, *, real):
    """`web:2` binds a Pod of web, which has the rules, to node 2. `|` starts a step, and `delete` deletes a Pod."""
    meta = {"seed": -1, "replay": {"cluster": "minikube"}} if real else {"seed": 1}
    rows = [{"t": 0, "meta": meta}]

    def change(verb, kind, metadata, spec):
        obj = {"metadata": metadata, "spec": spec}
        place = {"namespace": metadata.get("namespace", ""), "name": metadata["name"]}
        rows.append({"t": 1, "verb": verb, "kind": kind, **place, "object": obj})

    for name, labels in LABELS.items():
        change("ADDED", "Node", {"name": name, "labels": {HOSTNAME: name, **labels}}, {})
    for number, word in enumerate(["|", *words.split()]):
        if word == "|":
            rows.append({"t": 1, "step": {"kubectl": ["apply"]}, "n": sum("step" in row for row in rows)})
            continue
        app, _, node = word.partition(":")
        owner = {"kind": "StatefulSet", "name": app, "controller": True}
        metadata = {"name": f"{app}-{number}", "namespace": "default", "labels": {"app": app}}
        metadata["ownerReferences"] = [owner]
        spec = rules if app == "web" else {}
        change("ADDED", "Pod", metadata, spec)
        change("DELETED" if word == "delete" else "MODIFIED", "Pod", metadata, {**spec, "nodeName": node})
    rows.append({"t": 2, "end": True})
    return replace(run_of(rows, "run"), rows=tuple(rows))


def judged(rules, real, simulated, with_other_pods=()):
    a = [recording(rules, each, real=True) for each in real]
    b, others = ([recording(rules, each, real=False) for each in side] for side in (simulated, with_other_pods))
    return judge_lesson(compare_runs(a, b, Rules()), Rules(), others)


def differences(report):
    findings = (item.finding for item in report.differences if item.finding.aspect == "placement")
    return [(each.step, each.what, each.expected, each.found) for each in findings]


@pytest.mark.parametrize(
    ("rules", "real", "equal", "other", "difference"),
    [
        (APART, "web:1 web:2 web:1", "web:3 web:2 web:2", "web:1 web:1 web:1", (f"Pods per {HOSTNAME}", "2 + 1", "3")),
        (SPREAD, "web:1 web:3", "web:3 web:2", "web:1 web:2", ("Pods per zone", "1 + 1", "2")),
        (
            NEAR_CACHE, "cache:1 web:1 web:1", "cache:3 web:3 web:3", "cache:3 web:3 web:1",
            (f"Pods in the same {HOSTNAME} as StatefulSet/cache", "2 of 2", "1 of 2"),
        ),
        (ON_SSD, "web:1 web:2", "web:3 web:1", "web:2 web:3", ("Pods on nodes with disk in (ssd)", "1 of 2", "0 of 2")),
    ],
)  # fmt: skip
def test_only_what_a_rule_is_about_is_compared(rules, real, equal, other, difference):
    agreeing = judged(rules, [real], [equal])
    assert (agreeing.status, agreeing.placements) == ("agrees", {"StatefulSet/web": (0,)})
    assert differences(judged(rules, [real], [other])) == [(0, *difference)]


@pytest.mark.parametrize("rules", [{}, node_affinity(matchFields=[{"key": "metadata.name", "values": ["1"]}])])
def test_a_workload_without_rules_is_not_compared_and_neither_is_a_daemon_set(rules):
    report = judged(rules, ["web:1 web:2"], ["web:1 web:1"])
    assert (report.status, report.not_compared) == ("agrees", "Not compared: the placement and the order of Pods.")
    assert "placements" not in as_object(report)


@pytest.mark.parametrize(
    ("real", "simulated", "with_other_pods"),
    [
        pytest.param(["cache:1 web:2"], ["cache:1 web:1", "cache:1 web:3"], [], id="seeds"),
        pytest.param(["cache:1 web:2"], ["cache:1 web:1"], ["cache:1 web:3"], id="other-pods"),
        pytest.param(["web:2 cache:1"], ["cache:1 web:1"], [], id="order"),
        pytest.param(["mail:2 cache:1 web:3"], ["cache:1 web:1 mail:2"], [], id="order-of-unrelated-pods"),
        pytest.param(["cache:1 cache:1 web:3"], ["cache:1 cache:2 web:1"], [], id="related-pods"),
        pytest.param(["cache:1 web:2", "web:2 cache:1"], ["cache:1 web:1"], [], id="one-real-run"),
    ],
)
def test_a_placement_is_not_compared_if_the_rules_alone_do_not_decide_it(real, simulated, with_other_pods):
    report = judged(NEAR_CACHE, real, simulated, with_other_pods)
    assert (report.status, as_object(report)["placements"]) == ("agrees", {"StatefulSet/web": []})


def test_a_difference_counts_only_if_every_real_run_has_it():
    assert judged(APART, ["web:1 web:1", "web:1 web:2"], ["web:1 web:2"]).status == "agrees"
    assert judged(APART, ["web:1 web:1", "web:2 web:2"], ["web:1 web:2"]).status == "differs"


def test_nothing_is_compared_after_a_deletion():
    report = judged(APART, ["web:1 web:2 | delete | web:3"], ["web:1 web:2 | delete | web:1"])
    assert (differences(report), report.placements) == ([], {"StatefulSet/web": (0,)})


def test_a_workload_that_starts_after_a_deletion_is_listed_as_not_compared():
    assert judged(APART, ["delete web:1 web:2"], ["delete web:1 web:1"]).placements == {"StatefulSet/web": ()}


def test_a_step_without_a_binding_does_not_repeat_a_difference():
    report = judged(APART, ["web:1 web:2 | | web:3"], ["web:1 web:1 | | web:1"])
    assert [each[0] for each in differences(report)] == [0, 2]


def test_a_rule_selects_only_pods_of_its_namespaces():
    rules = prefers("podAffinity", term("cache", namespaces=["other"]))
    assert judged(rules, ["cache:1 web:1"], ["cache:1 web:2"]).status == "agrees"


def test_the_simulated_side_may_come_first():
    simulated, real = recording(APART, "web:1 web:1", real=False), recording(APART, "web:1 web:2", real=True)
    report = judge_lesson(compare_runs([simulated], [real], Rules()), Rules())
    assert differences(report) == [(0, f"Pods per {HOSTNAME}", "2", "1 + 1")]


def test_two_real_runs_cannot_show_what_chance_decides():
    a, b = ([recording(APART, words, real=True)] for words in ("web:1 web:1", "web:1 web:2"))
    assert judge_lesson(compare_runs(a, b, Rules()), Rules()).status == "agrees"


def test_the_verdict_says_what_it_compared_and_what_not():
    report = judged(APART, ["web:1 | web:2"], ["web:1 | web:2"])
    assert report.summary.endswith("the state after 2 steps, and the placement of StatefulSet/web in steps 0 and 1")
    assert report.not_compared == "Not compared: other placement, and the order of Pods."
    partly = replace(report, placements={**report.placements, "Job/mail": ()})
    assert partly.not_compared == "Not compared: other placement, including that of Job/mail, and the order of Pods."
