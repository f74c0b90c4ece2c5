"""The rules of the kubelet's levels, applied to the drawn rows. A flaw is a student's misconception."""

import re


def number_in(text):
    found = re.search(r"\d+", text)
    return int(found[0]) if found else 0


def probes(drawn, flaw=""):
    def has_failed(lane, track):
        results = "".join("x" if mark.kind == "cross" else "." for mark in lane.marks if mark.track == track)
        failures = "x" * number_in(lane.labels[track])
        flawed = {
            "stays": failures in results,
            "total": results.count("x") >= len(failures),
            "first": results[-1] == "x",
        }
        return flawed.get(flaw, results.endswith(failures))

    def action(lane):
        kinds = [label.split("**")[1] for label in lane.labels]
        failed = {kind for track, kind in enumerate(kinds) if has_failed(lane, track)}
        restarting = {"readiness": set(kinds), "liveness": {"startup"}}.get(flaw, {"startup", "liveness"})
        if failed & restarting:
            return "Restart"
        return "Not ready" if failed or "startup" in kinds else "Ready"

    return {row.key: action(row.cells[0]) for row in drawn.rows}


def pressure(drawn, flaw=""):
    def rank(row):
        used, request = (number_in(mark.text) for mark in row.cells[0].marks)
        priority = number_in(row.notes[0])
        return {
            "": (used <= request, priority, request - used),
            "largest": (-used,),
            "priority first": (priority, request - used),
            "no priority": (request - used,),
            "class": (request > 0, used <= request, priority, request - used),
            "usage": (used <= request, priority, -used),
        }[flaw]

    return {"one": min(drawn.rows, key=rank).buttons[0]}


RULES = {
    "probes": (
        probes,
        {
            "readiness restarts": "readiness",
            "no liveness restart": "liveness",
            "adds failures": "total",
            "one failure": "first",
            "no recovery": "stays",
        },
    ),
    "pressure": (
        pressure,
        {
            "the largest Pod": "largest",
            "the lowest priority": "priority first",
            "ignores priority": "no priority",
            "BestEffort first": "class",
            "usage instead of excess": "usage",
        },
    ),
}
