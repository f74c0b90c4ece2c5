"""Points out the images that only the real cluster could not pull."""

from collections.abc import Iterator, Sequence

from kubesim.compare.real_cluster.pull_failures import FailedPull, failed_pulls, no_verdict_message
from kubesim.compare.scenarios.errors import NoRegistryError
from kubesim.history.compare.recorded_run import RecordedRun
from kubesim.phrases import join_names


def doubts_about_pulls(runs: Sequence[RecordedRun]) -> Iterator[str]:
    """Yields a sentence if only the real runs have failed to pull an image, such as one in a private registry."""
    if images := list(dict.fromkeys(each.image for failures in unexpected_failures(runs) for each in failures)):
        yield f"Only the real cluster failed to pull {join_names(images)}, which may be the cause."


def check_registries(runs: Sequence[RecordedRun]) -> None:
    """Raises NoRegistryError if a registry was unavailable during every real run."""
    outages = [[each for each in failures if each.is_registry_unavailable] for failures in unexpected_failures(runs)]
    if outages and all(outages):
        failures = outages[-1]
        raise NoRegistryError(no_verdict_message(failures[0], (each.image for each in failures)))


def unexpected_failures(runs: Sequence[RecordedRun]) -> list[list[FailedPull]]:
    """For each real run, the failed pulls of the images that kubesim could pull."""
    simulated = [run for run in runs if run.is_simulated]
    if not simulated:
        return []
    expected = {each.image for run in simulated for each in failed_pulls(run.rows)}
    real = (run for run in runs if not run.is_simulated)
    return [[each for each in failed_pulls(run.rows) if each.image not in expected] for run in real]
