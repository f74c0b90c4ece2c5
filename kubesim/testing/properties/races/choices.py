"""The timing of an example as a part of Hypothesis' choices, so that it is shrunk, stored and replayed with them.

    a random number, the names of the subjects, (a subject's number, its level)..., 0

The names make stored choices readable without the search that found them. The random number makes every example new to
Hypothesis, which then asks kubesim for the other numbers.
"""

import zlib
from collections.abc import Sequence

from kubesim.api import json_codec
from kubesim.private_names.hypothesis import Choices
from kubesim.sim.latencies import Subject
from kubesim.testing.properties.races.timings import Timing, levels_of

MARK = b"kubesim timing 1\n"
SEED_MAX = 2**64 - 1


def stored_subjects(choices: Choices) -> list[Subject]:
    """The subjects of a replayed example whose timing is next in `choices`. Empty for any other example."""
    names = choices.peek(1)
    if not (isinstance(names, bytes) and names.startswith(MARK)):
        return []
    return [(name, what) for name, what in json_codec.loads(zlib.decompress(names.removeprefix(MARK)))]


def draw_seed(choices: Choices) -> int:
    """Draws the random number. `draw_timing` must follow."""
    return choices.draw_integer(SEED_MAX)


def draw_timing(choices: Choices, subjects: Sequence[Subject], proposal: Timing) -> Timing:
    """Draws `proposal`, unless Hypothesis replays, mutates or shrinks an example."""
    choices.record(MARK + zlib.compress(json_codec.dumps(subjects)))
    proposed = iter([subjects.index(subject) + 1 for subject in proposal])
    timing = {}
    while number := choices.draw_integer(len(subjects), next(proposed, 0)):
        subject = subjects[number - 1]
        levels = (0, *levels_of(subject))
        timing[subject] = levels[choices.draw_integer(len(levels) - 1, levels.index(proposal.get(subject, 0)))]
    return {subject: seconds for subject, seconds in timing.items() if seconds}
