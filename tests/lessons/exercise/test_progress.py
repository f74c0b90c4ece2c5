"""How an exercise reports a student's progress, and errors in the exercise file."""

import asyncio
from collections.abc import Callable
from pathlib import Path

import pytest

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl
from kubesim.lessons.exercise import Exercise, Progress, load_exercise
from kubesim.lessons.exercise.files import judge, read, write_given_files
from kubesim.lessons.exercise.schema import File
from kubesim.lessons.exercise.trial import play_start, trial
from kubesim.scenario import ScenarioError
from kubesim.scenario.setup.nodes import cluster_of

TEXT = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: mine}
spec:
  title: Half of the web is missing
  question: There should be four.
  cluster: {nodes: 1}
  until: 20s
  steps:
    - kubectl: create deployment web --image=nginx --replicas=2
  expect:
    - say: Four are available
      now: {get: deployment/web, where: {status.availableReplicas: 4}}
    - say: Two were all the while
      always: {get: deployment/web, where: {status.availableReplicas: {atLeast: 2}}}
    - say: No Pod was called intruder
      never: {get: pod/intruder}
    - say: Somebody made a ConfigMap
      eventually: {get: configmap/note}
  hints: [Look.]
  solution: [scale deployment/web --replicas=4, create configmap note]
  because: It is so.
"""
Write = Callable[..., Exercise]


@pytest.fixture
def write(tmp_path: Path) -> Write:
    """Loads the text above, with changes."""

    def load(*changes: tuple[str, str]) -> Exercise:
        text = TEXT
        for old, new in changes:
            assert old in text
            text = text.replace(old, new)
        (tmp_path / "exercise.yaml").write_text(text)
        return load_exercise(tmp_path / "exercise.yaml")

    return load


async def begun(exercise: Exercise, files: Path = Path()) -> tuple[SimCluster, Progress]:
    cluster = cluster_of(exercise.start.scenario, 1, exercise.start.folder)
    await cluster.start()
    await play_start(cluster, exercise)
    progress = Progress(cluster, exercise, files)
    await progress.begin()
    return cluster, progress


async def test_intermediate_states_count_when_the_observer_publishes_late(
    write: Write, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A paced loop on a busy machine is never idle, so it does not reach the end of an instant."""
    goal = "    - {say: Never scaled, unchanged: {get: deployment/web, throughout: true}}\n  hints:"
    cluster, progress = await begun(write(("  hints:", goal)))
    with monkeypatch.context() as busy:
        busy.setattr(cluster.sim.loop, "call_at_end_of_instant", lambda *_: None)
        for line in (
            "scale deployment/web --replicas=1",
            "run intruder --image=nginx",
            "create configmap note",
            "delete configmap/note pod/intruder --wait=false",
            "scale deployment/web --replicas=2",
        ):
            await Kubectl(cluster.client, Path()).run(line)
            await asyncio.sleep(40)
    _, always, never, eventually, unchanged = await progress.results()
    assert (always.lost, never.lost, eventually.holds, unchanged.lost) == (True, True, True, True)
    await cluster.stop()


async def test_a_goal_that_allows_no_object_counts_those_that_miss_it(write: Write) -> None:
    goal = "    - {say: No Pod runs, now: {get: pods, where: {status.phase: Running}, count: 0}}\n  hints:"
    cluster, progress = await begun(write(("  hints:", goal)))
    assert (await progress.results())[-1].found == "pods that miss this goal: 2 of 2"
    await cluster.stop()


async def test_intermediate_states_count_and_cannot_be_undone(write: Write) -> None:
    cluster, progress = await begun(write())
    results = await progress.results()
    assert [result.holds for result in results] == [False, True, True, False]
    assert [result.seen for result in results] == ["availableReplicas: 2", "", "", ""]
    await cluster.kubectl.run("scale deployment/web --replicas=0")
    await cluster.kubectl.run("run intruder --image=nginx")
    await cluster.kubectl.run("create configmap note")
    await cluster.run_for(40)
    await cluster.kubectl.run("delete pod/intruder configmap/note")
    await cluster.kubectl.run("scale deployment/web --replicas=4")
    await cluster.run_for(40)
    results = await progress.results()
    assert [result.holds for result in results] == [True, False, False, True]
    assert [result.lost for result in results] == [False, True, True, False]
    assert not progress.was_solved
    await cluster.stop()


async def test_a_trial_detects_a_solved_initial_state_and_a_failing_solution(write: Write) -> None:
    assert await trial(write()) == []
    wrong = write(("replicas=4, create", "replicas=3, create"))
    where = wrong.start.locate("spec", "expect", 0)
    assert await trial(wrong) == [f"{where}: expect.0: not solved: Four are available: status.availableReplicas: 3"]
    solved = write(("--replicas=2\n", "--replicas=4\n"), ("eventually: {get: configmap/note}", "now: {get: nodes}"))
    assert await trial(solved) == ["the initial state already satisfies its goals, at least for a moment"]
    (refused,) = await trial(write(("create configmap note]", "create configmap note, delete pod/nobody]")))
    assert refused.startswith('"kubectl delete pod/nobody" failed: ')


