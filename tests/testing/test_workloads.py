"""The generated user actions."""

from hypothesis import given, settings

from kubesim.testing.workloads import deeds


@settings(max_examples=20, deadline=None)
@given(deeds(until_seconds=30, deeds_max=3))
def test_actions_are_in_time_order_and_within_their_limits(actions):
    times = [0, *(action.seconds for action in actions), 30]
    assert times == sorted(times)
    assert len(actions) <= 3
