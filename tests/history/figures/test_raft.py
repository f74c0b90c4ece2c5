"""The figure of Raft, and the trace records that it draws."""

import shutil
from collections import Counter

import pytest

from kubesim.history.figures.cluster_state import ClusterState
from kubesim.history.figures.figure import Focus
from kubesim.history.figures.raft import MESSAGE, RaftFigure
from kubesim.history.stops.storyboard import stops_of
from kubesim.lessons.scenario import find_scenario
from tests.history.stops.lessons import final_state, labels_of, lesson_stops, rows_of

LESSON = "etcd-leader-dies"


def uncommitted(state):
    """For each member, the number of entries that it has stored but not committed."""
    return [state.last - each.behind - each.commit for each in state.members]


def roles(state):
    return [(each.role, each.term) for each in state.members]


def test_an_entry_is_appended_then_replicated_then_committed():
    stops, warnings = lesson_stops(LESSON)
    assert not warnings
    states = [final_state(stops[title]) for title in ("A write", "Replication", "Commit")]
    assert list(map(uncommitted, states)) == [[0, 0, 1], [1, 0, 1], [0, 0, 0]]
    assert [state.quorum for state in states] == [0, 2, 2]  # The first stop asks about the quorum.
    assert labels_of(stops["A write"]) == ["write", "forward"]
    assert labels_of(stops["Commit"])[-1] == "done"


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
    assert "no etcd cluster" in figure.describe(Focus())
