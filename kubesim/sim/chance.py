"""The source of all randomness: seeded streams for the simulation, and unseeded secrets for real sockets.

Each component has its own named stream, so an extra draw in the scheduler does not change the names of Pods. Streams
are derived with SHA-256, because Python's `hash` differs between processes.
"""

import secrets
from contextlib import AbstractContextManager
from contextvars import ContextVar
from hashlib import sha256
from random import Random

# The alphabet of k8s.io/apimachinery/pkg/util/rand: no vowels and no look-alikes, so no words arise.
NAME_ALPHABET = "bcdfghjklmnpqrstvwxz2456789"
NAME_SUFFIX_LENGTH = 5
ASIDE = ContextVar("kubesim_aside", default="")  # The suffix of the streams for UIDs and names.


def drawing_aside() -> AbstractContextManager[object]:
    """Gives the current task separate streams for UIDs and names, so that the block changes no later ones."""
    return ASIDE.set("/aside")


class Chance:
    """The random streams of one simulation."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.bootstrap_uid_stream = "bootstrap-uid"
        self._streams: dict[str, Random] = {}

    def stream(self, name: str) -> Random:
        """Returns the stream called `name`. It produces the same numbers in every run with the same seed."""
        stream = self._streams.get(name)
        if stream is None:
            digest = sha256(f"{self.seed}/{name}".encode()).digest()
            stream = self._streams[name] = Random(int.from_bytes(digest[:16], "big"))
        return stream

    def uid(self, _of: str = "", /) -> str:
        """Generates a version 4 UUID for a new object, such as "Pod/default/web"."""
        return self._uuid("uid" + ASIDE.get())

    def bootstrap_uid(self) -> str:
        """Generates the UID of a built-in object. Their number does not change the UIDs of other objects."""
        return self._uuid(self.bootstrap_uid_stream)

    def _uuid(self, stream: str) -> str:
        bits = self.stream(stream).getrandbits(128)
        bits = (bits & ~(0xF << 76) & ~(0x3 << 62)) | (0x4 << 76) | (0x2 << 62)
        text = f"{bits:032x}"
        return f"{text[:8]}-{text[8:12]}-{text[12:16]}-{text[16:20]}-{text[20:]}"

    def name_suffix(self, length: int = NAME_SUFFIX_LENGTH) -> str:
        """Generates the suffix for `metadata.generateName`."""
        return "".join(self.stream("name" + ASIDE.get()).choices(NAME_ALPHABET, k=length))

    def generated_name(self, _kind: str, _namespace: str, prefix: str, /) -> str:
        """Generates the name of a new object that has `metadata.generateName`."""
        return prefix + self.name_suffix()

    def recorded_node(self, _uid: str, /) -> str:
        """During a replay, the node to which this Pod was bound in the recording; otherwise ""."""
        return ""


def fresh_seed() -> int:
    """A seed that differs with each call, for an order that a student must not be able to predict."""
    return secrets.randbits(64)


# Secrets protect real sockets, so they come from the operating system and not from the seed.

SECRET_BYTES = 32


def new_secret() -> str:
    """Generates an unguessable token for a URL or a cookie."""
    return secrets.token_urlsafe(SECRET_BYTES)


def new_salt(size: int) -> bytes:
    """Generates a password salt of `size` bytes."""
    return secrets.token_bytes(size)
