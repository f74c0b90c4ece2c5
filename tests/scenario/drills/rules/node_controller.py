"""The rules of the node controller's levels, applied to the drawn rows. A flaw is a student's misconception."""

import re

STOP_HEARTBEATS = ("The node is powered off", "The kubelet is stopped", "No network to the control plane")


def number_in(text):
    found = re.search(r"\d+", text)
    return found and int(found[0])


def lengths(row, track):
    return [number_in(mark.text) for mark in row.cells[0].marks if mark.kind == "band" and mark.track == track]


def heartbeats(drawn, flaw=""):
    grace = number_in(drawn.head.cells[0].marks[0].text)

    def is_marked(row):
        fault = row.cells[0].marks[0].text
        stops = flaw == "any fault" or fault.startswith(STOP_HEARTBEATS[0] if flaw == "only off" else STOP_HEARTBEATS)
        return stops and (flaw == "at once" or (sum if flaw == "adds" else max)(lengths(row, 1)) > grace)

    return {row.key: "Mark Unknown" if is_marked(row) else "Leave Ready" for row in drawn.rows}


def outage(drawn, flaw=""):
    longest = (sum if flaw == "adds" else max)(lengths(drawn.head, 0 if flaw == "failure" else 1))

    def is_evicted(row):
        limit = number_in(row.notes[0])
        if flaw == "pdb" and "has a PDB" in row.notes:
            return False
        if flaw == "running" and "Its containers still run." in drawn.head.notes:
            return False
        return limit and (limit < longest or flaw == "never stops")

    return {row.key: "Evict" if is_evicted(row) else "Keep" for row in drawn.rows}


RULES = {
    "heartbeats": (
        heartbeats,
        {
            "only power counts": "only off",
            "any fault": "any fault",
            "no grace period": "at once",
            "gaps add up": "adds",
        },
    ),
    "outage": (
        outage,
        {
            "from the failure": "failure",
            "adds outages": "adds",
            "never canceled": "never stops",
            "PDB protects": "pdb",
            "running protects": "running",
        },
    ),
}
