"""From the rows of a recording to its stops."""

import pytest

from kubesim.presentation.stops.listing import list_moments
from kubesim.presentation.stops.storyboard import Storyboard, stops_of
from kubesim.scenario import ScenarioError, find_scenario, load_scenario
from tests.presentation.stops.lessons import rows_of
from tests.presentation.stops.rows import end, line, record, said, step, stop, streamed, write


def test_a_missing_value_omits_its_stop_and_no_other():
    written = [stop("request", "{missing}"), stop("request", "{code}")]
    stops, warnings = said([step(0, stops=written), record(1), record(2, code=404), end(9)])
    assert stops == [(2, "404")]
    assert warnings[0].startswith("steps.0.stops.0 is omitted: unknown value {missing} (it has ")


def test_a_moment_without_an_object_has_no_names():
    assert said([step(0, stops=[stop("request", "{names}")]), record(1), end(9)])[0] == []


def test_an_omitted_stop_still_chooses_the_figure_of_the_next_ones():
    written = [stop("fault", figure="node-failure"), stop("request", "{grace}")]
    ((only,), _) = stops_of([step(0, stops=written), record(1), end(9)])
    assert (only.figure, only.words.say) == ("node-failure", "50")


def test_a_stop_that_matches_the_recovery_instead_of_the_failure_is_omitted():
    """With two nodes, 3 of 6 endpoints fail. So 4 are ready only when the replacements start."""
    rows = rows_of(find_scenario("node-failure"), "cluster.nodes=2")
    written = [
        stop("endpoints_counted", "The Service loses two endpoints.", where={"ready": {"oneOf": [4, 5]}}),
        stop("node_tainted node", where={"effect": "NoExecute"}),
        stop("deleted pod", "{pods} are evicted.", all=True),
    ]
    stops, warnings = said([row | {"stops": written if row["n"] else []} if "step" in row else row for row in rows])
    assert [text.count(",") for _, text in stops] == [1], "only the eviction of three Pods"
    assert [each.partition(" is")[0] for each in warnings] == ["steps.1.stops.0", "steps.1.stops.1"]


def test_a_stop_shows_only_the_output_that_its_command_has_printed_by_then():
    printed = [line(1, "kubectl drain", "step"), record(1), line(1, "cordoned", "output"), line(9, "drained", "output")]
    ((only,), _) = stops_of([step(0, stops=[stop("request", output=True)]), *printed, end(20)])
    assert (only.command, only.output) == ("kubectl drain", ["cordoned"])


def test_a_stop_at_the_start_of_a_step_shows_the_output_of_that_step():
    first = [step(0, stops=[]), line(0, "kubectl create", "step")]
    second = [step(5, 1, stops=[stop(output=True)]), line(5, "kubectl get", "step"), line(5, "web-1", "output")]
    ((only,), _) = stops_of([*first, *second, end(20)])
    assert (only.seconds, only.command, only.output) == (5, "kubectl get", ["web-1"])


def test_a_recording_with_narration_has_at_least_one_stop():
    assert said([step(0, stops=[]), line(0, "Hello."), end(90)]) == ([(90, "The run ends after 1 min 30 s.")], [])
    assert said([{"t": 0, "meta": {}}]) == ([], [])


def test_every_line_belongs_to_one_stop_or_remains_at_the_end():
    rows = [step(0, stops=[stop("request")]), line(1, "before"), record(2), line(3, "after"), end(9)]
    (((_, only),), storyboard) = streamed(rows)
    assert [[each.text for each in lines] for lines in (only.lines, storyboard.lines)] == [["before"], ["after"]]


def test_the_times_of_initial_objects_do_not_advance_the_run():
    storyboard = Storyboard(draws=False)
    for row in (write(30, 1, initial=True), step(0, stops=[stop(after=5)])):
        storyboard.add(row)
    assert storyboard.take() == []


def test_due_says_when_the_next_stop_becomes_certain_without_further_rows():
    storyboard = Storyboard(draws=False)
    storyboard.add(step(0, stops=[stop(after=300)]))
    times = []
    while not storyboard.take():
        times.append(round(storyboard.due))
        storyboard.advance(storyboard.due + 0.01)
    assert (times, storyboard.due) == ([1, 301], None)


