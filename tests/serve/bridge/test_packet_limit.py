"""A message that the broker never takes."""

from __future__ import annotations

from kubesim.serve.bridge.mqtt import PacketLimit
from kubesim.serve.bridge.topics import Message


def message(size: int, topic: str = "trace/ConfigMap") -> Message:
    return Message(topic, b"x" * size, 1, False)


SMALL, LARGE, LARGER = message(100), message(120_000), message(130_000)


def test_what_ends_three_connections_is_not_sent_again() -> None:
    """Teaches: a broker cannot say in MQTT 3.1.1 what is too large for it; what is larger still need not be tried."""
    limit = PacketLimit()
    for _ in range(3):
        assert limit.allows(LARGE)
        limit.note_hung_up([SMALL, LARGE, SMALL])
    assert [limit.allows(each) for each in (SMALL, LARGE, LARGER)] == [True, False, False]


def test_a_message_that_got_through_later_was_not_the_reason() -> None:
    """Teaches: a network that breaks now and then costs no message."""
    limit = PacketLimit()
    for _ in range(5):
        limit.note_hung_up([LARGE])
        limit.note_taken()
    assert limit.allows(LARGE)


def test_small_messages_are_never_too_large() -> None:
    """Teaches: a broker that always hangs up has another reason, and nothing is lost by waiting."""
    limit = PacketLimit()
    for _ in range(5):
        limit.note_hung_up([SMALL])
    assert limit.allows(SMALL)
