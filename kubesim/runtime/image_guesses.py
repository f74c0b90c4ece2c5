"""Decides whether an image exists that the user has neither published nor loaded."""

from collections.abc import Iterable

from kubesim.api.image_names import normalised
from kubesim.containers.profile import Profile
from kubesim.runtime.well_known_tags import absence_of, is_known_repository, is_local_image


class ImageGuesses:
    """An image exists if the profile describes it or a node's configuration lists it. Otherwise its name decides."""

    gives_advice = True  # Whether the Event of a failed pull says how to provide the image.

    def __init__(self, profile: Profile) -> None:
        self.profile = profile
        self._cached: set[str] = set()  # Full names.

    def add_cached(self, images: Iterable[str]) -> None:
        """Adds the images with which a node starts."""
        self._cached.update(map(normalised, images))

    def is_declared(self, image: str) -> bool:
        """Whether the cluster's configuration names the image. A well-known repository needs its tag for that."""
        if normalised(image) in self._cached or image in self.profile.behaviours:
            return True
        return self.profile.told(image) is not None and not is_known_repository(image)

    def absence(self, image: str) -> str | None:
        """The kind of `Refusal` for an image that no registry has; None if it can be pulled."""
        return None if self.is_declared(image) else absence_of(image)

    def is_on_every_node(self, image: str) -> bool:
        """Whether the user must have built the image and loaded it."""
        return is_local_image(image)

    def is_unknown(self, image: str) -> bool:
        """Whether nothing tells if the image was pushed."""
        return not self.is_declared(image) and not is_known_repository(image)
