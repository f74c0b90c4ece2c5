"""The figure of Raft, and the trace records that it draws."""

import json
import shutil
from collections import Counter
from unittest.mock import Mock

import pytest

from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.raft import MESSAGE, RaftFigure
from kubesim.presentation.picture.etcd import MEMBERS
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from kubesim.sim import Record
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

LESSON = "etcd-leader-dies"


def uncommitted(state):
    """For each member, the number of entries that it has stored but not committed."""
    return [state.last - each.behind - each.commit for each in state.members]


def roles(state):
    return [(each.role, each.term) for each in state.members]


def rows_with(directory, *steps):
    """The recording of three members, of which etcd-2 is the first leader."""
    spec = {"title": "Raft", "cluster": {"nodes": 1, "etcdMembers": 3}, "until": "20s", "steps": steps}
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "raft"}, "spec": spec}
    (directory / "scenario.yaml").write_text(json.dumps(scenario))
    return rows_of(directory / "scenario.yaml")


def stop_with(say, **selection):
    return {"figure": "raft", "title": "Raft", "say": say, **selection}


def test_an_entry_is_appended_then_replicated_then_committed():
    stops, warnings = lesson_stops(LESSON)
    assert not warnings
    states = [final_state(stops[title]) for title in ("A write", "Replication", "Commit")]
    assert list(map(uncommitted, states)) == [[0, 0, 1], [1, 0, 1], [0, 0, 0]]
    assert [[each.behind for each in state.members] for state in states] == [[1, 1, 0], [0, 1, 0], [0, 1, 0]]
    assert [state.quorum for state in states] == [0, 2, 2]  # The first stop asks about the quorum.
    assert labels_of(stops["A write"]) == ["write", "forward"]
    assert labels_of(stops["Commit"]) == ["stored", "commit", "done"]


def test_the_member_whose_timer_expires_first_wins_the_votes():
    stops, _ = lesson_stops(LESSON)
    assert [each.due for each in final_state(stops["The leader fails"]).members] == [61.6, 61.7, 0]
    assert stops["A candidate"].seconds == 61.6
    assert roles(final_state(stops["A candidate"])) == [("candidate", 2), ("follower", 1), ("stopped", 1)]
    frames = stops["The election"].frames
    vote = next(index for index, frame in enumerate(frames) if frame.messages and frame.messages[0].label == "granted")
    assert roles(frames[vote].state)[0] == ("candidate", 2)
    assert roles(frames[-1].state) == [("leader", 2), ("follower", 2), ("stopped", 1)]


def test_a_restarted_member_receives_the_entries_that_it_missed():
    stops, _ = lesson_stops(LESSON)
    behind = final_state(stops["The restart"]).members[2].behind
    assert labels_of(stops["Catching up"]) == ["heartbeat", f"{behind} entries", "stored"]
    assert len({tuple(each.entries) for each in final_state(stops["Catching up"]).members}) == 1


def test_the_sentences_follow_a_cluster_of_five_members(tmp_path):
    path = shutil.copytree(find_scenario(LESSON).parent, tmp_path / "five") / "scenario.yaml"
    path.write_text(path.read_text().replace("etcdMembers: 3", "etcdMembers: 5").replace("etcd-2", "etcd-4"))
    found, warnings = stops_of(rows_of(path))
    stops = {stop.words.title: stop for stop in found}
    assert not warnings
    assert "3 of the 5 members" in stops["Commit"].words.say
    assert "of 5 votes" in stops["The election"].words.say
    assert [len(each.entries) for each in final_state(stops["Catching up"]).members] == [6] * 5


@pytest.mark.parametrize(("stop", "target", "term"), [("crash", "etcd-2", 1), ("stop", "etcd/etcd-2", 2)])
def test_a_fault_shows_at_once(tmp_path, stop, target, term):
    stops = [stop_with("{running} members run.", see="fault")]
    steps = [{"at": at, "fault": {verb: target}, "stops": stops} for at, verb in (("10s", stop), ("15s", "restart"))]
    (stopped, started), _ = stops_of(rows_with(tmp_path, *steps))
    assert (stopped.words.say, started.words.say) == ("2 members run.", "3 members run.")
    assert [roles(final_state(each))[2] for each in (stopped, started)] == [("stopped", 1), ("follower", term)]
    assert [each.due for each in final_state(stopped).members] == [11.6, 11.7, 0]


