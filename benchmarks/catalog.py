"""The list of benchmarks. A benchmark is a function that returns figures; its name has "-" for the function's "_"."""

# The last release, with which each row is compared unless `--beside` names another version.
BASELINE = "0490ebcff"
# Module → its benchmarks.
MODULES = {
    "starting": ("lesson", "start", "commands", "lookups"),
    "course_pages": ("course_pages",),
    "testing": ("testing", "application"),
    "properties": ("given_examples", "machine_examples"),
    "machine_searches": ("false_machines", "true_machine"),
    "idle_time": ("idle_time",),
    "stepping": ("stepping",),
    "explaining": ("explaining", "explaining_large"),
    "writes": ("writes",),
    "https": ("https",),
    "scheduling": ("scheduling",),
    "clusters": ("large", "huge"),
    "workloads": ("rollout", "idle_objects"),
    "traffic": ("traffic",),
    "sets": ("set_growth",),
    "control_plane": ("control_plane",),
    "search": ("search",),
    "growth": ("growth", "long_lists"),
    "browser": ("browser",),
    "rewinding": ("rewinding",),
}
BENCHMARKS = {name.replace("_", "-"): module for module, names in MODULES.items() for name in names}
# Each of these takes minutes, so it runs only if it is named, and is repeated only with `--runs`.
ON_REQUEST = (
    "explaining-large", "huge", "search", "growth", "long-lists", "browser", "rewinding", "false-machines",
    "true-machine",
)  # fmt: skip
DEFAULT = tuple(name for name in BENCHMARKS if name not in ON_REQUEST)
# These measure only CPU time and memory, so two versions can run at once on one CPU.
CPU_BOUND = (
    "lesson", "commands", "testing", "application", "idle-time", "explaining", "writes", "https", "scheduling", "large",
    "rollout", "traffic", "given-examples", "machine-examples", "lookups", "course-pages", "stepping", "false-machines",
    "true-machine",
)  # fmt: skip
# These need no baseline: each checks a limit, most of them for the ratio of two measurements in one run.
WITHOUT_BASELINE = ("huge", "idle-objects", "set-growth", "control-plane", "search", "growth", "rewinding")
