"""kubectl's errors, and how it prints them.

KubectlError              "error: …"
├── PlainError            printed as it is
└── RefusedError          for programs: the apiserver refused an object of a manifest
ApiError, TransportError  "Error from server (NotFound): …", "Unable to connect to the server: …"

Upstream: CheckErr in k8s.io/kubectl/pkg/cmd/util/helpers.go.
"""

import json
import re
from collections.abc import Iterable, Sequence

from kubesim.api.errors import ApiError, InvalidError, TransportError, UnauthorizedError


class KubectlError(Exception):
    """The command failed. `code` is the exit code."""

    def __init__(self, message: str = "", code: int = 1) -> None:
        super().__init__(message)
        self.code = code


class PlainError(KubectlError):
    """An error that kubectl prints without "error: " before it."""


class RefusedError(KubectlError):
    """The API server rejected an object of a manifest; the message names the file and line."""


class NoChangeError(KubectlError):
    """The object already is as the command would leave it, such as a Deployment that is paused again."""


FAILURES = (KubectlError, ApiError, TransportError)


def format_errors(errors: Sequence[Exception]) -> str:
    """The text that kubectl prints when it exits with these errors."""
    if len(errors) > 1:
        return "".join(f"{_of_server(error) or error}\n" for error in errors)
    error = errors[0]
    if isinstance(error, InvalidError):
        text = _invalid(error)
    elif isinstance(error, PlainError):
        text = str(error)
    else:
        text = _of_server(error) or f"error: {str(error).removeprefix('error: ')}"
    return text.removesuffix("\n") + "\n" if text else ""


def _of_server(error: Exception) -> str:
    if isinstance(error, UnauthorizedError):
        return f"error: You must be logged in to the server ({error})"
    if isinstance(error, ApiError):
        return f"Error from server ({error.reason}): {error}" if error.reason else f"Error from server: {error}"
    if not isinstance(error, TransportError):
        return ""
    host, refused, _ = str(error).removeprefix("dial ").partition(": connect: connection refused")
    if refused:
        return f"The connection to the server {host} was refused - did you specify the right host or port?"
    return f"Unable to connect to the server: {error}"


def _invalid(error: InvalidError) -> str:
    details = error.details or {}
    kind = details.get("kind", "")
    name = details.get("name", "")
    causes = list({f"{each.get('field', '')}: {each.get('message', '')}": None for each in details.get("causes") or ()})
    head = f"The {kind} {quoted(name)} is invalid" if kind or name else "The request is invalid"
    if not causes:
        return head if kind or name else f"{head}: {error}"
    return f"{head}: " + (causes[0] if len(causes) == 1 else "".join(f"\n* {cause}" for cause in causes)) + "\n"


def with_source(error: Exception, doing: str, source: str) -> Exception:
    """Prefixes the error's message with `error when creating "web.yaml": `."""
    if not source:
        return error
    words = f"error when {doing} {quoted(source)}: {error}"
    return type(error)(words, error.details) if isinstance(error, ApiError) else KubectlError(words)


def namespace_mismatch(found: str, expected: str) -> KubectlError:
    """The error for an object that names another namespace than the command."""
    return KubectlError(
        f'the namespace from the provided object "{found}" does not match the namespace "{expected}". '
        f"You must pass '--namespace={found}' to perform this operation."
    )


def aggregate(problems: Iterable[object]) -> str:
    """Joins several errors as Go clients do: `[a, b]`."""
    texts = list(dict.fromkeys(map(str, problems)))
    return texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]"


def quoted(text: object) -> str:
    """Go's `%q`."""
    return re.sub(
        r"\\(u00|.)", lambda found: "\\x" if found[1] == "u00" else found[0], json.dumps(text, ensure_ascii=False)
    )
