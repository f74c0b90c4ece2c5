"""The verdict on the requests of two runs, for recordings that have nothing else."""

import gzip
import json
import re
from base64 import b64decode

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.lesson_results import LessonResult, verdict_of
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import fault_of, run_of
from kubesim.history.compare.runs import compare_runs
from kubesim.web.compared import compared_page
from kubesim.web.compared_requests import request_lanes
from tests.compare.scenarios.test_verdict import judged

RATE = 10
SECONDS = 200
THIRD = (30, 80, 3, "timed out")
LOST = {"counterexample": {"property": "no loss", "state": {"Traffic/users": {"failed": 3}}}}


def recording(*outages, real, load=None, lesson=None, requests=None, marked=None):
    """An outage has a start, an end, the distance between its failures in requests, and their reason.

    With `marked`, the step powers off a node, which is marked at that time.
    """
    failed = [
        (number / RATE, kind)
        for start, end, every, kind in outages
        for number in range(round(start * RATE), round(end * RATE), every)
    ]
    sent = {"sent": [RATE] * SECONDS, "answered": RATE * SECONDS - len(failed), "failed": sorted(failed)}
    sent["first_answered"] = min(
        {number / RATE for number in range(RATE * SECONDS)} - dict(failed).keys(), default=None
    )
    outline = {"traffic": [{"name": "users", **(load or {})}], "stepTimes": [30], "until": SECONDS, **(lesson or {})}
    meta = {"seed": -1, "replay": {"cluster": "minikube"}} if real else {"seed": 1}
    rows = [
        {"t": 0, "meta": {**meta, "lesson": outline}},
        {"t": 30, "step": {"fault": {"crash": "node-2"}} if marked else {"kubectl": ["apply"]}, "n": 0},
        *([{"t": marked, "lease_last": {"node": "node-2", "renewed_t": marked - 50}}] if marked else ()),
        {"t": SECONDS, "line": {"seconds": SECONDS, "actor": "traffic/users", "text": "done", "style": "output"}},
        {"t": SECONDS, "requests": {"name": "users", **(sent if requests is None else requests)}},
        {"t": SECONDS, "end": True},
    ]
    return replace(run_of(rows, "run"), rows=tuple(rows))


def rows_of(real, simulated, **more):
    return judged([recording(*real, real=True, **more)], [recording(*simulated, real=False, **more)]).expectations


@pytest.mark.parametrize(
    ("simulated", "status", "remark"),
    [
        (THIRD, "agrees", "minikube: 167 until 1:19 (33%, timed out); kubesim: 167 until"),
        ((31, 82, 4, "timed out"), "agrees", "kubesim: 128 until 1:21 (25%, timed out)"),
        ((35, 80, 3, "timed out"), "differs", "it begins 0 s on minikube and 5 s on kubesim after the start of step 0"),
        ((30, 70, 3, "timed out"), "differs", "it ends 50 s on minikube and 40 s on kubesim"),
        ((30, 80, 9, "timed out"), "differs", "the shares differ by more than 11 points"),
        ((30, 80, 3, "refused"), "differs", "the requests fail in different ways"),
    ],
)
def test_an_outage_is_compared_by_its_edges_its_share_and_its_kind(simulated, status, remark):
    (row,) = rows_of([THIRD], [simulated])
    assert (row.text, row.status) == ("requests from users fail after step 0", status)
    assert remark in row.remark


@pytest.mark.parametrize(("real", "simulated"), [([THIRD], []), ([], [THIRD])])
def test_an_outage_on_one_side_differs(real, simulated):
    assert [(row.status, row.marks) for row in rows_of(real, simulated)] == [("differs", ["≠", "≠"])]


