"""Finds the objects that are related to another one, without reading all objects of their kind."""

from collections.abc import Iterable, Sequence

from kubesim.api.meta import controller_of, field
from kubesim.api.selectors import Selector
from kubesim.api.stored import Stored
from kubesim.why.past.history import History


def pods_on(past: History, node: str) -> Sequence[Stored]:
    """The Pods that are bound to a node."""
    return past.by_index("Pod", _node_name, node)


def controlled_by(past: History, kind: str, uid: str) -> Sequence[Stored]:
    """The objects of a kind whose controller reference has a UID."""
    return past.by_index(kind, _controller_uid, uid)


def matching(past: History, kind: str, namespace: str, selector: Selector) -> list[Stored]:
    """The objects of a kind in a namespace ("": anywhere) whose labels match a selector."""
    values = filter(None, (selector.exact_value(each.key) for each in selector.requirements))
    labelled = [past.by_index(kind, _label_values, value) for value in values]
    candidates = min(labelled or [past.living_in(kind, namespace) if namespace else past.living(kind)], key=len)
    return [each for each in candidates if namespace in ("", each.namespace) and selector.matches(each.metadata.labels)]


def _node_name(pod: Stored) -> Iterable[str]:
    return filter(None, [field(pod.object, "spec.nodeName")])


def _controller_uid(stored: Stored) -> Iterable[str]:
    return filter(None, [(controller_of(stored.object) or {}).get("uid")])


def _label_values(stored: Stored) -> Iterable[str]:
    return stored.metadata.labels.values()
