"""Helpers that the checks share, to find containers and to name them in messages.

Upstream: k8s.io/pod-security-admission/policy/{visitor,helpers}.go.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from kubesim.api.stored import Object

CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")


class Violation(msgspec.Struct, frozen=True):
    """A failed check: its short reason and its details."""

    reason: str
    detail: str = ""


Check = Callable[[Object, Object], Violation | None]  # (metadata, spec)


def containers_of(spec: Object) -> Iterator[Object]:
    """Yields all init, regular and ephemeral containers."""
    for name in CONTAINER_LISTS:
        yield from spec.get(name) or ()


def security_context_of(holder: Object) -> Object:
    """The security context of a Pod or container."""
    context: Object = holder.get("securityContext") or {}
    return context


def container_names_where(spec: Object, holds: Callable[[Object], Any]) -> list[str]:
    """Returns the names of the containers that match a predicate."""
    return [container.get("name", "") for container in containers_of(spec) if holds(container)]


def join_quote(items: Iterable[str]) -> str:
    """Formats items as `"a", "b"`."""
    return ", ".join(f'"{item}"' for item in items)


def pluralize(word: str, items: Iterable[Any], several: str = "") -> str:
    """Returns the singular for exactly one item, and otherwise the plural."""
    return word if len(list(items)) == 1 else several or f"{word}s"


def format_containers(names: list[str]) -> str:
    """Formats names as `container "a"` or `containers "a", "b"`."""
    return f"{pluralize('container', names)} {join_quote(names)}"


def format_setters(pod_is_bad: bool, names: list[str]) -> str:
    """Formats where a field is set, such as `pod and container "a"`. Returns "" if it is not set."""
    parts = ["pod"] if pod_is_bad else []
    if names:
        parts.append(format_containers(names))
    return " and ".join(parts)


def is_windows(spec: Object) -> bool:
    """Whether a Pod's OS is Windows."""
    return bool((spec.get("os") or {}).get("name") == "windows")


def is_in_user_namespace(spec: Object) -> bool:
    """Whether the Pod has a user namespace, in which root has no privileges on the node."""
    return spec.get("hostUsers") is False
