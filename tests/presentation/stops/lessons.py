"""Runs lessons in this process, and returns their stops."""

import shutil
from functools import cache
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.history.recording import decode_lines
from kubesim.lessons.course import read_course
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario, library, load_scenario, run_scenario
from kubesim.sim import run
from tests.shared_recordings import shared_recording

COURSE = [step.removeprefix("lesson/") for step in read_course("control-plane").steps if step.startswith("lesson/")]


def rows_of(path, *overrides, seed=None):
    """The recording of a scenario file. `overrides` are those of `kubesim run --set`."""
    with TemporaryDirectory() as folder:
        if overrides and path in library().values():  # Unlike a changed lesson, a copy keeps its written stops.
            path = shutil.copytree(path.parent, Path(folder, "copy")) / path.name
        return list(decode_lines(_record(load_scenario(path, overrides), seed).splitlines()))


def lesson_rows(name, seed=None):
    """The recording of an unchanged built-in lesson. It runs only if no other test has run it with this seed."""
    loaded = load_scenario(find_scenario(name))
    seed = loaded.scenario.spec.seed if seed is None else seed
    return list(decode_lines(shared_recording(name, seed, lambda: _record(loaded, seed)).splitlines()))


def _record(loaded, seed):
    recording = BytesIO()
    run(lambda: run_scenario(loaded, lambda _: None, seed=seed, trace_to=recording))
    return recording.getvalue()


@cache
def lesson_stops(name, *overrides, seed=None):
    """The stops of a built-in lesson by their titles, and the warnings about omitted ones."""
    rows = rows_of(find_scenario(name), *overrides, seed=seed) if overrides else lesson_rows(name, seed)
    stops, warnings = stops_of(rows)
    return {stop.words.title: stop for stop in stops}, warnings


def final_state(stop):
    return stop.frames[-1].state


def labels_of(stop):
    """The labels of the messages that travel during a stop."""
    return [message.label for frame in stop.frames for message in frame.messages]
