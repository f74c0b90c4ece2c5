"""The frames of a figure between two stops."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line
from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message
from kubesim.presentation.stops.frames import CHANGES_MAX, FRAMES_MAX, FrameRecorder


class Count(View, frozen=True):
    value: int


class Counter(Figure):
    """Counts the moments `change` and `routine`, and sends a message for `message`."""

    name = "counter"
    value = 0
    closing = ()

    def observe(self, moment):
        self.value += moment.source.text in ("change", "routine")

    def messages(self, moment, focus):
        return [Message("route", "request", "label")] if moment.source.text == "message" else ()

    def is_routine(self, moment):
        return moment.source.text == "routine"

    def state(self, focus):
        return Count(self.value)

    def closing_frames(self, focus):
        return self.closing

    def describe(self, focus):
        return ""


def frames_of(texts, wait=0, closing=()):
    figure = Counter(ClusterState())
    figure.closing = closing
    recorder = FrameRecorder(figure, Focus())
    for seconds, text in enumerate(texts, 1):
        moment = Moment(seconds, Line(seconds, "", text))
        figure.observe(moment)
        recorder.add(moment)
    return recorder.finish(len(texts) + wait)


def test_only_a_change_or_a_message_makes_a_frame():
    frames = frames_of(["change", "nothing", "message"])
    assert [(each.now, each.state.value, len(each.messages)) for each in frames] == [(0, 0, 0), (1, 1, 0), (3, 1, 1)]


def test_the_clock_runs_on_to_the_time_of_the_stop():
    assert frames_of(["change"], wait=9)[-1] == Frame(10, Count(1), is_routine=True)


def test_closing_frames_follow_the_moments_and_the_last_frame_has_the_final_state():
    frames = frames_of(["change"], closing=[Frame(1, Count(7))])
    assert [each.state.value for each in frames] == [0, 1, 7, 1]


def test_a_long_stop_jumps_over_its_earlier_changes():
    frames = frames_of(["change"] * 25)
    assert [each.state.value for each in frames] == [0, *range(25 - CHANGES_MAX, 26)]
    assert [each.is_jump for each in frames[:3]] == [False, True, False]


@given(st.lists(st.sampled_from(["change", "routine", "routine", "message", "nothing"]), max_size=200))
def test_frames_are_bounded_and_lead_from_the_first_state_to_the_last(texts):
    frames = frames_of(texts, wait=1)
    assert frames[0] == Frame(0, Count(0))
    assert (frames[-1].now, frames[-1].state.value) == (len(texts) + 1, texts.count("change") + texts.count("routine"))
    assert [each.now for each in frames] == sorted(each.now for each in frames)
    assert len(frames) <= FRAMES_MAX + 2
    assert sum(not each.is_routine and not each.is_jump for each in frames[1:]) <= CHANGES_MAX
