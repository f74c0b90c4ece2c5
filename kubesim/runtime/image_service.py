"""The CRI's ImageService: lists, pulls and removes the images of a node.

Each runtime subclasses it to define its image names and its pull errors.
Upstream: ImageService in k8s.io/cri-api/pkg/apis/runtime/v1/api.proto.
"""

from collections.abc import Iterable, Mapping, Sequence

from kubesim.containers.behaviour import Behaviour
from kubesim.containers.environment import File
from kubesim.containers.image_files import files_of
from kubesim.containers.known_images import KnownImage, custom_image, known_image
from kubesim.containers.profile import Profile
from kubesim.runtime.cri import Credentials, CriError, Image
from kubesim.runtime.disk import Disk
from kubesim.runtime.image_store import ImageStore
from kubesim.runtime.layers import Manifest, library_manifest
from kubesim.runtime.registry import Refusal, Registries
from kubesim.sim import Clock


class ImageService:
    """The images of one node."""

    socket: str = ""

    def __init__(
        self, clock: Clock, profile: Profile, registries: Registries, present_images: Iterable[str], disk_bytes: int
    ) -> None:
        self.is_up = True
        self.registries = registries
        self.pulls_images = profile.pulls_images  # Otherwise every image is present, and no registry is asked.
        self.images = ImageStore(clock, registries, self.describe, present_images)
        self.disk = Disk(disk_bytes, self.images.used_bytes)
        self._profile = profile
        self._described: dict[str, Image] = {}

    def image_status(self, image: str) -> Image | None:
        """The image, if the node has it."""
        self._check()
        if self.pulls_images:
            if (present := self.images.get(image)) is not None:
                return present
            if self.registries.was_loaded(image):
                return self.images.add_unseen(image)
            self.registries.note_missing(image)
            return None
        found = self._described.get(image)
        if found is None:
            found = self._described[image] = self.describe(library_manifest(image))
        return found

    def image_config(self, image: str) -> KnownImage | None:
        """The image's configuration: from its publication, else from the scenario, else from the well-known images."""
        manifest = self.images.manifest(image)
        told = (manifest.behaviour if manifest is not None else None) or self._profile.told(image)
        return (custom_image(told) if isinstance(told, Behaviour) else None) or known_image(image)

    def image_user(self, image: str) -> str:
        """The user that an image specifies; "0" is root, "" means unknown."""
        known = self.image_config(image)
        if known is None or (self._profile.assumes_healthy and not known.is_complete):
            return ""
        return "0" if known.user == "root" or (known.is_complete and not known.user) else known.user

    def image_files(self, image: str) -> Mapping[str, File]:
        """The files of an image by path, for an image volume."""
        return files_of(self.image_config(image))

    def list_images(self) -> Sequence[Image]:
        """All images on the node, in the order in which they were added."""
        return self.images.all()

    async def pull_image(self, image: str, credentials: Sequence[Credentials] = ()) -> Image:
        """Pulls an image; raises CriError with the runtime's message if the pull fails."""
        self._check()
        if not self.pulls_images:
            return self.images.add_unseen(image)
        try:
            pulled = await self.images.pull(image, credentials)
        except Refusal as refusal:
            error = self.pull_error(image, refusal)
            error.refusal = refusal.kind
            raise error from None
        self._check()
        return pulled

    def images_changed(self) -> int:
        """A counter that changes whenever the node's images change."""
        return self.images.changes

    def image_fs_info(self) -> int:
        """The total size of all images in bytes."""
        return self.images.used_bytes()

    def image_arrivals(self) -> Mapping[str, int]:
        """When each image was added, by its full name."""
        return self.images.arrivals

    def image_uses(self) -> Mapping[str, int]:
        """When each image was last used to create a container, by its full name."""
        return self.images.uses

    def full_name(self, image: str) -> str:
        """The name under which the node stores an image."""
        manifest = self.images.manifest(image)
        return manifest.name if manifest is not None else image

    def remove_image(self, image: str) -> None:
        """Removes an image and the layers that no other image uses."""
        self._check()
        self.images.remove(image)

    # -- runtime-specific names and errors ------------------------------------------------------------------

    def describe(self, manifest: Manifest) -> Image:
        """The image as this runtime reports it."""
        raise NotImplementedError

    def pull_error(self, image: str, refusal: Refusal) -> CriError:
        """This runtime's message for a registry error."""
        raise NotImplementedError

    def unavailable(self) -> CriError:
        """The error for a call while the runtime's socket refuses connections."""
        return CriError(
            "Unavailable",
            'connection error: desc = "transport: Error while dialing: dial unix '
            f'{self.socket}: connect: connection refused"',
        )

    def _check(self) -> None:
        if not self.is_up:
            raise self.unavailable()
