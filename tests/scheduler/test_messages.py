"""FailedScheduling, word for word."""

from kubesim.scheduler.fit_error import fit_error, truncate_message
from kubesim.scheduler.framework.interface import Diagnosis
from kubesim.scheduler.framework.status import unresolvable, unschedulable


def test_reasons_are_counted_and_sorted_as_strings() -> None:
    """As strings, "10 ..." sorts before "2 ...", so the counts are not in numeric order."""
    diagnosis = Diagnosis()
    for number in range(10):
        diagnosis.add(f"cpu-{number}", unschedulable("Insufficient cpu"))
    for number in range(2):
        diagnosis.add(f"both-{number}", unschedulable("Insufficient memory", "Too many pods"))
    assert fit_error(12, diagnosis) == (
        "0/12 nodes are available: 10 Insufficient cpu, 2 Insufficient memory, 2 Too many pods."
    )


def test_nodes_excluded_by_name_are_counted_too() -> None:
    diagnosis = Diagnosis(absent_nodes_status=unresolvable("node(s) didn't satisfy plugin(s) [NodeAffinity]"))
    diagnosis.add("n1", unschedulable("Insufficient cpu"))
    diagnosis.post_filter_message = "preemption: not eligible due to preemptionPolicy=Never."
    assert fit_error(3, diagnosis) == (
        "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) didn't satisfy plugin(s) [NodeAffinity]. "
        "preemption: not eligible due to preemptionPolicy=Never."
    )


def test_a_pre_filter_rejection_appears_once_and_not_per_node() -> None:
    status = unresolvable("pod affinity terms conflict")
    diagnosis = Diagnosis(absent_nodes_status=status, pre_filter_message=status.message)
    assert fit_error(3, diagnosis) == "0/3 nodes are available: pod affinity terms conflict."


def test_without_reasons_only_the_count_is_left() -> None:
    assert fit_error(0, Diagnosis()) == "0/0 nodes are available:"


def test_long_messages_are_truncated_for_events() -> None:
    """The message of an event is limited to 1024 characters."""
    assert truncate_message("a" * 1024) == "a" * 1024
    assert truncate_message("a" * 1025) == "a" * 1020 + " ..."


def test_the_length_of_an_event_message_is_counted_in_bytes() -> None:
    assert truncate_message("é" * 600) == "é" * 510 + " ..."
