"""The errors that commands for a background cluster show to the user."""


class ServiceError(Exception):
    """Bad input, or a command that cannot work now; the message says why and what to do."""


class NoProfileError(ServiceError):
    """There is no cluster of that name."""


class StoppedError(ServiceError):
    """The cluster exists, but is not running."""
