"""The only place that uses names of other libraries which are not public (ADR 63).

Each module here serves one library or feature, for which there is no public way. Any release of a library can change
such a name. kubesim then still imports, and the feature that needs the name reports it.
"""

import warnings
from collections.abc import Iterator
from contextlib import contextmanager


class UnsupportedVersionError(RuntimeError):
    """The installed version of a library lacks a private name that a feature needs."""


class UnsupportedVersionWarning(UserWarning):
    """The same, for a feature without which a test can still run."""


@contextmanager
def needed_to(purpose: str, library: str) -> Iterator[None]:
    """Turns the error for a changed name into one that names the feature and the `library`'s distribution."""
    try:
        yield
    except (AttributeError, ImportError, KeyError, TypeError) as error:
        raise UnsupportedVersionError(describe_change(purpose, library, error)) from error


@contextmanager
def wanted_to(purpose: str, library: str) -> Iterator[None]:
    """Like `needed_to`, but only warns, and skips the rest of the block."""
    try:
        with needed_to(purpose, library):
            yield
    except UnsupportedVersionError as error:
        warnings.warn(str(error), UnsupportedVersionWarning, stacklevel=3)


def describe_change(purpose: str, library: str, error: Exception) -> str:
    """The message for the `error` that a changed name has caused."""
    from importlib.metadata import version

    return (
        f"kubesim cannot {purpose} with {library} {version(library)} ({type(error).__name__}: {error}); "
        f"upgrade kubesim, or install another version of {library}"
    )