def test_a_partitioned_leader_starts_the_timers_and_the_time_without_a_leader(tmp_path):
    faults = [{"partition": ["etcd-2", other]} for other in ("etcd-0", "etcd-1")]
    stops = [stop_with("Partitioned.", after="0s"), stop_with("{leader} after {leaderless:.1f} s", after="1.8s")]
    (partitioned, elected), _ = stops_of(rows_with(tmp_path, {"at": "10s", "fault": faults, "stops": stops}))
    assert [each.due for each in final_state(partitioned).members] == [11.6, 11.7, 0]
    assert roles(final_state(elected)) == [("leader", 2), ("follower", 2), ("leader", 1)]
    assert elected.words.say == "etcd-0 after 1.6 s"


def figure_of(*members):
    figure = RaftFigure(ClusterState())
    described = [{"name": f"etcd-{number}", "commit": 10, **each} for number, each in enumerate(members)]
    record = Mock(Record, event=MEMBERS, fields={"members": described, "seconds_left": {}})
    figure.observe(Mock(source=record, seconds=0))
    return figure


def test_the_longer_log_of_a_former_leader_does_not_put_the_others_behind():
    current = {"term": 2, "last": 11, "terms": [[1, 1], [11, 2]], "newest": "current"}
    former = {"role": "follower", "term": 1, "last": 30, "terms": [[1, 1]], "newest": "former"}
    figure = figure_of(current | {"role": "leader"}, current | {"role": "follower"}, former)
    state = figure.state(Focus())
    assert (state.last, state.newest, figure.values(Focus())["behind"]) == (11, "current", 0)
    assert [each.entries for each in state.members] == [[2], [2], [1] * 6]
    assert "Its log has 30 entries" in figure.describe(figure.state(Focus()), Focus())


def test_an_alarm_does_not_hide_the_loss_of_the_quorum():
    member = {"role": "stopped", "term": 1, "last": 10, "terms": [[1, 1]], "newest": "", "alarm": "NOSPACE"}
    assert not figure_of(member | {"role": "follower"}, member, member).state(Focus()).has_quorum


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_messages_are_traced_only_on_request_and_without_the_routine_ones(cluster):
    def types():
        return Counter(each.fields["type"] for each in cluster.sim.trace.records if each.event == MESSAGE)

    await cluster.kubectl("create configmap a")
    assert not types()
    cluster.sim.trace.enable_details([MESSAGE])
    cluster.faults.crash("etcd-1")
    await cluster.run_for(20)
    assert types() == {"MsgHeartbeat": 4}
    cluster.faults.restart("etcd-1")
    await cluster.run_for(1)


def test_a_recording_without_members_says_so():
    figure = RaftFigure(ClusterState())
    assert (figure.state(Focus()).members, figure.values(Focus())) == ([], {})
    assert "etcdMembers: 3" in figure.describe(figure.state(Focus()), Focus())
    assert " ".join(figure.state(Focus()).notice) == figure.describe(figure.state(Focus()), Focus())


def test_a_log_that_is_far_behind_still_shows_its_uncommitted_entries():
    stops, _ = lesson_stops("etcd-partition", seed=1)
    assert [each.uncommitted for each in final_state(stops["The partition ends"]).members] == [(), (), (1, 1)]


def test_a_question_hides_that_the_quorum_is_lost():
    stops, _ = lesson_stops("etcd-without-majority", seed=1)
    assert [final_state(stops[title]).quorum for title in ("A second member fails", "No quorum")] == [0, 2]


def test_a_question_hides_that_a_partitioned_leader_cannot_commit():
    stops, _ = lesson_stops("etcd-partition", seed=1)
    assert uncommitted(final_state(stops["A network partition"])) == [0, 0, 0]
