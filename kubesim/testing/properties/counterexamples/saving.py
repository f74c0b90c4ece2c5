"""Records the final run of a failing example, and saves it below .kubesim/."""

import gzip
import shlex
from collections.abc import Callable
from itertools import count
from pathlib import Path

from kubesim.cluster.reader import ClusterReader
from kubesim.history.appendix import appendix_of
from kubesim.history.recording.scope import APPENDIX
from kubesim.history.scenario_writer import SECRETS_NOTICE, has_secrets_notice
from kubesim.presentation.stops.counterexample.reads import COUNTEREXAMPLE
from kubesim.scenario.judging.state_facts import facts_of
from kubesim.scenario.running.counterexample import describe_end, end_of_failure, reads_of, traffic_facts
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.testing.properties.counterexamples.directory import RECORDING, claim_directory, replace_files
from kubesim.testing.properties.counterexamples.journal import Journal
from kubesim.testing.properties.counterexamples.naming import (
    SAVED,
    Failure,
    failure_of_machine,
    failure_of_test,
    node_id,
)
from kubesim.testing.properties.counterexamples.reading import ReadLog
from kubesim.testing.properties.counterexamples.scenario import (
    InexpressibleError,
    NoScenarioError,
    scenario_files,
)
from kubesim.testing.properties.races.timings import Timing
from kubesim.testing.test_run.cluster import TestedCluster
from kubesim.testing.test_run.errors import BrokenInvariantError, is_crash_of, is_raised_in_kubesim
from kubesim.testing.test_run.failure_timeline import receive_writes
from kubesim.testing.test_run.own_errors import definitions_in, is_error_in_test, is_mistyped_command
from kubesim.testing.test_run.recorder import ClusterRecorder

PAGE = "counterexample.html"
ERROR_IN_TEST = "No counterexample is saved, because this error is in the test's own code."
RAISED_IN_KUBESIM = (
    "No counterexample is saved, because this error was raised inside kubesim and says nothing about the property.\n"
    "Check the arguments of your call. If they are correct, this is a bug in kubesim."
)


class FinalRun:
    """Follows a booted cluster. `test` is the function that Hypothesis runs, and `reader` what it reads instead."""

    def __init__(
        self, cluster: TestedCluster, test: Callable[..., object], reader: ClusterReader | None = None
    ) -> None:
        self.is_permuted = False
        self.timing: Timing = {}  # The latencies that the search for races injects.
        self._cluster = cluster
        self._test = test
        self._step_numbers = count()
        self._recorder = ClusterRecorder(cluster, "Counterexample", has_appendix=True, more_meta={COUNTEREXAMPLE: True})
        self._reads = ReadLog(reader or cluster)
        self._journal = Journal(cluster, self._record_command)

    async def catch_up(self) -> None:
        """Publishes the state that the test has read after its last write, but nothing later. Call it before `save`."""
        observer = self._cluster.observer
        if (revision := observer.read_ahead_revision) > observer.published_revision:
            await receive_writes()
            observer.flush(revision)

    def save(self, error: BaseException, *, machine: type | None = None, case: str = "") -> str:
        """Saves the run up to now, and returns what to tell the user."""
        self._recorder.stop()
        if not is_crash_of(error, self._cluster.custom_components):  # The crash of a component is a finding.
            if is_raised_in_kubesim(error):
                return RAISED_IN_KUBESIM
            if is_error_in_test(error, definitions_in(self._cluster)) or is_mistyped_command(error):
                return ERROR_IN_TEST
        failure = failure_of_machine(error, machine) if machine else failure_of_test(error, self._test, case)
        try:
            return self._save(self._with_unique_name(failure, case), error)
        except Exception as problem:  # It must not replace the test's failure.
            return f"The counterexample could not be saved: {type(problem).__name__}: {problem}"

    def _save(self, failure: Failure, error: BaseException) -> str:
        directory = claim_directory(Path(".kubesim", failure.module, failure.name), node_id() or self._test.__module__)
        loads = self._read_loads(error)
        found = Counterexample(
            property=failure.property,
            message=failure.message,
            cause=error.cause if isinstance(error, BrokenInvariantError) else "",
            fix=error.fix if isinstance(error, BrokenInvariantError) else "",
            state=facts_of(self._cluster.observer.latest) | traffic_facts(loads),
            test=node_id(),
            revision=self._cluster.observer.published_revision,
            read_objects=self._reads.objects,
            read_fields=self._reads.fields,
            delays=[" ".join(subject) for subject in self.timing],
            reads_first=self._journal.reads_first,
            format=2,
        )
        try:
            if self.is_permuted:
                raise InexpressibleError("the option permute_seed")
            files = scenario_files(self._cluster, self._journal, directory.name, found)
        except NoScenarioError as reason:
            replace_files(directory, {RECORDING: self._finish_recording(found, loads)})
            command = shlex.join(["kubesim", "report", (directory / RECORDING).as_posix(), PAGE])
            return f"The counterexample is saved as a recording, because {reason}. To watch it:\n  {command}"
        replace_files(directory, {path: text.encode() for path, text in files.items()})
        command = shlex.join(["kubesim", "run", directory.as_posix(), "--report", PAGE])
        notice = f"{SECRETS_NOTICE}\n" if has_secrets_notice(files) else ""
        return f"The counterexample is saved as a scenario. {notice}To watch it:\n  {command}"

    def _read_loads(self, error: BaseException) -> list[Load]:
        """The traffic whose `failed` is among the test's last reads, the latest first."""
        at_failure = error.traffic_reads if isinstance(error, BrokenInvariantError) else None
        reads = reversed((at_failure or self._cluster.traffic_reads).items())
        loads = {each.load.traffic.name: each.load for each in self._cluster.clients}
        return [loads[name] for name, seconds in reads if self._reads.is_recent(seconds)]

    def _with_unique_name(self, failure: Failure, case: str) -> Failure:
        """Hypothesis can report several failures of one test."""
        saved = vars(self._test).setdefault(SAVED, {}).setdefault(failure.name, [])
        identity = (failure, case, self._journal.steps, self._journal.files)
        if identity not in saved:
            saved.append(identity)
        number = saved.index(identity) + 1
        return failure if number == 1 else failure._replace(name=f"{failure.name}-{number}")

    def _record_command(self, line: str) -> None:
        self._reads.note_command(line)
        after = self._cluster.sim.decisions.revision
        self._recorder.writer.step(self._recorder.now_ns, {"kubectl": [line]}, next(self._step_numbers), after=after)

    def _finish_recording(self, found: Counterexample, loads: list[Load]) -> bytes:
        recorder = self._recorder
        recorder.writer.line(
            recorder.now_ns, {APPENDIX: appendix_of(self._cluster, recorder.origin_ns, recorder.writer)}
        )
        reads = reads_of(found, loads)
        description = describe_end(self._cluster.observer.latest, reads, loads)
        recorder.writer.line(recorder.now_ns, {"end": True, **end_of_failure(found, reads, description)})
        return gzip.compress(recorder.lines.getvalue(), mtime=0)
