"""Lets the benchmarks run with earlier releases, in which some of the internals that they use had other names."""

from __future__ import annotations

import sys
from importlib import import_module
from pkgutil import resolve_name

# Benchmark module → current name → name in 0.1, both below `kubesim.`.
OLDER_NAMES = {
    "browser": {"serve.browser.site.files:SiteHandler": "browser.site.files:SiteHandler"},
    "dashboard": {
        "serve.daemon.control_api:Control": "service.control.control:Control",
        "serve.daemon.control_api:PREFIX": "service.control.control:PREFIX",
    },
    "etcd": {"etcd:Member.attach_storage": "etcd:Member.keep_in"},
    "etcd_served": {"sim.real_time:run_in_wall_time": "sim.wall_timers:run_in_wall_time"},
    "explaining": {
        "history.why:ClusterHistory": "history.why:PastOfCluster",
        "serve.control.watch:NarrationStream": "service.control.watch:Telling",
        "serve.control.why:answer_as_data": "service.control.why:answered",
        "serve.dashboard.feed:Feed": "service.dashboard_feed:Feed",
        "serve.daemon.history_limit:enforce_history_limit": "service.history_limit:keep_history_short",
    },
    "proxy": {
        "proxy.config:ProxyNode": "proxy.config:NodeFacts",
        "proxy.packet:ConnectionState": "proxy.packet:Memory",
    },
}


def add_current_names(benchmark_module: str) -> None:
    """Defines each name that a benchmark module uses and the measured kubesim lacks, as an alias of the older name."""
    for current, older in OLDER_NAMES.get(benchmark_module, {}).items():
        module_name, _, path = f"kubesim.{current}".partition(":")
        try:
            module = import_module(module_name)
        except ModuleNotFoundError:
            module = sys.modules[module_name] = import_module(f"kubesim.{older.partition(':')[0]}")
        class_name, _, attribute = path.rpartition(".")
        owner = getattr(module, class_name) if class_name else module
        if not hasattr(owner, attribute):
            setattr(owner, attribute, resolve_name(f"kubesim.{older}"))
