"""The rules of kube-proxy's levels, applied to the drawn rows. A flaw is a student's misconception."""

from math import inf


def answers(drawn, forwards):
    return {row.key: "Forward" if forwards(row) else "Leave out" for row in drawn.rows}


def endpoints(drawn, flaw=""):
    selector, namespace = set(drawn.head.cells[0].chips), drawn.head.cells[1]

    def forwards(row):
        labels = set(row.cells[0].chips)
        matches = {"any": bool(selector & labels), "exact": selector == labels}.get(flaw, selector <= labels)
        is_ready = row.notes[0].strip("*") in ("Running, ready", flaw)
        return matches and is_ready and (row.cells[1] == namespace or flaw == "namespace")

    return answers(drawn, forwards)


def stale_rules(drawn, flaw=""):
    now = drawn.axis.end
    cut = next((mark for mark in drawn.head.cells[0].marks if mark.tone == "waiting"), None)
    is_stale = cut and (cut.end == now or flaw == "never catches up") and flaw != "current"
    last_update = cut.start if is_stale else now

    def forwards(row):
        marks = [mark for mark in row.cells[0].marks if mark.kind != "shade"]
        before, after = marks[-2:]
        stored_at = after.start
        if after.text == "node off":
            grace = marks[0]
            stored_at = {"checks": 0, "until eviction": inf}.get(flaw, inf if grace.style == "open" else grace.end)
        known = after if stored_at < last_update else before
        return known.text == "ready" and not (flaw == "empty" and is_stale)

    return answers(drawn, forwards)


RULES = {
    "endpoints": (
        endpoints,
        {
            "one label": "any",
            "exact labels": "exact",
            "Running is enough": "Running, not ready",
            "terminating": "Terminating",
            "ignores namespaces": "namespace",
        },
    ),
    "stale_rules": (
        stale_rules,
        {
            "always current": "current",
            "loses rules": "empty",
            "checks nodes": "checks",
            "until eviction": "until eviction",
            "misses changes": "never catches up",
        },
    ),
}
