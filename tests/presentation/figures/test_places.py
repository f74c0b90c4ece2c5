from hypothesis import given
from hypothesis import strategies as st

from kubesim.presentation.figures.figure import Places
from kubesim.presentation.picture.pods import letter_for

KEYS = st.lists(st.sampled_from("abcdefgh"), unique=True)


@given(st.lists(st.tuples(KEYS, KEYS), max_size=8))
def test_an_object_keeps_its_place_while_it_is_shown_and_important_ones_are_shown(rounds):
    places = Places(3)
    before = [None] * 3
    for keys, important in rounds:
        now = places.assign(keys, important)
        shown = [key for key in now if key]
        assert len(set(shown)) == len(shown) == min(3, len(keys))
        assert set([key for key in important if key in keys][:3]) <= set(shown) <= set(keys)
        assert all(now.index(key) == before.index(key) for key in shown if key in before)
        before = now


def test_letters_never_repeat():
    assert [letter_for(number) for number in (0, 25, 26, 52)] == ["A", "Z", "A2", "A3"]
    assert len({letter_for(number) for number in range(1000)}) == 1000


def test_closing_the_gaps_keeps_the_order_and_the_new_places():
    places = Places(4)
    places.assign("abcd")
    assert places.assign("bd") == [None, "b", None, "d"]
    assert places.close_gaps() == ["b", "d", None, None]
    assert places.assign("bde") == ["b", "d", "e", None]
