"""The configuration of one extender, and the error that a failed call raises.

Upstream: Extender in staging/src/k8s.io/kube-scheduler/config/v1/types.go.
"""

from collections.abc import Callable
from typing import Any

import msgspec


class ExtenderConfig(msgspec.Struct, frozen=True):
    """One entry of `extenders`. `call` is set for an in-process Python extender."""

    url_prefix: str
    filter_verb: str = ""
    prioritize_verb: str = ""
    preempt_verb: str = ""
    bind_verb: str = ""
    weight: int = 0
    enable_https: bool = False
    tls: dict[str, Any] = {}
    timeout_seconds: float = 5.0
    node_cache_capable: bool = False
    managed_resources: tuple[str, ...] = ()
    ignorable: bool = False
    call: Callable[[str, dict[str, Any]], Any] | None = None


class ExtenderError(Exception):
    """A call to an extender failed or returned an invalid response."""
