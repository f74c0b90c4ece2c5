"""Turns the record of a scheduling attempt into what the picture draws. Its size does not grow with the cluster.

A record has a `table` (`kubesim/scheduler/explain/table_data.py`) if it is from a recording, or if the dashboard was
open. Otherwise it has only the number of nodes for each reason, and the highest total scores.
"""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.phrases import pluralize
from kubesim.presentation.picture.entries import by_number

ROWS_MAX = 4
VICTIMS_MAX = 4
EQUAL = ""  # Stands for the plugins that give every node the same score.


def attempt_view(attempt: Object) -> Object:
    """The filter results, the scores and the preemption candidates of an attempt."""
    view: Object = {key: attempt[key] for key in ("nodes", "evaluated", "chosen", "nominated") if key in attempt}
    table = attempt.get("table")
    if table is None:
        return view | _summary(attempt)
    feasible = table.get("feasible", [])
    rejected = table.get("rejected", [])
    view["passed"] = _passed(feasible)
    view["rejected"] = _rejected(rejected)
    if feasible and "weighted" in feasible[0]:
        view |= _scores(list(table["plugins"]), feasible, attempt.get("chosen", ""))
    if "preemption" in table:
        view["preemption"] = _preemption(table["preemption"])
    return view


def _summary(attempt: Object) -> Object:
    chosen = attempt.get("chosen")
    feasible = attempt.get("feasible", 0)
    rejected = (attempt.get("rejected") or {}).items()
    totals = sorted((attempt.get("scores") or {}).items(), key=lambda item: (-item[1], item[0] != chosen))
    return {
        "passed": [_label([chosen], feasible)] if chosen else [],
        "rejected": [{"label": _label([], count), "why": reason} for reason, count in rejected][:ROWS_MAX],
        "plugins": ["total"],
        "scores": [_row(node, [total], is_chosen=node == chosen) for node, total in totals[:ROWS_MAX]],
        "unlisted": feasible - len(totals[:ROWS_MAX]) if totals else 0,
    }


def _passed(feasible: Sequence[Object]) -> list[str]:
    names = sorted((name for group in feasible for name in group["nodes"]), key=by_number)
    return names if len(names) <= ROWS_MAX else [_label([], sum(map(_count, feasible)))]


def _rejected(groups: Sequence[Object]) -> list[Object]:
    """One row for each node; if there are too many, one for each distinct explanation, or else for each reason."""
    if sum(map(_count, groups)) < ROWS_MAX:
        groups = [group | {"nodes": [name]} for group in groups for name in group["nodes"]]
    if len(groups) <= ROWS_MAX:
        ordered = sorted(groups, key=lambda group: by_number(group["nodes"][0]))
        return [_rejection([group], group["words"]) for group in ordered]
    by_reason: dict[str, list[Object]] = {}
    for group in groups:
        by_reason.setdefault(", ".join(group["reasons"]), []).append(group)
    return [_rejection(same, same[0]["words"] if len(same) == 1 else reason) for reason, same in by_reason.items()]


def _rejection(groups: Sequence[Object], why: str) -> Object:
    names = sorted((name for group in groups for name in group["nodes"]), key=by_number)
    return {"label": _label(names, sum(map(_count, groups))), "plugin": groups[0]["plugin"], "why": why}


def _scores(plugins: list[str], feasible: Sequence[Object], chosen: str) -> Object:
    """Rows whose parts add up to their total. Plugins that make no difference are merged, unless none makes one."""
    columns = list(zip(*(group["weighted"] for group in feasible), strict=True))
    counted = [place for place, column in enumerate(columns) if any(column)]
    deciding = [place for place in counted if len(set(columns[place])) > 1] or counted
    equal = [place for place in counted if place not in deciding]

    def parts(group: Object) -> list[int]:
        weighted = group["weighted"]
        return ([sum(weighted[place] for place in equal)] if equal else []) + [weighted[place] for place in deciding]

    total = sum(map(_count, feasible))
    rows: list[tuple[Object, int]] = []
    highest = feasible[0]
    home = next((group for group in feasible if chosen in group["nodes"]), None)
    if home is None:  # A group lists only its first nodes.
        home = next((group for group in feasible if "count" in group), highest)
    for group in sorted(feasible, key=lambda group: group is not home):
        others = sorted((name for name in group["nodes"] if name != chosen), key=by_number)
        count = _count(group) - (group is home)
        if group is home:
            rows.append((_row(chosen, parts(group), is_chosen=True), 1))
        if total <= ROWS_MAX:
            rows += [(_row(name, parts(group)), 1) for name in others]
        elif count:
            rows.append((_row(_label(others, count), parts(group)), count))
    shown = rows[:ROWS_MAX]
    return {
        "plugins": ([EQUAL] if equal else []) + [plugins[place] for place in deciding],
        "equal": [plugins[place] for place in equal],
        "scores": [row for row, _ in shown],
        "unlisted": total - sum(count for _, count in shown),
    }


def _row(label: str, parts: list[int], *, is_chosen: bool = False) -> Object:
    return {"label": label, "parts": parts, "total": sum(parts), "isChosen": is_chosen}


def _preemption(found: Object) -> Object:
    candidates = sorted(found.get("candidates", ()), key=lambda each: each["node"] != found.get("node"))
    return {
        "candidates": [_candidate(each) for each in candidates[:2]],
        "unlisted": len(candidates[2:]),
        "because": found.get("because", ""),
        "hopeless": [
            {"label": _label(sorted(group["nodes"], key=by_number), len(group["nodes"])), "why": group["reason"]}
            for group in found.get("hopeless", [])[:ROWS_MAX]
        ],
    }


def _candidate(candidate: Object) -> Object:
    victims = candidate["victims"]
    return {
        "node": candidate["node"],
        "victims": victims[:VICTIMS_MAX],
        "unlisted": len(victims[VICTIMS_MAX:]),
        "spared": len(candidate.get("spared", ())),
    }


def _count(group: Object) -> int:
    return int(group.get("count", len(group["nodes"])))


def _label(names: Sequence[str], count: int) -> str:
    """`node-1, node-2`, `node-1 and 49 more`, or `50 nodes` without names."""
    if not names:
        return pluralize(count, "node")
    return ", ".join(names) if count == len(names) < ROWS_MAX else f"{names[0]} and {count - 1} more"
