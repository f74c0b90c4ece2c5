"""The lessons with crashing containers, compared with a v1.36 kubelet. Its times replace those in a recording.

That kubelet repeats a failed sync after the rest of the back-off, at most 60 s, times 1 to 1.5 (`completeWork` in
pod_workers.go). A sync reports the status first, so CrashLoopBackOff appears only at the second sync after a crash.
"""

import gzip
from bisect import bisect_right
from datetime import datetime, timedelta

import pytest

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.compare.scenarios.recordings import SUFFIX, run_directories, save_recording, shipped_recordings
from kubesim.compare.scenarios.simulating import compare_with_simulation
from kubesim.history.compare.pair import Rules
from kubesim.scenario import library, load_scenario

POLL_SECONDS = 0.5  # The kubelet looks at its queue once a second.
START_SECONDS = 0.5


def doubling(restarts):
    return min(10 * 2 ** (restarts - 1), 300)


def state_changes(rows):
    """When the first Pod's container first has each restart count and state."""
    pods = [row for row in rows if row.get("kind") == "Pod" and row["namespace"] == "default"]
    changes = {}
    for row in pods:
        if row["name"] == pods[0]["name"] and not field(row["object"], "metadata.deletionTimestamp"):
            for status in field(row["object"], "status.containerStatuses") or ():
                changes.setdefault((status["restartCount"], next(iter(status["state"]))), row["t"])
    return changes


def sync_times(back_off, jitter):
    """The seconds from a crash to each further sync. The last one restarts the container."""
    now = 0
    while now < back_off:
        now += min(back_off - now, 60) * jitter + POLL_SECONDS
        yield now


def retimed(rows, back_off, jitter, until):
    """Moves each change before `until` together with the last state change of the container."""
    changes = state_changes(rows)
    delays = {0: 0}
    for (restarts, state), time in changes.items():
        after_crash = restarts if state == "waiting" else restarts - 1
        crash = changes.get((after_crash, "terminated"))
        if after_crash > 0 and crash is not None and (state == "waiting" or time == first_time_of(changes, restarts)):
            syncs = list(sync_times(back_off(after_crash), jitter))
            moved_crash = crash + delays[max(each for each in delays if each <= crash)]
            delays[time] = moved_crash + (syncs[0] if state == "waiting" else syncs[-1] + START_SECONDS) - time
    starts = sorted(delays)
    for row in rows:
        if "verb" in row and not row.get("initial") and 0 <= row["t"] < until:
            delay = delays[starts[bisect_right(starts, row["t"]) - 1]]
            row["t"] = round(min(row["t"] + delay, until - 0.001), 3)
            for status in field(row["object"], "status.containerStatuses") or ():
                if running := status["state"].get("running"):
                    started = datetime.fromisoformat(running["startedAt"]) + timedelta(seconds=delay)
                    running["startedAt"] = started.strftime("%Y-%m-%dT%H:%M:%SZ")
    return sorted(rows, key=lambda row: row["t"])


def first_time_of(changes, restarts):
    return min(time for (count, _), time in changes.items() if count == restarts)


def compare(directory, name, back_off, jitter, until):
    rows = [json_codec.loads(line) for line in gzip.decompress(shipped_recordings()[name].read_bytes()).splitlines()]
    rows = [row for row in rows if "line" not in row and "record" not in row and row.get("kind") != "Event"]
    real, simulated = run_directories(directory)
    lines = (json_codec.dumps(row) + b"\n" for row in retimed(rows, back_off, jitter, until))
    save_recording(real / f"1{SUFFIX}", b"".join(lines))
    return compare_with_simulation(load_scenario(library()[name]), real, simulated, Rules())


@pytest.mark.parametrize("jitter", [1, 1.25, 1.45])
@pytest.mark.parametrize(("name", "until"), [("crash-loop", 480), ("forbidden", 120), ("memory-leak", 240)])
def test_a_lesson_does_not_differ_from_a_newer_kubelet(tmp_path, name, until, jitter) -> None:
    report = compare(tmp_path, name, doubling, jitter, until)
    assert report.status in ("agrees", "explained")
    assert not report.unchecked


def test_the_maximum_back_off_may_be_reported_more_than_a_minute_after_the_crash(tmp_path) -> None:
    row = compare(tmp_path, "crash-loop", doubling, 1.45, 480).expectations[2]
    assert row.status == "explained"
    assert row.a.at - row.a.cause_at == pytest.approx(87.5, abs=0.01)


def test_a_back_off_that_never_grows_differs(tmp_path) -> None:
    report = compare(tmp_path, "crash-loop", lambda _: 10, 1.25, 480)
    assert report.status == "differs"
    assert report.expectations[1].status == "differs"
