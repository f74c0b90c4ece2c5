"""The guesses about images with which stored runs of `EARLIER_DEFAULTS` were recorded."""

import re

from kubesim.api.image_names import DEFAULT_TAG, repository_of, short_name, split_image
from kubesim.containers.image_programs import words
from kubesim.runtime import well_known_tags as tags
from kubesim.runtime.image_guesses import ImageGuesses

NO_SLIPS = words("bongo candy congo daddy ghosts golan host http mango mongol paddy pythons reds tomcats")


class EarlierImageGuesses(ImageGuesses):
    """`my-app` can be pulled, a description makes no image exist, and more names count as mistakes."""

    gives_advice = False

    def is_declared(self, image: str) -> bool:  # noqa: ARG002 - it overrides
        """No image is."""
        return False

    def absence(self, image: str) -> str | None:
        """The kind of `Refusal` for an image that no registry has; None if it can be pulled."""
        tag = split_image(image)[2]
        if tag.startswith("@"):
            return self.absence(short_name(image)) if _is_library(image) else tags.absence_of(image)
        if tag == f":{DEFAULT_TAG}" and self.is_on_every_node(image):
            return None
        return tags.absence_of(image) or ("no-tag" if _lacked_tag(image) else None)

    def is_on_every_node(self, image: str) -> bool:
        """Whether the user must have built the image and loaded it."""
        name, _, tag = image.partition("@")[0].partition(":")
        is_slip = name not in NO_SLIPS and tags.resembles_known_name(name)
        return tags.is_local_image(image) and not (is_slip or name in tags.ELSEWHERE or tag == "404")


def _is_library(image: str) -> bool:
    return repository_of(image) == repository_of(short_name(image))


def _lacked_tag(image: str) -> bool:
    registry, repository, tag = split_image(image)
    if _is_library(image):
        rare = tags.RARE_VARIANTS.get(short_name(image))
        return rare is not None and any(re.fullmatch(rare, word) for word in tag[1:].split("-"))
    return tag == ":404" or (
        tags.is_of_publisher(registry, repository) and not tags.is_plausible_tag(repository, tag[1:])
    )