def after_node_failure(real, simulated, **more):
    """Each side is given as the end of its outage, and the time at which its node is marked."""
    sides = ((True, real), (False, simulated))
    runs = [[recording((30, end, 3, "timed out"), real=side, marked=at, **more)] for side, (end, at) in sides]
    return judged(*runs).expectations[0]


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ((75, 75), (87, 88), "agrees"),
        ((80, 75), (80, 88), "agrees"),
        ((80, 80), (60, 80), "differs"),
        ((60, 80), (80, 80), "differs"),
        ((SECONDS, 75), (SECONDS, 88), "agrees"),
        ((SECONDS, 88), (190, 75), "not recorded"),
        ((SECONDS, 88), (120, 75), "differs"),
    ],
)
def test_the_end_after_a_node_failure_counts_from_its_mark_unless_the_load_ends_first(real, simulated, status):
    assert after_node_failure(real, simulated).status == status


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ((90, 150), (80, 140), "agrees"),
        ((90, 150), (80, 150), "differs"),
        ((80, 150), (80, 140), "differs"),
        ((100, 160), (80, 140), "differs"),
        ((80, 140), (90, 150), "differs"),
    ],
)
def test_a_real_cluster_may_add_the_taint_that_leads_to_the_end_one_retry_later(real, simulated, status):
    runs = []
    for is_real, (tainted, end) in ((True, real), (False, simulated)):
        run = recording((30, end, 1, "timed out"), real=is_real, marked=80)
        node = {"metadata": {"name": "node-2"}, "spec": {"taints": [{"key": "lost", "effect": "NoExecute"}]}}
        row = {"t": tainted, "verb": "MODIFIED", "kind": "Node", "namespace": "", "name": "node-2", "object": node}
        runs.append([replace(run, rows=(*run.rows[:3], row, *run.rows[3:]))])
    assert [row.status for row in judged(*runs).expectations] == [status]


def test_a_low_rate_after_the_last_failure_allows_a_later_mark():
    real = [(30 + 0.3 * number, "timed out") for number in range(167)]
    sent = [RATE] * 80 + [1] * 120
    runs = [[recording(real=True, marked=89, requests={"sent": sent, "failed": real})]]
    runs.append([recording(real=False, marked=75, requests={"sent": sent, "failed": real[:150]})])
    assert [row.status for row in judged(*runs).expectations] == ["agrees"]


@pytest.mark.parametrize("stray", [24, 88])
def test_a_single_failure_near_an_outage_does_not_move_its_edge(stray):
    rows = rows_of([THIRD, (stray, stray + 1, 10, "timed out")], [THIRD])
    assert sorted(row.status for row in rows) == ["agrees", "not recorded"]


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ((52, 60, 1, "refused"), (30, 38, 1, "refused"), "agrees"),
        ((30, 38, 1, "refused"), (52, 60, 1, "refused"), "differs"),
        ((52, 60, 1, "refused"), (30, 31, 1, "refused"), "not recorded"),
        ((52, 54, 5, "refused"), (30, 32, 5, "refused"), "not recorded"),
    ],
)
def test_the_slack_can_delay_real_failures_until_the_simulated_ones_are_over(real, simulated, status):
    rules = Rules(slack_seconds=30, has_fixed_slack=True)
    report = compare_runs([recording(real, real=True)], [recording(simulated, real=False)], rules)
    assert {row.status for row in judge_lesson(report, rules).expectations if row.is_outage} == {status}


def test_a_single_failure_never_agrees_with_an_outage():
    (row,) = rows_of([(30, 36, 5, "refused")], [(33, 34, 10, "refused")])
    assert (row.status, row.marks) == ("not recorded", ["-", "-"])


@pytest.mark.parametrize(
    ("real", "simulated", "where"), [(36, 34, "on kubesim, "), (34, 36, "on minikube, "), (34, 34, "")]
)
def test_an_unchecked_outage_names_the_side_on_which_it_is_too_short(real, simulated, where):
    (row,) = rows_of([(30, real, 5, "refused")], [(30, simulated, 5, "refused")])
    assert row.remark.startswith(f"not checked: {where}the outage is too short")


