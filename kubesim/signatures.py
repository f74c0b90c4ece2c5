"""Reads the parameters of a function or a class, such as a user's test, operator or scheduler plugin."""

import inspect
from annotationlib import Format
from collections.abc import Callable


def signature_of(function: Callable[..., object]) -> inspect.Signature:
    """Like `inspect.signature`, but an annotation can have a name that is imported only for the type checker."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)  # noqa: TID251
