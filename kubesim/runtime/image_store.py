"""The images and layers stored on one node.

A pull takes a short time for the manifest, plus the size of the missing layers divided by the registry's bandwidth.
An image can be referenced by name, tag or digest. The kubelet removes unused images when the disk is full
(`kubesim.kubelet.image.images`). Not supported: signatures and mirrors.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence

from kubesim.api.image_names import normalised, repository_of, split_image
from kubesim.runtime.cri import Credentials, Image
from kubesim.runtime.layers import Layer, Manifest, library_manifest
from kubesim.runtime.registry import LOOKUP_SECONDS, TIMEOUT_SECONDS, Refusal, Registries
from kubesim.sim import Clock

Describe = Callable[[Manifest], Image]


class ImageStore:
    """The images of one node. `describe` returns an image as the runtime reports it."""

    def __init__(self, clock: Clock, registries: Registries, describe: Describe, present: Iterable[str] = ()) -> None:
        self.changes = 0  # Counts additions and removals, so that a changed list is noticed.
        self._clock = clock
        self._registries = registries
        self._describe = describe
        self._manifests: dict[str, Manifest] = {}  # By full name, in insertion order.
        self._images: dict[str, Image] = {}
        self._layers: dict[str, int] = {}  # Digest -> size.
        self.uses: dict[str, int] = {}  # Name -> when a container was last created from it.
        self.arrivals: dict[str, int] = {}  # Name -> when it was added, in virtual nanoseconds.
        for image in present:
            self.add(library_manifest(image))

    def add(self, manifest: Manifest) -> Image:
        """Stores an image on the node. An existing tag then points to the new manifest."""
        before = self._manifests.get(manifest.name)
        self._manifests[manifest.name] = manifest
        self._layers.update((layer.digest, layer.size_bytes) for layer in manifest.layers)
        self.arrivals.setdefault(manifest.name, self._clock.now_ns())
        image = self._images[manifest.name] = self._describe(manifest)
        if before != manifest:
            self.changes += 1
            self._drop_layers(before)
        return image

    def add_unseen(self, image: str) -> Image:
        """Preloads an image from the table of well-known images, without a pull."""
        return self.add(library_manifest(image))

    def get(self, image: str) -> Image | None:
        """Looks up a stored image by name or digest."""
        manifest = self.manifest(image)
        return self._images[manifest.name] if manifest is not None else None

    def manifest(self, image: str) -> Manifest | None:
        """The manifest of a stored image."""
        found = self._manifests.get(normalised(image))
        if found is None and (digest := split_image(image)[2]).startswith("@"):
            for each in self._manifests.values():
                if f"@{each.digest}" == digest and repository_of(each.name) == repository_of(image):
                    return each
        return found

    def use(self, image: str) -> None:
        """Records that a container was created from the image."""
        manifest = self.manifest(image)
        if manifest is not None:
            self.uses[manifest.name] = self._clock.now_ns()

    def remove(self, image: str) -> None:
        """Removes the image and the layers that no other image uses."""
        manifest = self.manifest(image)
        if manifest is not None:
            del self._manifests[manifest.name], self._images[manifest.name], self.arrivals[manifest.name]
            self.changes += 1
            self._drop_layers(manifest)

    def all(self) -> Sequence[Image]:
        """All images, in the order in which they were added."""
        return tuple(self._images.values())

    def manifests(self) -> Sequence[Manifest]:
        """The manifests of all images, in the order in which they were added."""
        return tuple(self._manifests.values())

    def used_bytes(self) -> int:
        """The compressed size of all layers. Shared layers are counted once."""
        return sum(self._layers.values())

    async def pull(self, image: str, credentials: Sequence[Credentials] = ()) -> Image:
        """Downloads the missing layers of `image`; raises `Refusal` if the registry rejects the pull."""
        registries = self._registries
        if registries.trouble(image) == "timeout":
            await asyncio.sleep(TIMEOUT_SECONDS)
        await asyncio.sleep(LOOKUP_SECONDS)
        manifest = registries.look_up(image, credentials)
        have = self.manifest(image)
        if have is not None and have.digest == manifest.digest:
            return self._images[have.name]
        registries.count(image, credentials, self._clock.now_ns())
        await asyncio.sleep(registries.seconds_for(image, self.missing(manifest)))
        if kind := registries.trouble(image):
            raise Refusal(kind)  # The registry went down during the download.
        return self.add(manifest)

    def missing(self, manifest: Manifest) -> list[Layer]:
        """The layers that the node lacks."""
        return [layer for layer in manifest.layers if layer.digest not in self._layers]

    def _drop_layers(self, manifest: Manifest | None) -> None:
        needed = {layer.digest for each in self._manifests.values() for layer in each.layers}
        for layer in manifest.layers if manifest is not None else ():
            if layer.digest not in needed:
                self._layers.pop(layer.digest, None)