def test_each_outage_needs_only_one_seed_that_has_it():
    before, after = (10, 12, 5, "refused"), (60, 62, 5, "refused")
    report = judged([recording(before, after, real=True)], [recording(each, real=False) for each in (before, after)])
    assert [row.status for row in report.expectations] == ["not recorded"] * 2


def test_an_outage_of_only_some_seeds_depends_on_chance():
    (row,) = judged([recording(real=True)], [recording(THIRD, real=False), recording(real=False)]).expectations
    assert (row.text, row.status) == ("no requests from users failed", "varies")
    assert row.remark.startswith("it depends on chance: 1 of 2 pairs of runs differ")


def test_a_pair_of_runs_with_two_different_outages_counts_once():
    both = (THIRD, (150, 170, 1, "refused"))
    rows = judged([recording(*both, real=True)], [recording(real=False), recording(*both, real=False)]).expectations
    assert all("1 of 2 pairs of runs differ" in row.remark for row in rows)


def test_each_outage_has_a_row_and_single_failures_do_not_extend_one():
    later = (150, 170, 1, "refused")
    rows = rows_of([THIRD, (97, 98, 10, "timed out"), later], [THIRD, later])
    assert [(row.cells, row.status) for row in rows] == [
        (("✔ 0:30", "✔ 0:30"), "agrees"), (("- 1:37", "-"), "not recorded"), (("✔ 2:30", "✔ 2:30"), "agrees"),
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ([(30, 32, 1, "refused")], [(30, 31, 5, "refused")], "not recorded"),
        ([], [(30, 32, 1, "refused")], "not recorded"),
        ([(30, 31, 5, "refused")], [], "not recorded"),
        ([(30, 32, 5, "refused")], [], "differs"),
    ],
)
def test_brief_failures_never_agree_and_differ_only_if_kubesim_misses_them(real, simulated, status):
    assert [row.status for row in rows_of(real, simulated)] == [status]


def test_brief_failures_of_one_seed_do_not_become_an_agreement():
    brief = (30, 32, 5, "refused")
    report = judged([recording(brief, real=True)], [recording(real=False), recording(brief, real=False)])
    assert report.unchecked == ["a few requests from users fail after step 0"]


def test_the_share_of_a_short_outage_is_listed_as_not_checked():
    rows = rows_of([(30, 38, 1, "refused")], [(30, 38, 3, "timed out")])
    assert [(row.text, row.status) for row in rows][1:] == [
        ("the share and the kind of the failures from users after step 0", "not recorded")
    ]


def with_few_rejections(rejections=6, endpoints=()):
    run = recording((30, 30 + rejections / RATE, 1, "refused"), (31, 80, 1, "timed out"), real=True)
    obj = {"metadata": {"name": "web", "namespace": "default"}, "endpoints": list(endpoints)}
    row = {"t": 30, "verb": "ADDED", "kind": "EndpointSlice", "namespace": "default", "name": "web", "object": obj}
    return replace(run, rows=(*run.rows[:2], row, *run.rows[2:]))


@pytest.mark.parametrize("real", [{"rejections": 0}, {"endpoints": [{"conditions": {"ready": True}}]}])
def test_timeouts_differ_from_rejections_without_any_real_one_or_with_a_ready_endpoint(real):
    (row,) = judged([with_few_rejections(**real)], [recording((30, 80, 1, "refused"), real=False)]).expectations
    assert row.remark.startswith("the requests fail in different ways")


def test_timeouts_after_a_few_rejections_by_a_service_without_endpoints_are_a_known_difference():
    report = judged([with_few_rejections()], [recording((30, 80, 1, "refused"), real=False)])
    (row,) = report.expectations
    assert "Linux rejects at most one connection a second" in row.remark
    assert report.headline == "minikube and kubesim agree, apart from a known difference."
    assert verdict_of([LessonResult("web", report)]).endswith("apart from known differences in 1.")


