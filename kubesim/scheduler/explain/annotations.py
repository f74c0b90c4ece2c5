"""Formats an attempt as the Pod annotations that kube-scheduler-simulator writes and its web UI reads.

Each value is JSON with sorted keys. `filter-result` maps node → plugin → "passed" or the reason. `score-result` maps
node → plugin → raw score, and `finalscore-result` has the normalized and weighted scores. Most others map plugin →
"success", or "" if the plugin skipped the Pod. `result-history` lists all attempts. A plugin is listed only at the
extension points that it implements in kubesim.

Upstream: sigs.k8s.io/kube-scheduler-simulator, simulator/scheduler/plugin/resultstore and storereflector.
"""

import json
from collections.abc import Mapping
from typing import Any

from kubesim.scheduler.explain.table import RULED_OUT, Explanation, NodeRow
from kubesim.scheduler.framework.cluster_event import SIMULATOR_PREFIX
from kubesim.scheduler.framework.runtime import Framework

PREFIX = SIMULATOR_PREFIX
HISTORY = f"{PREFIX}result-history"
HISTORY_LENGTH_MAX = 128 * 1024  # The API server limits an object's annotations to 256 KiB in total.
PREEMPTION = "DefaultPreemption"
PASSED = "passed"
SUCCEEDED = "success"
VICTIMS = "preemption victim"


def annotations_of(
    framework: Framework, explanation: Explanation, node: str = "", nominated: str = ""
) -> dict[str, str]:
    """The annotations of one attempt. `node` is the node that the Pod was bound to, `nominated` its nominated node."""
    asked = explanation.asked
    is_bound = node != ""
    filtered = [row for row in explanation.rows if asked.filters and row.reasons != RULED_OUT.reasons]
    results: dict[str, Any] = {
        "prefilter-result-status": asked.pre_filter,
        "prefilter-result": {plugin: list(names) for plugin, names in asked.pre_filter_nodes.items()},
        "filter-result": {row.node: _filter_results(row, asked.filters) for row in filtered},
        "postfilter-result": {} if is_bound else _post_filter_results(framework, explanation, nominated),
        "prescore-result": asked.pre_score,
        "score-result": {row.node: _as_strings(row.raw) for row in explanation.rows if row.raw},
        "finalscore-result": {row.node: _as_strings(row.weighted) for row in explanation.rows if row.weighted},
        "reserve-result": {plugin.name: SUCCEEDED for plugin in framework.reserves} if is_bound else {},
        "permit-result": {plugin.name: SUCCEEDED for plugin in framework.permits} if is_bound else {},
        "permit-result-timeout": {},
        "prebind-result": {plugin.name: SUCCEEDED for plugin in framework.pre_binds} if is_bound else {},
        "bind-result": {framework.binds[0].name: SUCCEEDED} if is_bound and framework.binds else {},
    }
    return {PREFIX + name: _encode(result) for name, result in results.items()} | {f"{PREFIX}selected-node": node}


def with_history(found: Mapping[str, str], known: Mapping[str, str]) -> dict[str, str]:
    """Appends this attempt to the history annotation. The oldest attempts are dropped if it gets too long."""
    try:
        history = json.loads(known.get(HISTORY, "[]"))
    except ValueError:
        history = []
    history = [*(history if isinstance(history, list) else []), dict(found)]
    while len(history) > 1 and len(_encode(history)) > HISTORY_LENGTH_MAX:
        del history[0]
    return {**found, HISTORY: _encode(history)}


def _filter_results(row: NodeRow, filters: tuple[str, ...]) -> dict[str, str]:
    """The result of each Filter plugin, up to the first rejection."""
    if not row.is_out:
        return dict.fromkeys(filters, PASSED)
    asked = filters[: filters.index(row.rejected_by)] if row.rejected_by in filters else filters
    return dict.fromkeys(asked, PASSED) | {row.rejected_by: ", ".join(row.reasons)}


def _post_filter_results(framework: Framework, explanation: Explanation, nominated: str) -> dict[str, dict[str, str]]:
    result: dict[str, dict[str, str]] = {row.node: {} for row in explanation.rows if row.is_out}
    names = [plugin.name for plugin in framework.post_filters]
    if nominated and names:  # Without DefaultPreemption, the last PostFilter plugin is credited.
        result[nominated] = {PREEMPTION if PREEMPTION in names else names[-1]: VICTIMS}
    return result


def _as_strings(scores: Mapping[str, int]) -> dict[str, str]:
    return {plugin: str(score) for plugin, score in scores.items()}


def _encode(value: object) -> str:
    """Encodes a value as Go's encoding/json does."""
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")
