"""The list of benchmarks. A benchmark is a function that returns figures; its name has "-" for the function's "_"."""

from __future__ import annotations

# Module → its benchmarks.
MODULES = {
    "control_plane": ("control_plane", "real_control_plane", "served_pods"),
    "idle_time": ("idle_time",),
    "starting": ("lesson", "commands"),
    "testing": ("testing",),
    "search": ("search",),
    "kubectl": ("kubectl",),
    "writes": ("writes", "creates"),
    "clusters": ("idle", "large", "huge"),
    "sets": ("sets", "huge_sets", "set_growth"),
    "scheduling": ("scheduling", "scheduling_curve"),
    "workloads": ("rollout", "rack", "autoscalers", "idle_objects"),
    "etcd": ("etcd",),
    "etcd_served": ("etcd_served", "real_etcd"),
    "https": ("https",),
    "crowd": ("crowd",),
    "growth": ("growth", "long_lists"),
    "served": ("served",),
    "proxy": ("proxy",),
    "dashboard": ("dashboard",),
    "dashboard_figure": ("dashboard_figure",),
    "explaining": ("explaining", "explaining_long", "explaining_large"),
    "browser": ("browser", "browser_slow"),
}
BENCHMARKS = {name.replace("_", "-"): module for module, names in MODULES.items() for name in names}
# Each of these takes a minute or more, or repeats another benchmark at a different size.
ON_REQUEST = (
    "served-pods",
    "huge",
    "huge-sets",
    "scheduling-curve",
    "served",
    "dashboard",
    "dashboard-figure",
    "crowd",
    "long-lists",
    "explaining-long",
    "explaining-large",
    "browser-slow",
)
DEFAULT = tuple(name for name in BENCHMARKS if name not in ON_REQUEST)
# These measure only CPU time and memory, so two versions can run at once on one CPU.
CPU_BOUND = (
    "lesson", "testing", "kubectl", "writes", "creates", "idle", "large", "huge", "sets", "huge-sets", "set-growth",
    "scheduling", "scheduling-curve", "rollout", "rack", "autoscalers", "idle-objects", "proxy", "explaining",
)  # fmt: skip
# `--beside` does not apply to these. The first two measure other programs, and return no figures if those are not in
# PATH. `growth` compares a version with itself.
WITHOUT_BASELINE = ("real-control-plane", "real-etcd", "growth")
