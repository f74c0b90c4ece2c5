"""The traffic of a replay, in virtual time. A fake takes the place of the client Pod."""

import asyncio
import io

import pytest

from kubesim.compare.real_cluster.in_pod.client import ClientError
from kubesim.compare.real_cluster.in_pod.plan import ProgramPlan
from kubesim.compare.real_cluster.in_pod.senders import Senders
from kubesim.compare.real_cluster.plan import Plan
from kubesim.compare.real_cluster.real_run import RealRun
from kubesim.history.recording import decode_lines
from kubesim.history.recording.requests import recorded_requests
from kubesim.scenario import load_scenario

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 60s
  traffic: [{name: users, to: web, at: 20s, until: 40s, rate: 1, failed: {max: 0}}]
  steps:
    - kubectl: run blue --image=nginx:1.27 --labels=colour=blue
    - {at: 10s, kubectl: get pods}
"""
COUNTEREXAMPLE = "counterexample={property: no loss, state: {Traffic/users: {failed: 7}}}"
BY_BLUE = "traffic.0.answers=[{selector: colour=blue}]"


class FakePod:
    """It sends a request each second. The first of them have the fields of `first`."""

    def __init__(self, *first, pod="", fails_at=""):
        self.first, self.pod, self.fails_at = first, pod, fails_at
        self.times = {}

    async def start(self, node, settings):
        self.host = settings["target"]["host"]
        await self.ask("create")

    async def ask(self, command):
        if command == self.fails_at:
            raise ClientError("it is broken")
        now = self.times.setdefault(command, asyncio.get_running_loop().time())
        if command != "results":
            return {"seconds": now - self.times.get("start", now), "pending": 0}
        usual = {"late": 0, "latency": 0.01, "failure": "", "status": 200, "pod": self.pod, "texts": [""]}
        count = round(self.times["stop"] - self.times["start"])
        return [usual | {"sent": number} | [*self.first, *[{}] * count][number] for number in range(count)]


@pytest.fixture
def replay(cluster, tmp_path):
    async def replay(pod, *overrides, hold_seconds=0, rows=None):
        (tmp_path / "scenario.yaml").write_text(SCENARIO)
        loaded = load_scenario(tmp_path / "scenario.yaml", overrides)
        plan = Plan([], {}, [], programs=ProgramPlan(Senders({"users": "node-1"}, {})))
        recording = io.BytesIO()
        run = RealRun(loaded, plan, lambda _: None, cluster, None, trace_to=recording, everything=False)
        run.before_step = lambda number: asyncio.sleep(hold_seconds if number == 1 else 0)
        await run.prepare_traffic(lambda _: pod, lambda name: f"real-{name}")
        result = await run.play()
        cluster.sim.trace.doubts.clear()
        rows = [] if rows is None else rows
        rows += decode_lines(recording.getvalue().splitlines())
        return result, recorded_requests(rows)["users"]

    return replay


async def test_the_requests_are_counted_recorded_and_checked(replay):
    pod = FakePod({"failure": "refused", "status": 0}, {"status": 503})
    result, recorded = await replay(pod)
    assert pod.host == "web.real-default.svc"
    assert (sum(recorded.sent), recorded.answered) == (20, 18)
    assert [(round(at), kind) for at, kind in recorded.failed] == [(20, "refused"), (21, "HTTP 503")]
    assert result.has_failed


async def test_a_load_moves_with_a_step_that_waits_for_the_cluster(replay):
    result, recorded = await replay(FakePod(), hold_seconds=25)
    assert (round(recorded.at), round(recorded.until)) == (45, 65)
    assert result.ok


@pytest.mark.parametrize(
    ("pod", "reason"),
    [
        *((FakePod(fails_at=command), "it is broken") for command in ("create", "start", "stop", "results")),
        (FakePod({"late": 3}), "its client sent a request 3 s late, because its node was too busy"),
    ],
)
async def test_a_client_that_does_not_work_gives_no_verdict(replay, pod, reason):
    result, recorded = await replay(pod)
    assert (recorded.skipped, recorded.sent) == (reason, [])
    assert result.is_undecided


@pytest.mark.parametrize(("pod", "answers"), [("blue", {"answered by Pods with colour=blue": 20}), ("", {})])
async def test_a_selector_is_checked_only_if_the_responses_name_their_pods(replay, pod, answers):
    result, recorded = await replay(FakePod(pod=pod), BY_BLUE)
    assert recorded.answers == answers
    assert len(result.judged) == 1 + len(answers)


async def test_any_lost_request_confirms_a_counterexample(replay):
    result, recorded = await replay(FakePod({}, {"failure": "timed out"}), COUNTEREXAMPLE, "traffic.0.failed=null")
    assert result.has_failed
    assert round(recorded.until) == 60


async def test_a_load_of_a_counterexample_begins_before_the_step_of_its_instant(replay):
    _, recorded = await replay(FakePod(), COUNTEREXAMPLE, "traffic.0.at=10.0005s")
    assert (round(recorded.at), round(recorded.until)) == (10, 62)


@pytest.mark.parametrize(
    ("later", "fails_at", "times"),
    [("at: 10s", "", [12, 12]), ("at: 10.5s, meanwhile: true", "", [12, 12.5]), ("at: 10s", "create", [10, 10])],
)
async def test_a_head_start_keeps_the_order_and_the_distance_of_the_steps(replay, later, fails_at, times):
    steps = f"steps=[{{at: 10s, kubectl: get pods}}, {{{later}, say: Later}}]"
    await replay(FakePod(fails_at=fails_at), COUNTEREXAMPLE, "traffic.0.at=10s", steps, rows=(rows := []))
    assert [(row["n"], round(row["t"], 1)) for row in rows if "step" in row] == list(enumerate(times))


async def test_a_counterexample_starts_its_load_only_after_an_earlier_command_has_finished(replay):
    waits = "steps.1={at: 10s, kubectl: wait pod/blue --for=delete --timeout=25s, mayFail: true}"
    _, recorded = await replay(FakePod(), COUNTEREXAMPLE, waits)
    assert round(recorded.at) == 35


@pytest.mark.parametrize("first", [{}, {"failure": "refused"}])
async def test_a_run_without_a_loss_after_its_first_response_does_not_decide_a_counterexample(replay, first):
    result, _ = await replay(FakePod(first), COUNTEREXAMPLE, "traffic.0.failed=null")
    assert result.is_undecided
    assert "neither confirms nor contradicts" in result.doubts[0].reason
