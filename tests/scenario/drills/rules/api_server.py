"""The rules of the API server's levels, applied to the drawn rows. A flaw is a student's misconception."""

EVENTS = {(False, True): "ADDED", (True, True): "MODIFIED", (True, False): "DELETED", (False, False): "Nothing"}


def conflicts(drawn, flaw=""):
    answers, stored = {}, []
    for row in drawn.rows:
        at = {mark.kind: mark.start for mark in row.cells[0].marks}
        is_patch = "read" not in at
        since = at.get("read", at["write"] - (1.5 if flaw == "patch" else 0))
        newer = [notes for time, notes in stored if time > since]
        is_rejected = {"last": False, "field": row.notes in newer}.get(flaw, bool(newer))
        answers[row.key] = "409 Conflict" if is_rejected else "Store"
        if (not is_rejected or flaw == "rejected") and not (is_patch and flaw == "same version"):
            stored.append((at["write"], row.notes))
    return answers


def watches(drawn, flaw=""):
    before, after = (set(getattr(cell, "chips", ())) for cell in drawn.head.cells)

    def event(row):
        selector = set() if flaw == "all" else set(getattr(row.cells[0], "chips", ()))
        matched, matches = (bool(pod) and selector <= pod for pod in (before, after))
        right = EVENTS[matched, matches]
        if flaw == "delete" and matches and "deletionTimestamp" in after:
            return "DELETED"
        if before and after:
            return {("enter", "ADDED"): "MODIFIED", ("leave", "DELETED"): "Nothing"}.get((flaw, right), right)
        return right

    return {row.key: event(row) for row in drawn.rows}


RULES = {
    "conflicts": (
        conflicts,
        {
            "last wins": "last",
            "same field": "field",
            "patch conflicts": "patch",
            "counts rejected": "rejected",
            "ignores patches": "same version",
        },
    ),
    "watches": (
        watches,
        {
            "ignores selectors": "all",
            "DELETED at once": "delete",
            "ADDED only if new": "enter",
            "DELETED only if gone": "leave",
        },
    ),
}
