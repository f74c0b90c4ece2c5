"""Lets the benchmarks run with earlier releases, in which some of the internals that they use had other names."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from types import ModuleType

# Benchmark module → current name → its names in earlier releases, all below `kubesim.`.
OLDER_NAMES: dict[str, dict[str, tuple[str, ...]]] = {
    "browser": {"serve.browser.site.files:SiteHandler": ("browser.site.files:SiteHandler",)},
    "explaining": {
        "why:ClusterHistory": ("history.why:ClusterHistory", "history.why:PastOfCluster"),
        "serve.control.watch:NarrationStream": (
            "serve.service.control.watch:NarrationStream",
            "service.control.watch:Telling",
        ),
        "serve.control.why:answer_as_data": (
            "serve.service.control.why:answer_as_data",
            "service.control.why:answered",
        ),
        "serve.dashboard.feed:Feed": ("serve.service.dashboard_feed:Feed", "service.dashboard_feed:Feed"),
        "serve.daemon.history_limit:enforce_history_limit": (
            "serve.service.history_limit:enforce_history_limit",
            "service.history_limit:keep_history_short",
        ),
    },
}


def add_current_names(benchmark_module: str) -> None:
    """Defines each name that a benchmark module uses and the measured kubesim lacks, as an alias of an older name."""
    for current, older in OLDER_NAMES.get(benchmark_module, {}).items():
        module, attribute = find_first((current, *older))
        current_module, _, current_attribute = f"kubesim.{current}".partition(":")
        setattr(sys.modules.setdefault(current_module, module), current_attribute, getattr(module, attribute))


def find_first(names: Sequence[str]) -> tuple[ModuleType, str]:
    """The module and the attribute of the first name that exists."""
    errors = []
    for name in names:
        module_name, _, attribute = f"kubesim.{name}".partition(":")
        try:
            if hasattr(module := import_module(module_name), attribute):
                return module, attribute
        except ModuleNotFoundError as error:
            errors.append(str(error))
    raise ImportError(f"this version of kubesim has none of {', '.join(names)}: {'; '.join(errors)}")
