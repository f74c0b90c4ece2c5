"""Points out the images that only the real cluster could not pull."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.history.compare.recorded_run import RecordedRun
from kubesim.phrases import join_names

PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff")
STATUS_FIELDS = {
    "initContainers": "initContainerStatuses",
    "containers": "containerStatuses",
    "ephemeralContainers": "ephemeralContainerStatuses",
}


def doubts_about_pulls(runs: Sequence[RecordedRun]) -> Iterator[str]:
    """Yields a sentence if only the real runs have failed to pull an image, such as one in a private registry."""
    simulated = [run for run in runs if run.is_simulated]
    expected = {image for run in simulated for image in failed_pulls(run.rows)}
    real = dict.fromkeys(image for run in runs if not run.is_simulated for image in failed_pulls(run.rows))
    if simulated and (images := [image for image in real if image not in expected]):
        yield f"Only the real cluster failed to pull {join_names(images)}, which may be the cause."


def failed_pulls(rows: Iterable[Object]) -> Iterator[str]:
    """Yields the image of a container, for each row in which it waits after a failed pull."""
    for row in rows:
        if row.get("kind") != "Pod" or row["namespace"].startswith("kube-"):
            continue
        for containers, statuses in STATUS_FIELDS.items():
            reported = field(row["object"], f"status.{statuses}") or ()
            failed = [each["name"] for each in reported if field(each, "state.waiting.reason") in PULL_FAILURES]
            for container in field(row["object"], f"spec.{containers}") or ():
                if container["name"] in failed:
                    yield container["image"]
