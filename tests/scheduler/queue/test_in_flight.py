"""Events that a Pod misses while it is being scheduled."""

from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.queue.in_flight import InFlight

ADD, LABEL, TAINT = ClusterEvent.NODE_ADD, ClusterEvent.NODE_LABEL, ClusterEvent.NODE_TAINT


def test_events_are_recorded_for_a_pod_while_it_is_in_flight() -> None:
    in_flight = InFlight()
    in_flight.record(ADD, None, 1)  # Nobody is under way: nobody misses it.
    in_flight.start("a")
    in_flight.record(LABEL, 1, 2)
    in_flight.start("b")
    in_flight.record(TAINT, 2, 3)
    assert [missed.event for missed in in_flight.missed("a")] == [LABEL, TAINT]
    assert [missed.event for missed in in_flight.missed("b")] == [TAINT]
    assert list(in_flight.missed("stranger")) == []


def test_events_are_dropped_when_no_in_flight_pod_needs_them() -> None:
    in_flight = InFlight()
    in_flight.start("a")
    in_flight.record(ADD, None, 1)
    in_flight.start("b")
    in_flight.record(LABEL, 1, 2)
    in_flight.finish("a")
    assert [missed.event for missed in in_flight.missed("b")] == [LABEL]
    in_flight.start("a")
    in_flight.record(TAINT, 2, 3)
    assert [missed.event for missed in in_flight.missed("b")] == [LABEL, TAINT]
    assert [missed.event for missed in in_flight.missed("a")] == [TAINT]
    in_flight.finish("b")
    in_flight.finish("a")
    assert len(in_flight) == 0
    assert "a" not in in_flight
    in_flight.start("c")
    assert list(in_flight.missed("c")) == []
