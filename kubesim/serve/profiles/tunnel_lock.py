"""Tells other commands that `kubesim tunnel` is running. The lock ends with its process, also if that is killed."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from kubesim.serve.profiles.profile import Profile
from kubesim.system.files import try_lock

FILE = "tunnel"


@contextmanager
def marking_tunnel(profile: Profile) -> Iterator[None]:
    """Marks the profile as having a tunnel during the block."""
    (profile.folder / FILE).touch()
    descriptor = try_lock(profile.folder / FILE)
    try:
        yield
    finally:
        if descriptor is not None:  # Otherwise another tunnel has the lock.
            os.close(descriptor)


def has_tunnel(profile: Profile) -> bool:
    """Whether a tunnel to the profile's cluster is running."""
    try:
        descriptor = try_lock(profile.folder / FILE, shared=True)
    except FileNotFoundError:
        return False
    if descriptor is not None:
        os.close(descriptor)
    return descriptor is None
