"""The timeline of a failure: the last events of a run, and the last lines that the student's programs printed."""

from collections.abc import Sequence

from kubesim.history.narration.events import Line, What
from kubesim.labs.results import TimelineLine
from kubesim.labs.run import Run
from kubesim.testing.operators.hosting.program_output import LINE_LENGTH_MAX
from kubesim.testing.test_run.failure_timeline import is_program_output, last_lines

TIMELINE_LINES = 14
OMITTED = "omitted"  # The style of a line that says what the timeline leaves out.
# What the narration predicts, and the built-in controller that would do it.
PREDICTED_BY: dict[str, str] = {
    What.LOSS_DUE: "node-lifecycle-controller",
    What.EVICTION_DUE: "taint-eviction-controller",
}


def timeline_of(run: Run, story: Sequence[Line]) -> tuple[TimelineLine, ...]:
    """Selects the lines of a run's narration."""
    # The script and the student's programs report their own writes, with more detail than the narration has.
    reported = {"kubectl", "you", *run.started}
    lines = [line for line in story if not (line.revisions and line.actor in reported) and can_happen(line, run)]
    shown = last_lines(lines, TIMELINE_LINES)
    timeline = tuple(map(timeline_line, shown))
    if (omitted := run.log.line_count - sum(map(is_program_output, shown))) <= 0:
        return timeline
    text = f"lines left out: {omitted:,} of the {run.log.line_count:,} that your program printed"
    return (*timeline, TimelineLine(shown[-1].seconds if shown else 0, "", text, OMITTED))


def can_happen(line: Line, run: Run) -> bool:
    """False for a prediction about a disabled controller."""
    controller = PREDICTED_BY.get(line.type)
    return controller is None or not any(name in run.cluster.without for name in (controller, "controller-manager"))


def timeline_line(line: Line) -> TimelineLine:
    """Converts a line of the narration. Only what the student's programs print has the style `output`."""
    if not is_program_output(line):
        return TimelineLine(line.seconds, line.actor, line.text, "prediction" if line.style == "output" else line.style)
    text = line.text if len(line.text) < LINE_LENGTH_MAX else f"{line.text[:LINE_LENGTH_MAX]} …"
    return TimelineLine(line.seconds, line.actor, text, line.style)
