"""Image layers and manifests.

A real image is a list of compressed tar files identified by digest, and a node pulls only those that it lacks. A
simulated image has a shared base layer (Debian or Alpine) and one layer of its own, both without content. Digests
are derived from names, so they are the same on every node and in every run.
Upstream: the OCI image specification.
"""

from functools import lru_cache
from hashlib import sha256

import msgspec

from kubesim.api.image_names import normalised, repository_of, split_image
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.known_images import ALPINE_BYTES, MB, known_image

UNKNOWN_IMAGE_BYTES = 10 * MB
BASES = {"debian": 28 * MB, "alpine": ALPINE_BYTES}
REBUILT_BYTES = 2 * MB  # The size of the new layer of a rebuilt image.


class Layer(msgspec.Struct, frozen=True):
    """A layer's digest and compressed size."""

    digest: str
    size_bytes: int


class Manifest(msgspec.Struct, frozen=True):
    """An image manifest. `behaviour` was published with the image; None uses the table of well-known images."""

    name: str
    digest: str
    layers: tuple[Layer, ...]
    behaviour: Behaviour | None = None
    version: int = 0  # How many times the tag was published.

    @property
    def size_bytes(self) -> int:
        """The total compressed size of the layers."""
        return sum(layer.size_bytes for layer in self.layers)


@lru_cache(maxsize=4096)
def library_manifest(image: str) -> Manifest:
    """The manifest of an image that the user has not published: a well-known image, or a small default."""
    name = normalised(image)
    tag = split_image(image)[2]
    known = known_image(image)
    size, base = (known.size_bytes, known.base) if known else (UNKNOWN_IMAGE_BYTES, "")
    digest = tag[1:] if tag.startswith("@") else f"sha256:{_hash(name)}"
    layers: tuple[Layer, ...] = (Layer(f"sha256:{_hash(name, 'layer')}", size),)
    if base in BASES and size > BASES[base]:
        layers = (_base(base), Layer(layers[0].digest, size - BASES[base]))
    return Manifest(name, digest, layers)


def published_layers(image: str, version: int, size_bytes: int) -> tuple[Layer, ...]:
    """The layers of a rebuilt image: those that it had before, and a new one."""
    size = size_bytes or UNKNOWN_IMAGE_BYTES
    new = min(REBUILT_BYTES, size)
    old = Layer(f"sha256:{_hash(repository_of(image), 'base')}", size - new)
    return (*((old,) if old.size_bytes else ()), Layer(f"sha256:{_hash(normalised(image), str(version))}", new))


def _base(name: str) -> Layer:
    return Layer(f"sha256:{_hash(name, 'base image')}", BASES[name])


def _hash(*words: str) -> str:
    return sha256("#".join(words).encode()).hexdigest()
