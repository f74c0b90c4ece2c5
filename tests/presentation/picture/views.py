"""Reads one component's entries and steps from the data of a page."""

from operator import itemgetter

from kubesim.presentation.picture.overview import show


def rows_of(data):
    return sorted([*data["changes"], *data["details"]], key=lambda row: row.get("turn", 0))


def steps_of(data, component):
    """The steps in order, each with its row's `turn`."""
    steps = [step | {"turn": row["turn"]} for row in rows_of(data) for step in row.get("steps", ())]
    return sorted((step for step in steps if step["component"] == component), key=itemgetter("turn"))


def entries_of(data, component, turn=None):
    """The entries after a turn; by default, at the end."""
    entries = dict(data["views"].get(component, {}))
    for row in rows_of(data):
        if turn is None or row.get("turn", 0) <= turn:
            show(entries, row.get("views", {}).get(component, {}))
    return entries
