"""The timeline on a terminal and in a file."""

import io
import re
from types import SimpleNamespace

import pytest

from kubesim.cli.inspect import trace_packet
from kubesim.cli.shared.prose import wrapped
from kubesim.cli.shared.timeline import ACTOR_COLUMN, ACTOR_WIDTH, Timeline, lay_out_line
from kubesim.cli.test.what_if_table import print_not_running
from kubesim.cli.visible import visible
from kubesim.history.narration.events import Line

ESCAPE = "\x1b"
LONG = Line(75.0, "taint-eviction-controller", "Pod a is deleted " + "and more " * 12, "300.0 s after " + "b " * 60)


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def rendered(out: io.StringIO, *lines: Line) -> list[str]:
    timeline = Timeline(out)
    for line in lines:
        timeline.show_line(line)
    return out.getvalue().splitlines()


@pytest.fixture(autouse=True)
def _plain(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("COLUMNS", "NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("TERM", "xterm-256color")


def test_colors_are_used_only_on_a_terminal() -> None:
    line = Line(1.5, "scheduler", "Pod a is bound to node-1", "it is created")
    assert ESCAPE in rendered(Terminal(), line)[0]
    assert rendered(io.StringIO(), line) == [
        f"  0:01.500  {'scheduler':<{ACTOR_WIDTH}} Pod a is bound to node-1  ← it is created"
    ]


def test_no_color_is_respected(monkeypatch: pytest.MonkeyPatch) -> None:
    """See https://no-color.org."""
    monkeypatch.setenv("NO_COLOR", "1")
    assert f"{ESCAPE}[3" not in rendered(Terminal(), Line(0, "you", "x", style="fault"))[0]


def test_the_time_is_printed_only_when_it_changes() -> None:
    lines = rendered(io.StringIO(), Line(1, "a", "x"), Line(1, "a", "y"), Line(2, "a", "z"))
    assert [line[:10].strip() for line in lines] == ["0:01.000", "", "0:02.000"]


@pytest.mark.parametrize("width", [60, 80, 90, 110])
def test_nothing_is_wider_than_the_terminal(monkeypatch: pytest.MonkeyPatch, width: int) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    lines = rendered(Terminal(), LONG, Line(75.0, "", "Watch " + "how long " * 20, style="say"))
    plain = [re.sub(r"\x1b\[[0-9;]*m", "", line) for line in lines]
    assert max(map(len, plain)) <= width
    assert all(line.startswith(" " * ACTOR_COLUMN) for line in plain[1:])
    words = " ".join(" ".join(plain).split())
    assert f"{LONG.text.strip()} ← {LONG.because.strip()}" in words
    assert "how long " * 20 in words + " "


@pytest.mark.parametrize(("columns", "widest"), [(30, 60), (400, 120), (None, 100)])
def test_the_line_width_of_file_output_is_limited(
    monkeypatch: pytest.MonkeyPatch, columns: int | None, widest: int
) -> None:
    if columns is not None:
        monkeypatch.setenv("COLUMNS", str(columns))
    lengths = [len(line) for line in rendered(io.StringIO(), LONG)]
    assert widest - 12 <= max(lengths) <= widest


def test_a_cause_that_fits_is_not_wrapped() -> None:
    actor = f"{'a':<{ACTOR_WIDTH}} "
    assert lay_out_line(Line(0, "a", "text", "cause"), 120) == (actor, "text", "  ← cause")
    assert lay_out_line(Line(0, "a", "text"), 120) == (actor, "text", "")
    assert lay_out_line(Line(0, "a", "t" * 70, "c" * 20), 120)[2].startswith("\n")
    assert lay_out_line(Line(0, "a", "text", "cause"), 80) == ("a: ", "text", "  ← cause")


def test_a_line_that_covers_a_period_shows_its_duration() -> None:
    assert (
        lay_out_line(Line(0, "a", "6 Pods are Running", lasted=0.31), 100)[1]
        == "6 Pods are Running, the last 0.3 s later"
    )


def test_terminal_control_sequences_are_escaped() -> None:
    assert visible("a\tb \x1b]0;title\x07 \x9b31m\r") == "a\tb ^[]0;title^G ^?31m^M"
    assert wrapped("says \x1b[31mred", 80) == ["says ^[[31mred"]


def test_control_characters_in_actors_responses_and_reasons_are_escaped(capsys: pytest.CaptureFixture[str]) -> None:
    text = f"{ESCAPE}]0;title"
    hop = {"at": "a", "kind": "response", "text": text, "details": [text]}
    trace_packet.show({"hops": [hop], "verdict": text, "arrived": True})
    print_not_running([SimpleNamespace(pod="a", state="Pending", why=text)])
    assert ESCAPE not in capsys.readouterr().out + "".join(lay_out_line(Line(0, text, "writes"), 100))
