"""Formats a scheduling attempt: the score table, the nodes that were filtered out, and why the chosen node won."""

from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.phrases import join_names, pluralize
from kubesim.scheduler.explain.preemption import format_preemption

ROWS_MAX = 20

Fields = Mapping[str, Any]
COMPARED = ("chosen", "nominated", "message", "error", "evaluated", "table")


def story_in_lines(story: Fields) -> list[str]:
    """Formats all attempts for one Pod. An attempt with the same result as the previous one takes a single line."""
    lines: list[str] = []
    before: Fields | None = None
    for attempt in story["attempts"]:
        title = f"{story['pod']}, attempt {attempt['attempt']}, at {attempt['t']:.3f} s"
        if before is not None and all(attempt.get(key) == before.get(key) for key in COMPARED):
            lines.append(f"{title}: same as attempt {before['attempt']}")
            continue
        lines += ["", title, *attempt_in_lines(attempt)] if lines else [title, *attempt_in_lines(attempt)]
        before = attempt
    return lines


def attempt_in_lines(attempt: Fields) -> list[str]:
    """Formats one attempt: its score table and the explanation."""
    if "error" in attempt:
        return [f"The attempt failed: {attempt['error']}"]
    table: Fields | None = attempt.get("table")
    if table is None:
        return _without_table(attempt)
    lines = _looked_at(attempt, table)
    if any("weighted" in entry for entry in table.get("feasible", ())):
        lines += ["", *scores_in_lines(table, attempt.get("chosen", "")), ""]
    lines += [_rejection(entry) for entry in table.get("rejected", ())]
    lines.append(verdict(attempt, table))
    if "preemption" in table:
        lines += format_preemption(table["preemption"])
    return lines


def _without_table(attempt: Fields) -> list[str]:
    """Formats an attempt from its trace record, when the history for the table has been compacted."""
    lines = [f"The score table is not available: {attempt['forgotten']}."] if "forgotten" in attempt else []
    if attempt.get("scores"):
        best = ", ".join(f"{node} {total}" for node, total in attempt["scores"].items())
        lines.append(f"The best nodes and their scores: {best}.")
    for reason, count in (attempt.get("rejected") or {}).items():
        lines.append(f"{pluralize(count, 'node')}: {reason}")
    chosen = attempt.get("chosen")
    return [*lines, f"{chosen} was chosen." if chosen else f"No node fits: {attempt.get('message', '')}"]


def _has_stopped_early(attempt: Fields, table: Fields) -> bool:
    evaluated: int = attempt.get("evaluated", attempt["nodes"])
    # The table also lists the nodes that PreFilter excluded by name, as it does for the Pods of a DaemonSet.
    entries = (*table.get("feasible", ()), *table.get("rejected", ()))
    listed = sum(entry.get("count", len(entry["nodes"])) for entry in entries)
    return bool(attempt.get("feasible") and max(evaluated, listed) < attempt["nodes"])


def _looked_at(attempt: Fields, table: Fields) -> list[str]:
    if not _has_stopped_early(attempt, table) or attempt.get("firstFeasible"):
        return []
    evaluated = attempt["evaluated"]
    nodes = attempt["nodes"]
    if evaluated == 1 and attempt["feasible"] == 1:
        return [f"The Pod now fits on its nominated node {attempt['chosen']}, so only 1 of {nodes} nodes is evaluated."]
    return [
        f"Only {evaluated} of {nodes} nodes were evaluated: the search stops at {attempt['feasible']} feasible nodes "
        "(percentageOfNodesToScore); the search for the next Pod starts where this one stopped."
    ]


def scores_in_lines(table: Fields, chosen: str) -> list[str]:
    """Formats each node's scores by plugin, normalized and weighted, with the raw score in brackets.

    A plugin that gives all nodes the same score is listed below the table instead of in a column.
    """
    weights: Mapping[str, int] = table["plugins"]
    entries = table["feasible"]
    columns = [place for place in range(len(weights)) if len({entry["weighted"][place] for entry in entries}) > 1]
    names = [f"{name} x{weight}" if weight != 1 else name for name, weight in weights.items()]
    heads = ["NODE", *(names[place] for place in columns), "TOTAL", ""]
    rows: list[list[str]] = []
    hidden = 0
    for entry in entries:
        cells = [f"{entry['weighted'][place]} ({entry['raw'][place]})" for place in columns]
        for node in entry["nodes"]:
            if len(rows) >= ROWS_MAX and node != chosen:
                hidden += 1
                continue
            mark = "← chosen" if node == chosen else "tied" if node in table["best"] else ""
            rows.append([node, *cells, str(entry["total"]), mark])
        hidden += entry.get("count", len(entry["nodes"])) - len(entry["nodes"])
    lines = in_columns([heads, *rows])
    if hidden:
        hint = "" if any("count" in entry for entry in entries) else " (`--output json` lists them)"
        lines.append(f"and {pluralize(hidden, 'node')} more{hint}")
    alike = [place for place in range(len(weights)) if place not in columns]
    if alike:
        same = ", ".join(f"{[*weights][place]} {entries[0]['weighted'][place]}" for place in alike)
        lines.append(f"Equal for all nodes: {same}")
    return lines


def in_columns(rows: Sequence[Sequence[str]]) -> list[str]:
    """Aligns rows in columns that are three spaces apart."""
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    return ["   ".join(f"{cell:<{width}}" for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]


def _names_of(entry: Fields) -> str:
    """The nodes of an entry. It has a `count` if it does not name them all."""
    if "count" in entry:
        return f"{', '.join(entry['nodes'][:3])} and {entry['count'] - 3} more"
    return join_names(entry["nodes"])


def _rejection(entry: Fields) -> str:
    count = entry.get("count", len(entry["nodes"]))
    names = _names_of(entry)
    out = f"{names} is filtered out" if count == 1 else f"{names} are filtered out"
    return f"{out} ({entry['plugin']}): {entry['words']}."


def verdict(attempt: Fields, table: Fields) -> str:
    """Which node was chosen, by how much, and how a tie was broken; or that none was."""
    chosen = attempt.get("chosen", "")
    if not chosen:
        return f"No node fits. kube-scheduler reports: {attempt.get('message', '')}"
    if attempt.get("firstFeasible"):
        return f"{chosen} is chosen: the profile has no Score plugins, so the search stops at the first feasible node."
    if attempt.get("evaluated") == 1 and _has_stopped_early(attempt, table):  # Its nominated node.
        return f"{chosen} is chosen without scoring."
    entries = table.get("feasible", ())
    best = table["best"]
    if not entries or "weighted" not in entries[0]:
        return f"{chosen} is chosen: it is the only feasible node, so scoring is skipped."
    total = entries[0]["total"]
    ties = table.get("bestCount", len(best))
    if chosen not in best and ties <= len(best):
        names = join_names(best)
        return f"{chosen} is chosen because of an extender's scores; the plugins alone would choose {names}."
    if ties > 1:
        others = join_names(best) if ties == len(best) else f"{ties} nodes"
        return f"{others} are tied ({total} points); {chosen} was picked at random, based on the seed."
    if len(entries) == 1:
        return f"{chosen} is chosen with {total} points."
    return f"{chosen} is chosen with {total} points; next is {_names_of(entries[1])} with {entries[1]['total']}."


def pods_in_lines(pods: Sequence[Fields]) -> list[str]:
    """Formats the Pods that have scheduling attempts, and their results."""
    rows = [(one["pod"], str(one["attempts"]), one["node"] or f"none: {one['message']}") for one in pods]
    return in_columns([("POD", "ATTEMPTS", "NODE"), *rows])