@pytest.mark.parametrize("name", ["node-failure", "drain"])
def test_a_live_run_has_the_same_stops_and_frames_as_its_recording(name):
    rows = rows_of(find_scenario(name))
    found, storyboard = streamed(rows, draws=True)
    assert storyboard.with_common_layouts([each for _, each in found]) == stops_of(rows)[0]


SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: x}
spec:
  title: x
  until: 1m
  steps:
    - at: 0s
      stops:
        - {title: First, say: Text.}
        - {title: Second, %s}
"""


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ("say: x, see: pod_bond", "pod_bound"),
        ("say: x, see: created nothing", "nothing"),
        ("say: x, see: created, where: {name: {bigger: 1}}", "bigger"),
        ("say: x, see: deleted Pod web", "deleted pod/web"),
        ("say: x, where: {name: a}", "where and all require see"),
        ("say: x, figure: clutser", "cluster"),
        ("say: x, mark: timer", "cluster has"),
        ("say: '{count'", "a brace is not part of a placeholder"),
        ("say: x, ask: {question: x, choices: [a, 'b}']}", "a brace is not part of a placeholder"),
        ("say: x, ask: {question: '{name}', after: 1s}", "cannot have placeholders"),
        ("note: x", "say"),
        ("say: x, show: [requets]", "unknown panel 'requets'"),
        ("say: x, show: [requests, memory]", "3 objects and one panel"),
        ("say: x, show: [pod/a, pod/b, pod/c, pod/d]", "3 objects and one panel"),
        ("say: x, ask: {question: '{pod}', answer: x, after: 0s}", "cannot have placeholders"),
    ],
)
def test_an_invalid_stop_is_rejected_with_its_line(tmp_path, fields, problem):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO % fields, encoding="utf-8")
    with pytest.raises(ScenarioError, match=rf"line 11: .*steps\.0\.stops\.1.*{problem}"):
        load_scenario(path)


@pytest.mark.parametrize("written", [[stop("request")], None])
def test_a_stop_does_not_show_the_command_of_an_earlier_step(written):
    rows = [step(0, stops=[]), line(0, "kubectl apply", "step"), step(5, 1, written), line(5, "Text."), record(5)]
    assert [each.command for each in stops_of([*rows, end(9)])[0]] == [""]


def test_an_unknown_figure_is_reported_only_where_it_is_written(tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO.replace("First", "First, figure: clutser") % "say: x, mark: etcd", encoding="utf-8")
    with pytest.raises(ScenarioError) as raised:
        load_scenario(path)
    assert str(raised.value).count("unknown figure") == 1


def test_a_stop_that_names_an_object_that_never_exists_is_shown_with_a_warning():
    rows = rows_of(find_scenario("quota"), "steps.0.stops.0.show=[resourcequota/taem, deployment/web]")
    stops, warnings = stops_of(rows)
    assert stops[0].shown == ("resourcequota/taem", "deployment/web")
    assert warnings == ["steps.0.stops.0: resourcequota/taem does not exist at any time of the run"]


def test_a_stop_can_show_the_output_of_an_earlier_step():
    command = [line(0, "kubectl get pods", "step"), line(0, "NAME", "output")]
    ((only,), _) = stops_of([step(0, stops=[]), *command, step(5, 1, [stop(output=True)]), end(9)], draws=False)
    assert (only.command, only.output) == ("kubectl get pods", ["NAME"])


def test_the_moments_of_a_step_are_listed_with_the_figure_of_the_previous_stop():
    rows = [step(0, stops=[stop(figure="raft"), stop(figure="kubelet")]), step(5, 1, [stop()]), end(9)]
    assert list(list_moments(rows, only_step=1))[1].startswith("# The figure kubelet ")


def test_a_listed_moment_selects_a_custom_kind_with_where():
    assert '    where: {kind: "Widget"}' in list_moments([step(0), write(1, 1, "Widget"), end(9)])
