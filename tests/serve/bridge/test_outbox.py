from kubesim.serve.bridge.publisher import Outbox
from kubesim.serve.bridge.topics import Message


def line(number: int) -> Message:
    return Message("trace/Pod", str(number).encode(), 1, False)


def state(topic: str, payload: bytes) -> Message:
    return Message(topic, payload, 1, True)


def payloads(messages: list[Message]) -> list[bytes]:
    return [message.payload for message in messages]


def test_only_the_latest_value_of_a_state_is_queued() -> None:
    outbox = Outbox()
    for payload in (b"1", b"2", b"3"):
        outbox.put(state("nodes/a", payload))
    assert payloads(outbox.take(10)) == [b"3"]


def test_beyond_its_bound_the_oldest_lines_are_dropped_and_counted() -> None:
    outbox = Outbox(records_max=3)
    for number in range(5):
        outbox.put(line(number))
    assert payloads(outbox.take(10)) == [b"2", b"3", b"4"]
    assert outbox.dropped == 2


def test_unacknowledged_messages_are_resent_in_order() -> None:
    outbox = Outbox()
    for number in range(4):
        outbox.put(line(number))
    taken = outbox.take(3)
    outbox.give_back(taken[1:])
    assert payloads(outbox.take(10)) == [b"1", b"2", b"3"]


def test_a_retry_does_not_overwrite_a_newer_state() -> None:
    outbox = Outbox()
    outbox.put(state("nodes/a", b"old"))
    taken = outbox.take(1)
    outbox.put(state("nodes/a", b"new"))
    outbox.give_back(taken)
    assert payloads(outbox.take(10)) == [b"new"]


def test_only_states_that_still_exist_are_republished() -> None:
    outbox = Outbox()
    outbox.put(state("pods/a", b"1"))
    outbox.put(state("pods/b", b"1"))
    outbox.put(state("pods/a", b""))
    outbox.take(10)
    outbox.say_again()
    assert [message.topic for message in outbox.take(10)] == ["pods/b"]
    assert (outbox.knows("pods/a"), outbox.knows("pods/b")) == (False, True)


def test_only_a_message_for_an_empty_outbox_wakes_the_connection() -> None:
    woken = []
    outbox = Outbox(lambda: woken.append(1))
    for number in range(5):
        outbox.put(line(number))
    assert woken == [1]


def test_a_dropped_state_is_counted_and_not_republished() -> None:
    outbox = Outbox()
    outbox.put(state("pods/a", b"1"))
    (large,) = outbox.take(1)
    outbox.drop(large)
    outbox.say_again()
    assert (outbox.take(1), outbox.dropped) == ([], 1)
