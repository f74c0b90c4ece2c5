"""The notice that a run has pulled an image which strict images would have refused."""

from __future__ import annotations

from collections.abc import Sequence

from kubesim.phrases import join_names

# How to select strict images, by the way in which the cluster was created.
IN_SCENARIO = "add `strictImages: true` to the scenario's `cluster`"
IN_LESSON = "add `--set cluster.strictImages=true`"
IN_MARKER = "use `@pytest.mark.cluster(strict_images=True)`"
IN_MACHINE = 'add `"strict_images": True` to the state machine\'s `options`'
IN_TEST = "give the test's cluster the option `strict_images=True`"


def assumed_images_notice(images: Sequence[str], remedy: str) -> str:
    """The notice for `Registries.assumed_images`; "" if there are none."""
    if not images:
        return ""
    names = join_names(images)
    return f"kubesim pulled {names}, but a real cluster probably cannot. To make such a pull fail, {remedy}."
