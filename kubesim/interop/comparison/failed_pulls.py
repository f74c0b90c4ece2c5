"""Images that a real cluster could not pull.

By default every image exists in a scenario, so a rollout to a missing tag would differ for that reason alone. The
simulated side then gets `strictImages`. Its recording names the images, so that the verdict can say so.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.history.compare.recorded_run import RecordedRun
from kubesim.interop.realcluster.fitting import with_spec
from kubesim.lessons.scenario import Loaded
from kubesim.lessons.scenario.registries import act
from kubesim.phrases import join_names
from kubesim.runtime import Registries

STRICT_IMAGES = "strictImagesFor"  # The entry of a simulated run's first line with the images that made it strict.
PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff")
STATUS_FIELDS = {
    "initContainers": "initContainerStatuses",
    "containers": "containerStatuses",
    "ephemeralContainers": "ephemeralContainerStatuses",
}


def images_to_refuse(loaded: Loaded, real_rows: Iterable[Object]) -> list[str]:
    """The images that a real run could not pull, and that the scenario pulls only because it lacks `strictImages`."""
    cluster = loaded.scenario.spec.cluster
    if cluster.strict_images or cluster.behavior != "plausible":  # No other behavior asks a registry.
        return []
    registries = Registries()
    for action in cluster.registries:
        act(registries, action)
    for image, policy in failed_pulls(real_rows):
        if registries.has(image):
            registries.note_pull(image, policy)
    return registries.assumed_images


def with_strict_images(loaded: Loaded) -> Loaded:
    """The scenario with `strictImages: true`."""
    return with_spec(loaded, cluster=loaded.scenario.spec.cluster.model_copy(update={"strict_images": True}))


def why_strict(runs: Sequence[RecordedRun]) -> str:
    """The clause of a verdict for which kubesim got `strictImages`; "" for any other."""
    images = list(dict.fromkeys(str(image) for run in runs for image in run.meta.get(STRICT_IMAGES, ())))
    if not images:
        return ""
    return f"kubesim ran with `strictImages: true`, because the real cluster could not pull {join_names(images)}"


def doubts_about_pulls(runs: Sequence[RecordedRun]) -> Iterator[str]:
    """Yields a sentence if only the real runs have failed to pull an image, such as one in a private registry."""
    simulated = [run for run in runs if run.is_simulated]
    expected = {image for run in simulated for image, _ in failed_pulls(run.rows)}
    real = dict.fromkeys(image for run in runs if not run.is_simulated for image, _ in failed_pulls(run.rows))
    if simulated and (images := [image for image in real if image not in expected]):
        yield f"Only the real cluster failed to pull {join_names(images)}, which may be the cause."


def failed_pulls(rows: Iterable[Object]) -> Iterator[tuple[str, str]]:
    """Yields the image and the pull policy of a container, for each row in which it waits after a failed pull."""
    for row in rows:
        if row.get("kind") != "Pod" or row["namespace"].startswith("kube-"):
            continue
        for containers, statuses in STATUS_FIELDS.items():
            reported = field(row["object"], f"status.{statuses}") or ()
            failed = [each["name"] for each in reported if field(each, "state.waiting.reason") in PULL_FAILURES]
            for container in field(row["object"], f"spec.{containers}") or ():
                if container["name"] in failed:
                    yield container["image"], container.get("imagePullPolicy", "")
