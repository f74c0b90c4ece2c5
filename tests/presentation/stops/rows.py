"""Builds small recordings by hand."""

from kubesim.presentation.stops.storyboard import Storyboard, stops_of


def step(t, number=0, stops=None, after=0):
    return {"t": t, "step": {}, "n": number, "after": after} | ({} if stops is None else {"stops": stops})


def stop(see="", say="Text.", **fields):
    return {"title": "Title", "say": say, "see": see} | fields


def write(t, revision, kind="Pod", name="a", verb="ADDED", **fields):
    metadata = {"name": name, "namespace": "default"}
    obj = {"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": {"containers": []}, "status": {}}
    return {"t": t, "verb": verb, "kind": kind, **metadata, "object": obj, "rev": revision} | fields


def record(t, event="api_request", after=0, **fields):
    return {"t": t, "record": event, "fields": {"verb": "get", "code": 200} | fields, "after": after}


def line(t, text, style="say", after=0, **fields):
    return {"t": t, "line": {"seconds": t, "text": text, "style": style} | fields, "after": after}


def decision(t, number, rule, effect, text="The scheduler has seen Pod {name}.", subject="Pod default/a", **values):
    """The rows of a rule and of a decision by it."""
    declared = {"id": rule, "effect": effect, "brief": "", "text": text, "module": "tests"}
    decided = {"n": number, "by": "scheduler", "object": subject, "rule": rule, "values": values}
    return [{"t": t, "rule": declared}, {"t": t, "decision": decided}]


def end(t):
    return {"t": t, "end": True}


def said(rows):
    """The time and the sentence of each stop, and the warnings."""
    stops, warnings = stops_of(rows, draws=False)
    return [(each.seconds, each.words.say) for each in stops], warnings


def streamed(rows, *, draws=False):
    """Takes stops after every row. Returns each with the time at which it appeared, and the storyboard."""
    storyboard = Storyboard(draws=draws)
    found = []
    for row in rows:
        storyboard.add(row)
        found += [(row["t"], each) for each in storyboard.take()]
    return found + [(rows[-1]["t"], each) for each in storyboard.take(is_complete=True)], storyboard
