"""Finds the differences that depend on a container behavior which only the simulated side has.

A real cluster runs the image itself, whatever `cluster.images` or the annotation `kubesim.dev/behavior` describe. Only
a stand-in is meant to behave as described. So kubesim also runs without the other descriptions. Whatever changes
between its own runs with and without them says nothing about the real cluster.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.fitting import with_spec
from kubesim.compare.real_cluster.requirements import images_in, names_of_images, replaced_images
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE, Row
from kubesim.history.compare.recorded_run import IMITATED
from kubesim.history.compare.runs import Item
from kubesim.phrases import join_names
from kubesim.scenario import Loaded


def images_with_lacking_behaviour(loaded: Loaded, replay: Object, rows: Iterable[Object]) -> list[str]:
    """The images that have a described behavior and no stand-in. `rows` are those of a simulated run."""
    pods = (row["object"] for row in rows if row.get("kind") == "Pod" and "verb" in row)
    annotated = [pod for pod in pods if BEHAVIOUR_ANNOTATION in (field(pod, "metadata.annotations") or {})]
    replaced = _names_with_stand_in(loaded, replay)
    described = dict.fromkeys([*loaded.scenario.spec.cluster.images, *images_in(annotated)])
    return [image for image in described if image not in replaced]


def without_lacking_behaviours(loaded: Loaded, replay: Object) -> Loaded:
    """The scenario with only those entries of `cluster.images` that have a stand-in."""
    cluster = loaded.scenario.spec.cluster
    replaced = _names_with_stand_in(loaded, replay)
    images = {image: behaviour for image, behaviour in cluster.images.items() if image in replaced}
    return with_spec(loaded, cluster=cluster.model_copy(update={"images": images}))


def _names_with_stand_in(loaded: Loaded, replay: Object) -> set[str]:
    return names_of_images([*replaced_images(loaded), *replay.get(IMITATED, ())])


def mark_dependent_rows(rows: Sequence[Row], effects: Sequence[Row], images: Sequence[str]) -> tuple[Row, ...]:
    """Marks the rows that differ, if they also differ in `effects`: the table of the runs with and without them."""
    remark = f"{NOT_COMPARABLE}: it depends on the behavior that only kubesim gives {join_names(images)}"
    dependent = {row.text for row in effects if row.status == "differs"}
    return tuple(
        replace(row, status=NOT_COMPARABLE, remark=remark) if row.status == "differs" and row.text in dependent else row
        for row in rows
    )


def dependent_details(details: Sequence[Item], effects: Sequence[Item]) -> list[Item]:
    """The differences in the steps and their states that the runs with and without the behaviors have too."""
    dependent = {(each.finding.step, each.finding.object, each.finding.what) for each in effects}
    return [each for each in details if (each.finding.step, each.finding.object, each.finding.what) in dependent]
