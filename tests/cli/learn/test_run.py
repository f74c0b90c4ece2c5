"""`kubesim run`: its output and exit codes."""

import gzip
import json
from typing import Any

import pytest

from kubesim.cli.learn import running
from kubesim.cli.shared import many_nodes
from kubesim.sim import Mode


def test_a_scenario_whose_expectations_are_met_exits_with_0(call: Any, files: Any) -> None:
    done = call("run", files.scenario)
    assert (done.code, done.err) == (0, "")
    assert "✔ the Pod runs" in done.out
    assert "1 of 1 expectations met (0:10 minutes of virtual time in" in done.out


@pytest.mark.parametrize(
    ("nodes", "numpy", "is_advised"), [(200, None, True), (199, None, False), (200, "there", False)]
)
def test_a_large_cluster_without_numpy_suggests_installing_it(
    call: Any, files: Any, monkeypatch: pytest.MonkeyPatch, nodes: int, numpy: str | None, is_advised: bool
) -> None:
    monkeypatch.setattr(many_nodes, "find_spec", lambda _: numpy)
    done = call("run", files.scenario, "--quiet", "--set", f"cluster.nodes={nodes}")
    assert done.code == 0
    assert ('"numpy>=' in done.err) == is_advised


def test_a_directory_with_a_scenario_yaml_can_be_run(call: Any, files: Any) -> None:
    assert call("run", str(files.folder), "--quiet").code == 0


def test_quiet_prints_only_the_verdicts(call: Any, files: Any) -> None:
    lines = call("run", files.scenario, "--quiet").out.strip().splitlines()
    assert [line.strip().split(" (")[0] for line in lines if line][-1] == "1 of 1 expectations met"
    assert "✔ the Pod runs" in lines[0]
    assert len(lines) == 3


def test_all_also_prints_routine_events(call: Any, files: Any) -> None:
    told, everything = call("run", files.scenario).out, call("run", files.scenario, "--all").out
    assert "Lease" not in told
    assert "Scheduled:" in everything
    assert len(everything.splitlines()) > len(told.splitlines())


def test_a_failed_expectation_exits_with_1_and_prints_the_reason(call: Any, files: Any) -> None:
    files.change("scenario.yaml", "status.phase: Running", "status.phase: Succeeded")
    done = call("run", files.scenario, "--seed", "4", "--set", "until=11s")
    assert done.code == 1
    assert "✘ the Pod runs" in done.out
    assert "expected: eventually pod/hello where status.phase is Succeeded, between 0 s and 8 s" in done.out
    assert "seen at 0:08.000: 1 of 1 match" not in done.out
    assert "0 of 1 match; hello has status.phase=Running" in done.out
    last = done.out.partition("The last events before that:")[2]
    assert "Pod hello is Running" in last
    assert "crash node-1" not in last, "what came later is no reason"
    assert f"To reproduce it: kubesim run {files.scenario} --seed 4 --set until=11s" in done.err


def test_a_step_whose_when_condition_is_never_met_exits_with_1(call: Any, files: Any) -> None:
    files.change("scenario.yaml", "at: 9s", "when: {get: pod/nobody}")
    done = call("run", files.scenario)
    assert done.code == 1
    assert "line 13: steps.1.when: a step waited until the end of the run for pod/nobody" in done.err
    assert "To reproduce it: kubesim run" in done.err


def test_the_seed_option_overrides_the_seed_of_the_scenario(call: Any, files: Any) -> None:
    assert "Mine (seed 9)" in call("run", files.scenario, "--seed", "9").out


def test_a_trace_is_json_lines_and_compressed_on_demand(call: Any, files: Any) -> None:
    plain, packed = files.folder / "run.jsonl", files.folder / "run.jsonl.gz"
    assert call("run", files.scenario, "--trace", str(plain), "--quiet").code == 0
    assert call("run", files.scenario, "--trace", str(packed), "--quiet").code == 0
    rows = [json.loads(line) for line in plain.read_text().splitlines()]
    assert rows[0]["meta"]["scenario"]["name"] == "mine"
    assert rows[-1]["end"] is True
    assert {row["kind"] for row in rows if "kind" in row} >= {"Node", "Pod", "Event"}
    assert gzip.decompress(packed.read_bytes()) == plain.read_bytes()


def test_speed_paces_the_run_once_the_cluster_has_booted(
    call: Any, files: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    modes: list[tuple[Mode, float]] = []
    original = running.run_scenario

    async def watched(*arguments: Any, on_cluster: Any, **options: Any) -> Any:
        def hook(cluster: Any) -> None:
            cluster.on_booted.append(lambda: modes.append((cluster.sim.loop.mode, 0.0)))
            on_cluster(cluster)
            cluster.on_booted.append(lambda: modes.append((cluster.sim.loop.mode, cluster.sim.loop.speed)))

        return await original(*arguments, on_cluster=hook, **options)

    monkeypatch.setattr(running, "run_scenario", watched)
    call("run", files.scenario, "--speed", "20", "--quiet", "--set", "until=8s", "--set", "steps=[{say: x}]")
    assert modes == [(Mode.VIRTUAL, 0.0), (Mode.PACED, 20.0)]


@pytest.mark.parametrize("kind", ["always", "never", "eventually", "stays"])
def test_an_expectation_that_begins_after_the_end_fails_with_the_reason(call: Any, files: Any, kind: str) -> None:
    files.change("scenario.yaml", "eventually:", f"{kind}:")
    files.change("scenario.yaml", "by: 8s", "from: 20m")
    done = call("run", files.scenario, "--quiet")
    assert (done.code, done.out.count("✘ the Pod runs")) == (1, 2)
    assert "the run ended before `from`" in done.out
