"""Messages that are too large for the broker."""

from kubesim.serve.bridge.mqtt import PacketLimit
from kubesim.serve.bridge.topics import Message


def message(size: int, topic: str = "trace/ConfigMap") -> Message:
    return Message(topic, b"x" * size, 1, False)


SMALL, LARGE, LARGER = message(100), message(120_000), message(130_000)


def test_a_message_that_causes_three_disconnects_is_not_sent_again() -> None:
    """In MQTT 3.1.1 a broker cannot report its size limit. Larger messages are not sent either."""
    limit = PacketLimit()
    for _ in range(3):
        assert limit.allows(LARGE)
        limit.note_hung_up([SMALL, LARGE, SMALL])
    assert [limit.allows(each) for each in (SMALL, LARGE, LARGER)] == [True, False, False]


def test_a_message_that_is_delivered_later_does_not_count_as_too_large() -> None:
    limit = PacketLimit()
    for _ in range(5):
        limit.note_hung_up([LARGE])
        limit.note_taken()
    assert limit.allows(LARGE)


def test_small_messages_are_never_too_large() -> None:
    limit = PacketLimit()
    for _ in range(5):
        limit.note_hung_up([SMALL])
    assert limit.allows(SMALL)