ANSWERED = """\
    - say: The answer names the address of the oldest Pod
      file: {path: answer.txt, contains: [The address is, {get: pod/first, field: status.podIP}]}
      points: 2
    - say: A manifest would make a Pod without privileges
      file:
        path: pods/safe.yaml
        where: {kind: Pod, "spec.containers[0].securityContext.privileged": false}
  hints: [Look.]
  files: {answer.txt: [The address is, {get: pod/first, field: status.podIP}], pods/safe.yaml: "{kind: Pod}"}
"""


def test_student_files_are_not_symlinks_or_overwritten(tmp_path: Path) -> None:
    assert write_given_files({"mine/a.txt": "first", "teacher.txt": "all answers"}, tmp_path) == []
    assert write_given_files({"a.txt": "second"}, tmp_path / "mine") == ["a.txt"]
    (tmp_path / "mine" / "b.txt").symlink_to(tmp_path / "teacher.txt")
    assert [read(tmp_path / "mine", name) for name in ("a.txt", "b.txt")] == ["first", None]


async def test_goals_can_check_the_files_of_the_student(write: Write, tmp_path: Path) -> None:
    """The correct answer differs between clusters, and a manifest does not have to be applied."""
    first = ("create deployment web --image=nginx --replicas=2", "run first --image=nginx")
    exercise = write(("  hints: [Look.]\n", ANSWERED), first)
    cluster, progress = await begun(exercise, tmp_path)
    address, manifest = tmp_path / "answer.txt", tmp_path / "pods" / "safe.yaml"
    found = (await progress.results())[-2:]
    assert [result.seen for result in found] == [
        f"there is no file {name} in {tmp_path}" for name in exercise.spec.files
    ]
    assert found[0].points == 2
    pod = cluster.get(PODS, "default/first")
    assert pod is not None
    address.write_text(f"The address  is\n{pod.object['status']['podIP']}\n")
    manifest.parent.mkdir()
    manifest.write_text("kind: [")
    found = (await progress.results())[-2:]
    assert [(result.holds, result.seen) for result in found] == [
        (True, ""),
        (False, "pods/safe.yaml is not valid YAML, see line 1"),
    ]
    manifest.write_text("kind: Pod\nspec: {containers: [{securityContext: {privileged: false}}]}")
    assert (await progress.results())[-1].holds
    await cluster.stop()


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ("  hints: [Look.]\n", "", "line 4: spec.hints: this field is required"),
        ("now: {get: deployment/web, where", "now: {get: deploymnt/web, where", 'did you mean "deployment"?'),
        ("status.availableReplicas: 4", "status.availabel: 4", "line 13: expect.0.now.where: status.availabel"),
        (
            "eventually: {get: configmap/note}",
            "",
            "a goal must have exactly one of now, eventually, always, never, unchanged, request, access, file, command",
        ),
        ("[scale deployment/web", "[scael deployment/web", 'line 21: solution.0: "scael'),
        ("kind: Exercise", "kind: Scenario", "line 2: kind: expected 'Exercise'"),
    ],
)
def test_an_error_in_an_exercise_file_has_a_line_and_a_message(write: Write, old: str, new: str, told: str) -> None:
    with pytest.raises(ScenarioError) as error:
        write((old, new))
    assert told in str(error.value)


@pytest.mark.parametrize(
    ("fields", "right", "wrong"),
    [
        ({"contains": "web-1", "lacks": ["web", "web-1", ""]}, "web-1\n", "web-1 web"),
        ({"contains": "web", "lacks": ["web", "web-1"]}, "web", "web-1"),
        ({"contains": "nginx", "lacks": ":latest"}, "nginx:1.28", "nginx:latest"),
        ({"contains": "1"}, "1 Pod on node-2", "0, they stay on node-1"),
        ({"contains": "5"}, "5.0", "4.5"),
        ({"contains": "4"}, "4.", "4.5\n"),
        ({"contains": "3"}, "It is 3.", "It is 13."),
        ({"contains": ["80", "443"]}, "80,443", "8080,443"),
        ({"contains": "404"}, "12:00 GET /a 404", "12:00 GET /a 4040"),
        ({"contains": "5", "lacks": ["4", "6"]}, "5", "4 or 5"),
        ({"where": {"spec.hostPID": {"not": True}}}, "spec: {}", "spec: {hostPID: true}\n---\n"),
        ({"where": {"kind": "Pod"}}, "{kind: List, items: [{kind: Pod}]}", "{kind: List, items: 3}"),
        ({"where": {"items[0].kind": "Pod"}}, "{kind: List, items: [{kind: Pod}]}", "kind: Pod"),
    ],
)
def test_a_file_goal_accepts_only_the_right_text(fields: dict[str, object], right: str, wrong: str) -> None:
    goal = File.model_validate({"path": "a", **fields})
    assert [judge(goal, {"a": text}.get, {})[0] for text in (right, wrong)] == [True, False]


def test_the_manifests_of_an_exercise_may_have_any_suffix_and_encoding(write: Write, tmp_path: Path) -> None:
    (tmp_path / "manifests").mkdir()
    files = dict.fromkeys(("a.yaml", "b.yml", "manifests/c.json"), "kind: Pod\n")
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-16")
    assert write().manifests() == {**files, "exercise.yaml": TEXT}


async def test_an_invalid_value_in_a_file_of_the_solution_fails_only_the_test(write: Write) -> None:
    exercise = write(("  because:", "  files: {a.txt: {get: podd/a, field: spec.nodeName}}\n  because:"))
    with pytest.raises(ScenarioError, match=r"line 22: files\.a\.txt"):
        await trial(exercise)
