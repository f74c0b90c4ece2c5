"""Keeps the import paths of earlier releases working.

An old path gives the same module object as the new one, so `isinstance`, pickles and `python -m` work with both.
Type checkers do not run this finder: a documented old path also has a `.pyi` file that re-exports its names.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import CodeType, ModuleType
from typing import Any

# Old path -> new path, both below `kubesim.`. The submodules of a package move with it; the longest match applies.
# A module that left a renamed package is listed below the package's new name, so `from old import module` finds it.
MOVED = {
    "addons.dns.corefile": "containers.corefile",
    "api.front": "api.connection",
    "apiserver.auth.policy_rule": "api.policy_rule",
    "apiserver.cel.regexp": "api.regexp",
    "apiserver.http.answers": "apiserver.http.encoding",
    "apiserver.http.bulk": "apiserver.http.response_pacer",
    "apiserver.http.carriers": "apiserver.http.spdy_transport",
    "apiserver.http.front": "apiserver.http.server",
    "apiserver.http.pages": "apiserver.http.non_resource",
    "apiserver.http.patience": "apiserver.http.timeouts",
    "apiserver.http.responding": "apiserver.http.response_writer",
    "apiserver.http.streaming": "apiserver.http.watch",
    "apiserver.selection": "api.selection",
    "bridge": "serve.bridge",
    "browser": "serve.browser",
    "checks": "testing.checks",
    "cli.compare_runs": "interop.comparison.recordings",
    "cli.selftest": "interop.comparison.selftest",
    "client.kubectl": "kubectl",
    "client.shell": "kubectl.shell",
    "cluster.looking": "cluster.reader",
    "compare": "history.compare",
    "compose": "interop.compose",
    "containers.foresight": "containers.prediction",
    "containers.shell.tails": "containers.shell.script_analysis",
    "exercise": "lessons.exercise",
    "fidelity": "cli.coverage",
    "history.answer_text": "why.answer_text",
    "history.figures": "presentation.figures",
    "history.packet": "why.packet",
    "history.picture": "presentation.picture",
    "history.recording.observer": "client.observer",
    "history.stops": "presentation.stops",
    "history.web": "web",
    "history.why": "why",
    "importing": "interop.importing",
    "interop.availability": "availability",
    "interop.importing.references": "api.pod_references",
    "interop.what_if": "what_if",
    "kubelet.process_status": "containers.process_status",
    "kubelet.runtime": "runtime",
    "kubelet.runtime.pages": "runtime",
    "labs.grading": "grading.labs",
    "lessons.exercise.course": "lessons.course",
    "lessons.exercise.workplace": "lessons.exercise.goal_shell",
    "lessons.scenario.comparisons": "history.where",
    "protobuf": "api.protobuf",
    "realcluster": "interop.realcluster",
    "recording": "history.recording",
    "runtime.answering": "runtime.http_handler",
    "scenario": "lessons.scenario",
    "serve.browser.desk": "serve.browser.terminal",
    "serve.browser.lesson_text": "serve.workspace.lesson_text",
    "serve.browser.problems": "serve.workspace.problems",
    "serve.browser.replay": "grading.journal_replay",
    "serve.browser.site.compiling": "cli.site_compiling",
    "serve.browser.site.fetching": "serve.pinned_packages",
    "serve.control.control": "serve.daemon.control_api",
    "serve.control.workplace": "serve.control.dashboard_actions",
    "serve.daemon.agent_tools": "serve.agent_tools",
    "serve.daemon.certificates": "serve.profiles.certificates",
    "serve.daemon.control": "serve.control",
    "serve.daemon.course": "serve.courses.course",
    "serve.daemon.daemon": "serve.profiles.daemon",
    "serve.daemon.dashboard": "serve.dashboard.server",
    "serve.daemon.dashboard_feed": "serve.dashboard.feed",
    "serve.daemon.dashboard_guard": "serve.dashboard.guard",
    "serve.daemon.dashboard_terminal": "serve.dashboard.terminal",
    "serve.daemon.desk": "serve.host_shell",
    "serve.daemon.editor_library": "serve.dashboard.editor_library",
    "serve.daemon.errors": "serve.errors",
    "serve.daemon.exercise": "serve.courses.exercise",
    "serve.daemon.exercise_cluster": "serve.courses.exercise_cluster",
    "serve.daemon.grading": "grading.attempts",
    "serve.daemon.hints": "serve.courses.hints",
    "serve.daemon.home": "serve.profiles.home",
    "serve.daemon.kubeconfig": "serve.profiles.kubeconfig",
    "serve.daemon.loopback_server": "serve.control.loopback_server",
    "serve.daemon.pinned_packages": "serve.pinned_packages",
    "serve.daemon.profile": "serve.profiles.profile",
    "serve.daemon.request_body": "serve.control.request_body",
    "serve.daemon.saved_nodes": "serve.control.saved_nodes",
    "serve.daemon.saved_scenario": "serve.control.saved_scenario",
    "serve.daemon.saved_volumes": "serve.checkpoint.files",
    "serve.daemon.scenario_player": "serve.control.scenario_player",
    "serve.daemon.script_place": "serve.courses.script_environment",
    "serve.daemon.task_run": "serve.courses.task_run",
    "serve.daemon.tls": "serve.profiles.tls",
    "serve.daemon.trace_in_run": "serve.control.trace_in_run",
    "serve.daemon.yaml_edit": "serve.profiles.yaml_edit",
    "serve.search_words": "serve.search.words",
    "serve.service": "serve.daemon",
    "serve.submissions": "grading.submissions",
    "service": "serve.daemon",
    "testing.child_output": "testing.hosting.child_output",
    "testing.client_defaults": "testing.hosting.client_defaults",
    "testing.container": "testing.hosting.container",
    "testing.drawn": "testing.varying",
    "testing.ending": "testing.final_state",
    "testing.executables": "testing.hosting.executables",
    "testing.exploration": "testing.fault_search.search",
    "testing.external_program": "testing.hosting.external_program",
    "testing.failure_file": "testing.fault_search.failure_file",
    "testing.findings": "testing.fault_search.findings",
    "testing.interpreters": "testing.hosting.interpreters",
    "testing.kopf_process": "testing.hosting.programs",
    "testing.life_cycle": "testing.fault_search.life_cycle",
    "testing.lockstep": "testing.hosting.lockstep",
    "testing.operator_command": "testing.fault_search.operator_command",
    "testing.operator_process": "testing.fault_search.operator_process",
    "testing.operator_transport": "testing.fault_search.operator_process",
    "testing.paired_front": "testing.hosting.socket_pair_server",
    "testing.play": "testing.fault_search.play",
    "testing.programs": "testing.hosting.programs",
    "testing.report": "testing.fault_search.report",
    "testing.search": "testing.fault_search.search",
    "testing.search_workers": "testing.fault_search.search_workers",
    "testing.shrinking": "testing.fault_search.shrinking",
    "testing.side_effects": "testing.fault_search.side_effects",
    "testing.simulated": "testing.fault_search.simulated",
    "testing.socket_pair_server": "testing.hosting.socket_pair_server",
    "testing.sweep_plan": "testing.sweep_runs",
    "testing.sweep_settings": "testing.sweep_runs",
    "testing.sweep_workers": "testing.sweep_runs",
    "testing.usual_life": "testing.fault_search.life_cycle",
    "testing.watch_faults": "testing.fault_search.watch_faults",
    "testing.webhook_manifests": "testing.hosting.webhook_manifests",
    "testing.webhook_server": "testing.hosting.webhook_server",
    "testing.webhook_service": "testing.hosting.webhook_service",
    "testing.worker_main": "system.worker_main",
    "testing.worker_pool": "system.worker_pool",
    "testing.worker_runs": "testing.fault_search.worker_runs",
    "types": "api.types",
    "waiting": "cluster.waiting",
    "web.figures": "web.static_export",
}
OLD_CONFORMANCE = "kubesim_fidelity.images"  # The only old path in another root package.
_OLD_PREFIXES = tuple(f"kubesim.{old}" for old in MOVED)


def current_name(name: str) -> str:
    """The path that a module has today."""
    if name.startswith(_OLD_PREFIXES):  # This runs for every import of the process.
        parts = name.split(".")
        for length in range(len(parts), 1, -1):
            if new := MOVED.get(".".join(parts[1:length])):
                return current_name(".".join(["kubesim", new, *parts[length:]]))
    if f"{name}.".startswith(f"{OLD_CONFORMANCE}."):
        return name.replace(OLD_CONFORMANCE, "kubesim.containers.conformance", 1)
    return name


def _current_spec(name: str) -> ModuleSpec | None:
    from importlib.util import find_spec  # Most runs use no old path.

    return find_spec(current_name(name))


class MovedModules:
    """An import finder and loader for the paths in `MOVED`."""

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """A spec for an old path; None for any other."""
        if current_name(name) == name or (current := _current_spec(name)) is None:
            return None
        loader: Any = self  # Inheriting from importlib.abc.Loader would slow down every command's start.
        return ModuleSpec(name, loader, origin=current.origin)

    def create_module(self, _spec: ModuleSpec) -> None:
        """Lets Python create a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        """Replaces the placeholder with the module at the new path."""
        sys.modules[module.__name__] = import_module(current_name(module.__name__))

    def get_code(self, name: str) -> CodeType:
        """The code that `python -m` runs."""
        current: Any = _current_spec(name)
        code: CodeType = current.loader.get_code(current.name)
        return code