@pytest.mark.parametrize(("is_strict", "is_real"), [(True, False), (False, True)])
def test_that_difference_counts_with_strict_rules_and_between_real_runs(is_strict, is_real):
    rules = Rules(strict=is_strict)
    runs = [with_few_rejections()], [recording((30, 80, 1, "refused"), real=is_real)]
    assert [row.status for row in judge_lesson(compare_runs(*runs, rules), rules).expectations] == ["differs"]


def test_a_load_without_failures_agrees():
    (row,) = rows_of([], [])
    assert (row.text, row.status) == ("no requests from users failed", "agrees")


@pytest.mark.parametrize(
    ("simulated", "status"),
    [(THIRD, "agrees"), ((30, 80, 4, "timed out"), "not recorded"), ((30, 40, 3, "reset"), "differs")],
)
def test_a_total_differs_only_together_with_an_outage(simulated, status):
    assert rows_of([THIRD], [simulated], load={"failed": {"min": 150}})[-1].status == status


@pytest.mark.parametrize(
    ("real", "status"),
    [
        ({"answered with HTTP 200": 1900}, "agrees"),
        ({"answered with HTTP 200": 1790}, "not recorded"),
        ({"answered with HTTP 200": 1600}, "differs"),
        ({}, "not recorded"),
    ],
)
def test_the_share_of_a_response_is_checked_if_both_sides_have_it(real, status):
    load = {"answers": [{"code": 200, "atLeast": "90%"}]}
    sides = ((True, real), (False, {"answered with HTTP 200": 1820}))
    runs = [[recording(real=is_real, load=load, requests={"sent": [2000], "answers": each})] for is_real, each in sides]
    assert judged(*runs).expectations[-1].status == status


def test_skipped_traffic_is_listed_with_its_reason():
    report = judged([recording(real=True, requests={"skipped": "it has no client"})], [recording(real=False)])
    assert [(row.status, row.remark) for row in report.expectations] == [
        ("not recorded", "not checked: it has no client")
    ]


@pytest.mark.parametrize(
    ("real", "remark", "is_inconclusive"),
    [
        ([(30, 36, 3, "refused")], "confirmed", False),
        ([], "has lost no request, which neither confirms nor contradicts", True),
        ([(0, 6, 1, "refused")], "has lost requests only before any was answered", True),
    ],
)
def test_a_real_loss_confirms_a_counterexample_and_none_is_no_contradiction(real, remark, is_inconclusive):
    simulated = recording((30, 36, 3, "refused"), real=False, lesson=LOST)
    report = judged([recording(*real, real=True, lesson=LOST)], [simulated])
    assert remark in report.expectations[-1].remark
    assert (report.differences, report.is_inconclusive) == ((), is_inconclusive)


def test_a_damaged_row_of_requests_is_named():
    assert fault_of({"t": 0, "requests": {"name": "users", "sent": "many"}}).startswith("`requests` is invalid")


def test_the_report_joins_the_periods_with_the_same_share():
    (lane,) = request_lanes(recording((30, 80, 1, "refused"), real=True).rows)
    assert [tuple(map(each.get, ("from", "to", "failed"))) for each in lane["periods"]] == [
        (0, 30, 0), (30, 80, 500), (80, SECONDS, 0),
    ]  # fmt: skip


def test_the_report_draws_failures_only_from_the_first_to_the_last_one():
    requests = {"sent": [1] * SECONDS, "failed": [(30.5, "refused"), (32.5, "refused")]}
    (lane,) = request_lanes(recording(real=True, requests=requests).rows)
    assert [each for each in lane["periods"] if each["failed"]] == [{"from": 30.5, "to": 33.5, "sent": 3, "failed": 2}]


def test_the_report_has_the_requests_of_both_sides():
    page = compared_page(judged([recording(THIRD, real=True)], [recording(real=False)]))
    datas = json.loads(gzip.decompress(b64decode(re.search('id="data"[^>]*>([^<]+)', page)[1])))
    assert [sum(each["failed"] for each in data["requests"][0]["periods"]) for data in datas] == [167, 0]
