"""Creating many Pods for one owner."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.controllers.pod_control import slow_start_batches


@given(st.integers(0, 2000))
def test_slow_start_doubles_until_all_are_tried(count: int) -> None:
    batches = list(slow_start_batches(count))
    assert sum(batches) == count
    assert batches[:-1] == [2**index for index in range(len(batches) - 1)]


def test_slow_start_creates_ten_pods_in_batches_of_1_2_4_and_3() -> None:
    assert list(slow_start_batches(10)) == [1, 2, 4, 3]
