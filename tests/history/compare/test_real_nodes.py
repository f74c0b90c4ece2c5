"""Compares our runs with recordings of real kubelets with containerd,."""

from pathlib import Path

import pytest
from msgspec import structs

from kubesim.api.stored import Object
from kubesim.cli.shared.recording_file import record_scenario
from kubesim.compare.real_cluster.renaming import Renaming
from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import delay_of, read_run, run_of
from kubesim.history.compare.runs import Report, compare_runs
from kubesim.history.recording import Names

RUNS = Path(__file__).parents[2] / "golden" / "real-runs"


def beside_ours(file: str, rules: Rules) -> Report:
    real = read_run(RUNS / f"real-{file}.jsonl.gz")
    return compare_runs([real], [run_of(record_scenario(real.meta["scenario"]["name"]), "ours")], rules)


def test_no_difference_is_attributed_to_hollow_nodes_when_there_are_none() -> None:
    report = beside_ours("node-failure-1.34.3", Rules())
    why = {" ".join(item.finding.what.split()[:2]): item.known and item.known.why for item in report.differences}
    assert not any("hollow" in known.why for known in report.known)
    assert why["event Created"].startswith("the Kubernetes versions")
    assert why["phase Pending"].startswith("start and stop times of real containers")


IMAGES = "whether a node has"


@pytest.mark.parametrize(
    "file", ["scale-up-and-down-1.36.2", "rolling-update-1.36.2", "minikube-scale-up-and-down", "node-failure-1.34.3"]
)
def test_these_real_runs_agree_with_their_lessons_on_either_side(file: str) -> None:
    """They were recorded without a description of their nodes, which would select the comparison of a lesson."""
    real = read_run(RUNS / f"real-{file}.jsonl.gz", keeps_rows=True)
    rows = record_scenario(real.meta["scenario"]["name"])
    ours = structs.replace(run_of(rows, "ours"), rows=tuple(rows))
    for a, b in ((real, ours), (ours, real)):
        report = judge_lesson(compare_runs([a], [b], Rules()), Rules())
        assert report.differences == ()
        assert report.expectations
        for row in report.expectations:  # The real runs sent no requests.
            assert row.status == ("not recorded" if "requests from users" in row.text else "agrees"), row.text


@pytest.mark.parametrize(("rules", "counts"), [(Rules(), []), (Rules(strict=True), [("20 times", "4 times")])])
def test_probes_of_a_terminating_pod_are_counted_only_if_strict(rules: Rules, counts: list[tuple[str, str]]) -> None:
    """The number of failed probes depends on the teardown time and on the phase of the probe."""
    found = [item.finding for item in beside_ours("rolling-update-1.36.2", rules).differences]
    assert [(each.expected, each.found) for each in found if "Unhealthy" in each.what] == counts


def test_machine_speed_does_not_explain_differences_between_two_simulations() -> None:
    report = beside_ours("rolling-update-1.36.2", Rules())
    seeded = structs.replace(report.a[0], meta={**report.a[0].meta, "seed": 1})
    assert [known.why[:18] for known in compare_runs([seeded], report.b, Rules()).known] == [IMAGES]


def test_the_tolerance_follows_a_slow_apiserver_unless_it_is_given() -> None:
    """The recorded minikube took 0.27 s from a Pod's creation to its binding."""
    wide, given = (beside_ours("minikube-scale-up-and-down", Rules(follows_delay=each)) for each in (True, False))
    assert (wide.widened, given.widened) == (5.3, 0)
    assert wide.count("earlier") < given.count("earlier")


def test_a_pod_that_waits_for_a_stopped_scheduler_does_not_widen_the_tolerance() -> None:
    def pod(time: float, verb: str, name: str, node: str) -> Object:
        obj = {"metadata": {"name": name}, "spec": {"nodeName": node}}
        return {"t": time, "verb": verb, "kind": "Pod", "namespace": "default", "name": name, "object": obj}

    before = [{"t": 0, "meta": {"seed": -1}}, pod(1, "ADDED", "a", ""), pod(1.25, "MODIFIED", "a", "n")]
    fault = {"t": 2, "step": {"fault": {"crash": "scheduler"}}, "n": 0}
    assert delay_of([*before, fault, pod(3, "ADDED", "b", ""), pod(90, "MODIFIED", "b", "n")]) == 0.25


def recording(*created: float, steps: int = 2) -> list[Object]:
    """A step every ten seconds, and twin Pods that are created at these times."""
    rows: list[Object] = [{"t": 10 * n, "step": {"say": "go"}, "n": n} for n in range(steps)]
    for n, time in enumerate(created):
        pod = {"metadata": {"name": f"web-{n}", "generateName": "web-"}}
        rows.append(
            {"t": time, "verb": "ADDED", "kind": "Pod", "namespace": "default", "name": f"web-{n}", "object": pod}
        )
    return [{"t": 0, "meta": {}}, *sorted(rows, key=lambda row: row["t"])]


def test_an_entry_that_slips_into_the_next_step_is_reported_as_later() -> None:
    runs = [run_of(recording(1, 9), "a")], [run_of(recording(1, 13), "b")]
    for sides, wanted in ((runs, ("later", 4)), (runs[::-1], ("earlier", -4))):
        found = [item.finding for item in compare_runs(*sides, Rules()).differences]
        assert [(each.verdict, each.seconds) for each in found if each.what == "created"] == [wanted]


def test_in_a_long_recording_counters_are_compared_when_they_change() -> None:
    def with_slice(ports: int) -> list[Object]:
        rows, about = recording(steps=200), {"verb": "MODIFIED", "kind": "EndpointSlice", "namespace": "", "name": "s"}
        rows.insert(150, {"t": 1485, **about, "object": {"metadata": {"name": "s"}, "ports": [{}] * ports}})
        return rows

    (item,) = compare_runs([run_of(with_slice(1), "a")], [run_of(with_slice(2), "b")], Rules()).differences
    assert (item.finding.step, item.finding.expected, item.finding.found) == (148, "1", "2")


def test_the_namespace_of_a_run_is_normalized_in_kubelet_messages() -> None:
    """The kubelet joins the namespace to the Pod's name. Existing recordings are normalized when they are read."""
    text = "Back-off restarting failed container app in pod app_kubesim-crash-loop-0a1b2(x)"
    back = Renaming({"kubesim-crash-loop-0a1b2": "default"})
    assert back.text(text) == Names().text(text) == "Back-off restarting failed container app in pod app_default(x)"
    assert back.text("lookup db.kubesim-crash-loop-0a1b2.svc.cluster.local") == "lookup db.default.svc.cluster.local"
