"""The error of the commands about a service, in one sentence for the user."""

from __future__ import annotations


class ServiceError(Exception):
    """Bad input, or a command that cannot work now; the message says why and what to do."""


class NoProfileError(ServiceError):
    """There is no cluster of that name."""


class StoppedError(ServiceError):
    """The cluster is there, but does not run."""
