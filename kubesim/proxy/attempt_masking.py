"""Masks the parts of a failed attempt that come from a Secret, because recordings and MQTT contain no Secrets.

Upstream has no counterpart. Left out: earlier values of a Secret, which a running container may still have,
values that a program has encoded, and parts of a value other than a URL that it has combined with other text.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Iterator

from msgspec.structs import replace

from kubesim.api.attempts import MASK, TEXT_LENGTH_MAX, Attempt
from kubesim.api.pod_references import pod_references
from kubesim.api.resources import PODS, SECRETS, SERVICES, Resource
from kubesim.api.stored import Stored

LENGTH_MIN = 4
TOKEN_LENGTH_MIN = 12  # A value of this length is also masked inside a word.
TOKEN_PREFIX_LENGTH = 32  # Only this much of it must match, because long fields are truncated.
URL = re.compile(r"://(?:[^/\s]*@)?([\w.-]+)(?::\d+)?([^?\s]*)")  # The groups are the host and the path.
HOST_AND_PORT = re.compile(r"[\w.-]+:\d+")
SERVICE_DOMAIN = re.compile(r"\.svc(\..*)?$")
VALUE_LENGTH_MAX = 10_000

Lookup = Callable[[Resource, str], Stored | None]


def without_secrets(attempt: Attempt, get: Lookup) -> Attempt:
    """Masks each field that contains a value of the sender's Secrets, or is part of one, such as a URL's host."""
    attempt = with_masked_calls(attempt, get)
    pod = get(PODS, attempt.pod)
    if pod is None or not (values := list(_secret_values(pod, get))):
        return attempt
    tokens = [value[:TOKEN_PREFIX_LENGTH] for value in values if len(value) >= TOKEN_LENGTH_MIN]
    prefixes = tuple(_url_prefixes(values))

    def mask(text: str) -> str:
        if text.startswith(prefixes) or any(token in text for token in tokens):
            return MASK
        is_secret = any(_contains(text, value) or _contains(value, text) for value in values)
        return MASK if is_secret else text

    name, _, namespace = SERVICE_DOMAIN.sub("", attempt.host).partition(".")
    is_service = get(SERVICES, f"{namespace or pod.namespace}/{name}") is not None  # Its name is no secret.
    failure = attempt.failure
    masked = replace(
        attempt,
        host=attempt.host if is_service else mask(attempt.host),
        address=mask(attempt.address),
        path=mask(attempt.path),
    )
    reason = failure.reason
    for old, new in ((attempt.host, masked.host), (attempt.address, masked.address), (attempt.path, masked.path)):
        reason = reason.replace(old, new)
    if failure.status.startswith("HTTP"):  # The reason is the program's own text.
        reason = mask(reason)
    backend_path = MASK if masked.path == MASK else attempt.backend_path
    return replace(
        masked, backend_path=backend_path, failure=replace(failure, address=mask(failure.address), reason=reason)
    )


def with_masked_calls(attempt: Attempt, get: Lookup) -> Attempt:
    """Masks the calls behind an attempt, each with the Secrets of its sender."""
    return attempt if attempt.call is None else replace(attempt, call=without_secrets(attempt.call, get))


def _url_prefixes(values: list[str]) -> Iterator[str]:
    """The hosts and paths of URLs, to which a program may append a search domain or more segments."""
    urls = (f"://{value}" if HOST_AND_PORT.fullmatch(value) else value for value in values)
    for host, path in URL.findall("\n".join(urls)):
        if len(host) >= LENGTH_MIN:
            yield f"{host}."
        if len(path.strip("/")) >= LENGTH_MIN:
            yield path[:TEXT_LENGTH_MAX]


def _contains(text: str, part: str) -> bool:
    """Whether a text contains another one as whole words."""
    text = text.lower()
    part = part.strip("/").lower()
    return len(part) >= LENGTH_MIN and part in text and bool(re.search(rf"(?<!\w){re.escape(part)}(?!\w)", text))


def _secret_values(pod: Stored, get: Lookup) -> Iterator[str]:
    for name in dict.fromkeys(each.name for each in pod_references(pod.object["spec"]) if each.kind == "Secret"):
        if secret := get(SECRETS, f"{pod.namespace}/{name}"):
            for value in (secret.object.get("data") or {}).values():
                yield b64decode(value or "")[:VALUE_LENGTH_MAX].decode(errors="replace").strip()
