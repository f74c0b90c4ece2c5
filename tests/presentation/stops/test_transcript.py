"""How much of a command's output an automatic stop shows."""

from kubesim.presentation.stops.transcript import COLUMN_ROWS, ROW_LENGTH, fitting_output

SHORT_LINES = [f"pod/{number} created" for number in range(20)]


def test_an_output_that_fits_is_complete():
    assert fitting_output(SHORT_LINES, "kubectl apply", "Text.", "") == SHORT_LINES


def test_a_long_sentence_leaves_less_room_but_never_none():
    assert fitting_output(SHORT_LINES, "kubectl apply", "Text. " * 200, "") == [*SHORT_LINES[:3], "… 17 more lines"]


def test_a_line_that_is_longer_than_the_column_is_cut():
    first, count = fitting_output(["x" * 5000, "y"], "kubectl get", "Text.", "")
    assert (first[-2:], count) == ("x…", "… 1 more line")
    assert len(first) < COLUMN_ROWS * ROW_LENGTH
