"""The parts of a site that are slow to build: the Python bundle, recordings and previews. Each is cached separately."""

import json
import lzma
import os
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from hashlib import sha256
from pathlib import Path

import msgspec

from kubesim.cluster import NotReachedError
from kubesim.history.recording import decode_lines
from kubesim.presentation.stops.selection import Omission
from kubesim.presentation.stops.storyboard import storyboard_of
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.teaching.live_stops import describe_omission
from kubesim.serve.disk_cache import CacheEntry
from kubesim.serve.pinned_packages import Files, Progress, npm_package
from kubesim.sim import SimulationError
from kubesim.sim.blocking_work import process_pool
from kubesim.site.builder.bundle import LOADER, bundle
from kubesim.site.builder.drills import drill_data, drill_file
from kubesim.site.builder.pages import STOP_FIELDS, pack_for_link, run_lesson
from kubesim.site.builder.previews import make_preview, preview_file
from kubesim.site.builder.steps import PublishedStep, Warn
from kubesim.web import data_of

LargeFiles = dict[str, tuple[bytes, int]]  # By name: the compressed content, and its unpacked size.
WORKERS_MAX = 8


class Recording(msgspec.Struct, frozen=True):
    """The data of a lesson's player, the SHA-256 of its recording, and what its author should fix."""

    player_data: bytes
    digest: str
    failures: list[str]
    omissions: list[Omission]

    def warnings(self, loaded: Loaded) -> list[str]:
        """A message for each omitted stop and each failed expectation."""
        omitted = [describe_omission(loaded, omission) for omission in self.omissions]
        return omitted + [f"{loaded.path}: an expectation fails: {failure}" for failure in self.failures]


def large_files(visit: Path, progress: Progress = lambda _: None) -> LargeFiles:
    """The bundle and Pyodide. `visit` is the program that selects the modules to compile."""
    entry = CacheEntry("bundle", LargeFiles, visit.read_bytes(), LOADER.read_bytes())
    return entry.load_or_compute(partial(_build_large_files, visit, progress))


def _build_large_files(visit: Path, progress: Progress) -> LargeFiles:
    wasm = npm_package("pyodide", progress)["pyodide.asm.wasm"]
    with ThreadPoolExecutor(1) as pool:
        packing = pool.submit(compressed, wasm)
        python = bundle(visit, progress)
        progress("compressing")
        return {
            "kubesim.xz": (compressed(python), len(python)),
            "others/pyodide.wasm.xz": (packing.result(), len(wasm)),
        }


def compressed(content: bytes) -> bytes:
    """Compresses with xz, using a checksum that the page's decoder supports.

    `pb` is 0 as the code is not word-aligned.
    """
    return lzma.compress(
        content, check=lzma.CHECK_CRC32, filters=[{"id": lzma.FILTER_LZMA2, "preset": 6, "pb": 0, "lc": 4}]
    )


def record_lessons(lessons: Sequence[PublishedStep], progress: Progress, warn: Warn) -> dict[str, Recording]:
    """The recording of each lesson, by name. Raises SiteError if one cannot run."""
    recordings = _build_each("recorded", lessons, _record, Recording, "recording the lessons", progress)
    found = {lesson.name: recording for lesson, recording in recordings.items()}
    for lesson in (each for each in lessons if each.packed):
        for warning in found[lesson.name].warnings(lesson.load()):
            warn(lesson.locate(warning))
    return found


def preview_files(steps: Sequence[PublishedStep], progress: Progress) -> Files:
    """The previews of practices, exercises and the sandbox."""
    previews = _build_each("preview", steps, make_preview, bytes, "drawing the first figures", progress)
    return {preview_file(step): preview for step, preview in previews.items()}


def drill_files(steps: Sequence[PublishedStep], progress: Progress) -> Files:
    """The data of each drill's page. Raises SiteError if a round cannot run, or is unfair."""
    drills = _build_each("drill", steps, _run_drill, bytes, "running the drills", progress)
    return {drill_file(step.name): data for step, data in drills.items()}


def _run_drill(drill: PublishedStep) -> bytes:
    with drill.reporting_errors():
        return drill_data(drill.load())


def _build_each[Cached](
    kind: str,
    steps: Sequence[PublishedStep],
    build: Callable[[PublishedStep], Cached],
    schema: type[Cached],
    activity: str,
    progress: Progress,
) -> dict[PublishedStep, Cached]:
    """Loads the entry of each step from the cache, and builds the missing ones in parallel."""
    found = {step: cached for step in steps if (cached := _entry_of(kind, schema, step).load())}
    if missing := [step for step in steps if step not in found]:
        progress(f"{activity}: {len(found)} of {len(steps)}")
        with process_pool(min(os.cpu_count() or 1, WORKERS_MAX, len(missing))) as pool:
            for step, entry in zip(missing, pool.map(build, missing), strict=True):
                found[step] = entry
                _entry_of(kind, schema, step).store(entry)
                progress(f"{activity}: {len(found)} of {len(steps)}")
    return found


def _record(lesson: PublishedStep) -> Recording:
    with lesson.reporting_errors():
        recording = run_lesson(lesson.load())
    return inspect_recording(recording, finds_omissions=bool(lesson.packed))


def inspect_recording(recording: bytes, *, finds_omissions: bool) -> Recording:
    """Creates the data of a lesson's player, and collects the problems of its run."""
    rows = list(decode_lines(recording.splitlines()))
    omissions = []
    if finds_omissions:
        storyboard = storyboard_of(rows, draws=False)
        storyboard.take(is_complete=True)
        omissions = storyboard.omissions
    data = data_of(rows)
    return Recording(msgspec.json.encode(data), sha256(recording).hexdigest(), data["failures"], omissions)


def shared_stops(path: Path, warn: Warn) -> str:
    """Runs a lesson, and encodes its stops for a link, which page/lesson/shared_lesson.js reads."""
    loaded = load_scenario(path)
    try:
        recording = inspect_recording(run_lesson(loaded), finds_omissions=True)
    except (NotReachedError, SimulationError) as error:
        raise ScenarioError(f"{path}: {error}") from None
    for warning in recording.warnings(loaded):
        warn(warning)
    data = json.loads(recording.player_data)
    return pack_for_link({field: data[field] for field in STOP_FIELDS})


def _entry_of[Cached](kind: str, schema: type[Cached], step: PublishedStep) -> CacheEntry[Cached]:
    """A teacher's step runs as a copy of its published files, so it depends on no others."""
    return CacheEntry(kind, schema, step.id, step.packed)
