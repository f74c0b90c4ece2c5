"""Watching and trying one run of an experiment."""

import json
from collections.abc import Callable

import pytest

from kubesim.grading.journal_replay import decode_journal, replay
from kubesim.scenario import ScenarioError
from kubesim.site.browser.experiment_runs import record_run
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import pack_directory
from tests.site.browser.page import EXPERIMENT, Page

FILE = EXPERIMENT / "scenario.yaml"
SETTINGS = ("replicas=2", "case=down")
REPLICAS = "kubectl get deployment web --no-headers -o custom-columns=:spec.replicas"


def test_a_recording_skips_the_set_up_stops_at_the_marks_and_ends_with_its_results() -> None:
    shares: list[float] = []
    stops = json.loads(record_run(FILE, SETTINGS, shares.append))["stops"]
    titles = [stop["title"] for stop in stops]
    assert titles[:5] == [
        "kubectl apply",
        "The start",
        "Closing time",
        "kubectl scale",
        "Rollout",
    ]  # The last is marked.
    assert (stops[0]["figure"], {stop["figure"] for stop in stops[1:]}) == ("cluster", {"control-loop"})
    assert stops[-1]["say"] == [["strong", {}, "All goals of this case are met."]]
    assert stops[-1]["tables"][0]["rows"] == [{"title": "Most Pods", "value": "2", "goal": "at least 2", "isMet": True}]
    assert (shares, shares[0] < 0.5, shares[-1]) == (sorted(shares), True, 1)


def test_rejected_settings_give_the_error_of_kubernetes() -> None:
    with pytest.raises(ScenarioError, match=r"^Kubernetes rejects these settings: .*spec.replicas: Invalid value: -1"):
        record_run(FILE, ["replicas=-1"])


def test_a_link_can_choose_only_the_offered_values(visit: Callable[..., Page]) -> None:
    for setting in ("replicas=3", "case=other", "cluster.nodes=2", "until=20s", "replicas"):
        with pytest.raises(ScenarioError, match=f'no setting "{setting}"'):
            record_run(FILE, [setting])
    with pytest.raises(OpeningError, match='no setting "until=20s"'):
        visit(shared=pack_directory(EXPERIMENT), settings=("until=20s",))
    with pytest.raises(OpeningError, match="node-failure is not an experiment"):
        visit("lesson/node-failure", settings=("nodes=2",))


def test_a_live_experiment_has_its_settings_continues_and_is_replayed(visit: Callable[..., Page]) -> None:
    page = visit(shared=pack_directory(EXPERIMENT), settings=SETTINGS, seconds=5, ends_lesson=True)
    assert page.type(REPLICAS) == "2"
    assert page.type("grep replicas web.yaml") == "  replicas: 2"
    assert '"Replicas: ", ["strong", {}, "2"]' in json.dumps(page.ask("do/lesson")["prose"]["settings"])
    page.wait(4)
    assert page.type(REPLICAS) == "0"
    assert replay(decode_journal(page.ask("journal").encode(), "journal")).is_same


def test_the_faults_and_the_recovery_of_an_experiment_are_sentences(visit: Callable[..., Page]) -> None:
    page = visit("experiment/failure-timers", settings=("case=network",), seconds=200, ends_lesson=True)
    assert [line["text"] for line in page.ask("do/lesson")["lines"] if line["style"] == "fault"] == [
        "node-2 is partitioned from control-plane.",
        "node-2 is reconnected to control-plane.",
        "node-2 sends heartbeats again.",
    ]


def test_the_settings_survive_a_restart_from_a_snapshot(
    visit: Callable[..., Page], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    page = visit(kept=visit(shared=pack_directory(EXPERIMENT), settings=SETTINGS, seconds=5).tab.kept())
    assert page.tab.running.described.scenario.values == {"replicas": 2, "case": "down"}
    assert "The experiment's steps and its traffic have ended" in str(page.ask("do/lesson"))
