"""The written stops as narration: in a terminal, on a served cluster, and in a page's log."""

import io
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.inspect.narrate import narrate
from kubesim.cli.learn.run import run
from kubesim.cluster import SimCluster
from kubesim.history.recording import decode_lines
from kubesim.scenario import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.teaching.commentary import LiveCommentary
from kubesim.serve.control.scenario_player import Player
from kubesim.web.run_data import data_of

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 20s
  cluster: {nodes: 1}
  steps:
    - kubectl: run a --image=nginx
      stops:
        - {title: A, say: No Pod exists., ask: "First?"}
        - {title: B, see: created pod, after: 5s, say: "Pod {pod} **runs**.", note: A note., ask: "Second?"}
        - {title: C, after: 5s, say: It still runs., ask: "Third?"}
    - at: 10s
      kubectl: delete pod a --wait=false
      stops: [{title: D, see: deleted pod, all: true, say: "You deleted {pods:#Pod}."}]
"""
TEXTS = [
    "No Pod exists.",
    "kubectl run a --image=nginx",
    "Pod a runs. A note.",
    "It still runs.",
    "kubectl delete pod a --wait=false",
    "You deleted 1 Pod.",
]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    (tmp_path / "scenario.yaml").write_text(SCENARIO)
    return tmp_path / "scenario.yaml"


def texts_in(output: str) -> list[str]:
    return [text for line in output.splitlines() for text in TEXTS if line.endswith(f"  {text}")]


@pytest.mark.parametrize("options", ["--tell story", "--all", "--tell story --speed 1000"])
def test_the_narration_has_each_stop_at_its_place(path: Path, options: str) -> None:
    assert texts_in(CliRunner().invoke(run, [str(path), *options.split()]).output) == TEXTS


def test_a_recording_is_narrated_with_its_stops(path: Path) -> None:
    assert texts_in(CliRunner().invoke(narrate, [str(path)]).output) == TEXTS


def test_a_scenario_with_a_second_text_is_narrated_with_only_that(path: Path) -> None:
    path.write_text(SCENARIO.replace("- at: 10s", "- at: 10s\n      say: The second text."))
    for command in (run, narrate):
        output = CliRunner().invoke(command, [str(path), "--tell", "story"]).output
        assert texts_in(output) == [text for text in TEXTS if text.startswith("kubectl")]
        assert "The second text." in output


def test_the_text_of_a_step_without_stops_is_narrated_beside_the_stops(path: Path) -> None:
    path.write_text(SCENARIO + "    - {at: 15s, say: The last word.}\n")
    for command in (run, narrate):
        output = CliRunner().invoke(command, [str(path), "--tell", "story"]).output
        assert texts_in(output) == TEXTS
        assert "The last word." in output


async def test_a_refused_command_ends_only_the_lesson_of_a_served_cluster(path: Path, cluster: SimCluster) -> None:
    player = Player(cluster, lambda: cluster.run_for(0), lambda *_, **__: None)
    await player.play_first(load_scenario(path, ["steps.1.kubectl=delete pod b"]))
    assert player.sheet()["end"].startswith("The lesson stopped")


async def test_the_log_of_a_page_has_the_stops_and_their_questions(path: Path, cluster: SimCluster) -> None:
    recording = io.BytesIO()
    await ScenarioRun(load_scenario(path), lambda _: None, trace_to=recording, cluster=cluster).play()
    lines = data_of(decode_lines(recording.getvalue().splitlines()))["lines"]
    assert [line["text"] for line in lines if line["style"] in ("say", "step")] == TEXTS
    assert [line["ask"]["question"] for line in lines if "ask" in line] == ["First?", "Second?", "Third?"]


async def test_a_served_cluster_pauses_at_a_question_before_the_next_command(path: Path, cluster: SimCluster) -> None:
    began = cluster.sim.clock.now()
    asked = []

    async def pause() -> None:
        sheet = player.sheet()
        asked.append(
            (round(cluster.sim.clock.now() - began), sheet["lines"][-1]["text"], sheet["question"]["question"])
        )

    player = Player(cluster, pause, lambda *_, **__: None)
    player.is_watched = lambda: True
    await player.play(load_scenario(path))
    assert asked == [(0, TEXTS[0], "First?"), (5, TEXTS[2], "Second?"), (10, TEXTS[3], "Third?")]
    assert [line["text"] for line in player.sheet()["lines"] if line["style"] in ("say", "step")] == TEXTS


async def test_a_stop_with_within_does_not_wait_for_the_end_of_its_step(path: Path, cluster: SimCluster) -> None:
    commands = "[run a --image=nginx, run b --image=nginx, wait pod/a --for=condition=Ready, run c --image=nginx]"
    stop = "{title: A, see: created pod, all: true, within: 100ms, say: '{pods:#Pod}.'}"
    loaded = load_scenario(path, [f"steps=[{{kubectl: {commands}, stops: [{stop}]}}]"])
    played = ScenarioRun(loaded, lambda _: None, cluster=cluster)
    told = []
    await LiveCommentary(loaded, lambda line: told.append((int(played.now), line.text))).play(played)
    assert told == [(0, "2 Pods.")]


async def test_an_instant_that_takes_time_on_a_served_cluster_stays_one(path: Path, cluster: SimCluster) -> None:
    recording = io.BytesIO()
    stop = "{title: A, after: 0s, mark: pod/a, say: 'Pod {marked} exists.'}"
    loaded = load_scenario(path, [f"steps.0.stops=[{stop}]"])
    await ScenarioRun(loaded, lambda _: None, trace_to=recording, cluster=cluster).play()
    commentary = LiveCommentary(loaded, lambda _: None)
    for number, row in enumerate(decode_lines(recording.getvalue().splitlines())):
        commentary.add(row | {"t": row["t"] + number / 10_000})
    assert commentary.take_lines(is_complete=True)[0].text == "Pod a exists."


@pytest.mark.parametrize("option", ["--no-ask", "--quiet", "--all"])
def test_an_omitted_stop_fails_only_a_strict_run(path: Path, option: str, capsys: pytest.CaptureFixture[str]) -> None:
    def exit_code(*options: str) -> int:
        return run.main([str(path), option, *options], standalone_mode=False)

    assert exit_code("--strict") == 0
    path.write_text(SCENARIO.replace("{pod}", "{pdo}"))
    assert (exit_code(), exit_code("--strict")) == (0, 1)
    assert capsys.readouterr().err.endswith("--seed 1 --strict\n")


async def test_a_fault_on_a_deleted_node_ends_only_the_lesson(path: Path, cluster: SimCluster) -> None:
    await cluster.remove_node("node-1")
    player = Player(cluster, lambda: cluster.run_for(0), lambda *_, **__: None)
    await player.play_first(load_scenario(path, ["steps.0.fault={crash: node-1}"]))
    assert player.sheet()["end"].startswith('The lesson stopped: unknown fault target "node-1"')
