"""Searches one example for a race, after it has failed only on the real cluster.

A plain test is not searched for races, and the search of a property may have tried this example with other timings.
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from itertools import count
from typing import Any, NamedTuple

from kubesim.sim import resume
from kubesim.sim.latencies import Subject
from kubesim.testing.properties.counterexamples.saving import FinalRun
from kubesim.testing.properties.races.timings import MIXTURES_MAX, SINGLES_MAX, Timing, levels_of, timings_to_try
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.real_nodes import NodeLoad
from kubesim.testing.repeating.rehearsal import Rehearsal, Setting

FIRST_SEED = 3000


def find_race(
    subjects: Collection[Subject], loads: Mapping[str, NodeLoad], reproduces: Callable[[Setting], bool]
) -> Setting | None:
    """A setting that reproduces the failure, with only the latencies that it needs.

    The test's own nodes come first, because only a run on those can be saved as a scenario.
    """
    seeds = count(FIRST_SEED)  # A race often needs a tie as well.
    for nodes in ({}, loads):
        for timing in timings_to_try(subjects, SINGLES_MAX + MIXTURES_MAX, next(seeds)):
            if timing and reproduces(setting := Setting(next(seeds), nodes, timing)):
                return _shrunk(setting, reproduces)
    return None


def _shrunk(setting: Setting, reproduces: Callable[[Setting], bool]) -> Setting:
    for subject, seconds in setting.timing.items():
        others: Timing = {each: latency for each, latency in setting.timing.items() if each != subject}
        shorter = [{**others, subject: level} for level in levels_of(subject) if level < seconds]
        simpler = [setting._replace(timing=timing) for timing in (others, *shorter)]
        setting = next(filter(reproduces, simpler), setting)
    return setting


class Expected(NamedTuple):
    """The failure that a run has had before, and that names its counterexample."""

    test: Callable[..., object]
    error: BaseException
    machine: type | None
    case: str


class SavedRehearsal(Rehearsal):
    """It is saved as a counterexample when the test ends, and `saved` says where."""

    def __init__(self, *arguments: Any, expected: Expected, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self.saved = ""
        self._expected = expected
        self._recording: FinalRun | None = None

    def end_conditions(self) -> None:
        """Saves first, because finding the run's ending advances the time."""
        if self._recording is not None and not self.saved:
            _, error, machine, case = self._expected
            with suppress(Exception):  # The test has already failed.
                resume(self._loop, self._recording.catch_up())
            self.saved = self._recording.save(error, machine=machine, case=case)
        super().end_conditions()

    def _begin_test(self, cluster: PortableCluster) -> None:
        self.simulated.kubectl = cluster.kubectl  # The recording wraps this one.
        self._recording = FinalRun(self.simulated, self._expected.test, reader=cluster)
        self._recording.is_permuted = self._permute_seed is not None
        self._recording.timing = self.setting.timing
        cluster.kubectl = self.simulated.kubectl
        super()._begin_test(cluster)
