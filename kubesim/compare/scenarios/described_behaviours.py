"""Finds the differences that depend on a container behavior which only the simulated side has.

A real cluster runs the image itself, whatever `cluster.images` or the annotation `kubesim.dev/behavior` describe. Only
a stand-in is meant to behave as described. So kubesim also runs without the other descriptions. Whatever changes
between its own runs with and without them says nothing about the real cluster.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.api.image_names import repository_of, short_name
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.fitting import with_spec
from kubesim.compare.real_cluster.requirements import images_in
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE, Row
from kubesim.history.compare.runs import Item
from kubesim.phrases import join_names
from kubesim.scenario import Loaded


def images_with_lacking_behaviour(loaded: Loaded, rows: Iterable[Object]) -> list[str]:
    """The images that have a described behavior and no stand-in. `rows` are those of a simulated run."""
    pods = (row["object"] for row in rows if row.get("kind") == "Pod" and "verb" in row)
    annotated = [pod for pod in pods if BEHAVIOUR_ANNOTATION in (field(pod, "metadata.annotations") or {})]
    replaced = _names_with_stand_in(loaded)
    described = dict.fromkeys([*loaded.scenario.spec.cluster.images, *images_in(annotated)])
    return [image for image in described if image not in replaced]


def without_lacking_behaviours(loaded: Loaded) -> Loaded:
    """The scenario with only those entries of `cluster.images` that have a stand-in."""
    cluster = loaded.scenario.spec.cluster
    replaced = _names_with_stand_in(loaded)
    images = {image: behaviour for image, behaviour in cluster.images.items() if image in replaced}
    return with_spec(loaded, cluster=cluster.model_copy(update={"images": images}))


def _names_with_stand_in(loaded: Loaded) -> set[str]:
    """A behavior can be described for an image or for its repository."""
    images = loaded.scenario.spec.replay.stand_ins
    return {name for image in images for name in (image, repository_of(image), short_name(image))}


def mark_dependent_rows(rows: Sequence[Row], effects: Sequence[Row], images: Sequence[str]) -> tuple[Row, ...]:
    """Marks the rows that differ, if they also differ in `effects`: the table of the runs with and without them."""
    remark = f"{NOT_COMPARABLE}: it depends on the behavior that only kubesim gives {join_names(images)}"
    dependent = {number for number, row in enumerate(effects) if row.status == "differs"}
    return tuple(
        replace(row, status=NOT_COMPARABLE, remark=remark) if row.status == "differs" and number in dependent else row
        for number, row in enumerate(rows)
    )


def dependent_details(details: Sequence[Item], effects: Sequence[Item]) -> list[Item]:
    """The differences in the steps and their states that the runs with and without the behaviors have too."""
    dependent = {(each.finding.step, each.finding.object, each.finding.what) for each in effects}
    return [each for each in details if (each.finding.step, each.finding.object, each.finding.what) in dependent]
