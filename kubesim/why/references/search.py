"""Looks for what exists in place of a name, a key or a label that was not found, and words the result.

The `find_` functions return "" if the reference resolves, or if the history does not record what it refers to.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from difflib import SequenceMatcher

from kubesim.api.meta import field
from kubesim.api.selectors import Selector
from kubesim.api.stored import Stored
from kubesim.phrases import NAMES_MAX, join_names
from kubesim.why.past.history import History
from kubesim.why.past.related import matching
from kubesim.why.references.reference import POD_SPECS, title
from kubesim.why.statement import age

SIMILAR = 0.7  # The smallest similarity of a near miss.
MISSPELLED = 0.85  # The smallest similarity of a typo. A common ending such as `-config` is not enough.
COMPARED_MAX = 500
# Every cluster has these, so they are listed only if they are similar.
BUILT_IN_NAMES = ("ConfigMap kube-root-ca.crt", "Service kubernetes", "ServiceAccount default")
SYSTEM = ("system:", "system-")
CONFUSED_KINDS = {
    "ConfigMap": "Secret",
    "Secret": "ConfigMap",
    "Service": "Deployment",
    "Deployment": "StatefulSet",
    "StatefulSet": "Deployment",
    "PersistentVolumeClaim": "PersistentVolume",
}
WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "CronJob")


def similarity(one: str, other: str) -> float:
    """From 0 to 1. A name that contains the other one, such as `kv-master` for `kv`, is a near miss."""
    short, long = sorted((one.lower(), other.lower()), key=len)
    is_part = len(short) > 1 and (long.startswith(short) or long.endswith(short))
    return max(SequenceMatcher(None, short, long).ratio(), SIMILAR * is_part)


def near_names(name: str, names: Iterable[str]) -> list[str]:
    """The names that are similar to `name`, the most similar one first."""
    ranked = sorted((-similarity(name, each), each) for each in list(names)[:COMPARED_MAX])
    return [each for score, each in ranked if -score >= SIMILAR]


def there_are(names: Sequence[str]) -> str:
    """`there is a`, `there are a and b`."""
    return f"there {'is' if len(names) == 1 else 'are'} {join_names(names)}"


def instead_of(name: str, names: Sequence[str]) -> str:
    """Lists the similar names, or else all of them."""
    return there_are(near_names(name, names) or names) if names else "there are none"


def key_of(namespace: str, name: str) -> str:
    """`shop/web`, or the name alone for a cluster-scoped object."""
    return f"{namespace}/{name}" if namespace else name


def _scope(namespace: str) -> str:
    return f" in namespace {namespace}" if namespace else ""


def _namespaces(objects: Iterable[Stored]) -> str:
    names = sorted({each.namespace for each in objects})
    return f"namespace{'s' * (len(names) > 1)} {join_names(names)}"


def find_missing(past: History, kind: str, namespace: str, name: str, *, is_optional: bool = False) -> str:
    """Describes an object if it is known not to exist."""
    is_missing = past.knows(kind, namespace) and past.get(kind, key_of(namespace, name)) is None
    return describe_missing(past, kind, namespace, name, is_optional=is_optional) if is_missing else ""


def describe_missing(past: History, kind: str, namespace: str, name: str, *, is_optional: bool = False) -> str:
    """`There is no Service kv in namespace shop; there are kv-master and kv-replica.`

    `namespace` is "" for a cluster-scoped kind. An optional object is often absent on purpose, so another name is
    listed only if it suggests a typo.
    """
    missing = f"{kind} {name}{_scope(namespace)}"
    if not past.knows(kind, namespace):
        return f"The history does not record whether there is a {missing}."
    return "; ".join([f"There is no {missing}", *_alternatives(past, kind, namespace, name, is_optional)]) + "."


def _alternatives(past: History, kind: str, namespace: str, name: str, is_optional: bool) -> Iterator[str]:
    key = key_of(namespace, name)
    if deletion := next(past.life(f"{kind} {key}"), None):
        yield f"it was deleted {age(deletion.time_ns, past.now_ns)}"
    objects = past.living(kind)
    names = [each.name for each in objects if each.namespace == namespace]
    if namespace and not names and past.keys("Namespace") and find_missing(past, "Namespace", "", namespace):
        yield "that namespace does not exist"
    if is_optional:
        names = [each for each in near_names(name, names) if similarity(name, each) >= MISSPELLED]
    if near := near_names(name, names):
        yield there_are(near)
    if elsewhere := [each for each in objects if each.name == name]:
        yield f"there is one in {_namespaces(elsewhere)}"
    elif (other := CONFUSED_KINDS.get(kind)) and (past.get(other, key) or past.get(other, name)):
        yield f"there is a {other} with that name"
    others = [each for each in names if f"{kind} {each}" not in BUILT_IN_NAMES and not each.startswith(SYSTEM)]
    if others and not (near or elsewhere or deletion):
        yield there_are(others)


def find_missing_key(source: Stored, key: str) -> str:
    """Describes a key that a ConfigMap or a Secret lacks. It reads no values."""
    keys = sorted([*(source.object.get("data") or ()), *(source.object.get("binaryData") or ())])
    return "" if key in keys else f"{title(source)} has no key {key}; {instead_of(key, keys)}."


def find_unmatched(past: History, kind: str, namespace: str, selector: Selector, *, meant: str = "") -> str:
    """Describes a selector that matches no object of a kind in a namespace ("": anywhere).

    `meant` is the name of the workload that it probably should select.
    """
    if not selector.requirements or not past.knows(kind, namespace):
        return ""
    if matching(past, kind, namespace, selector):
        return ""
    hints = list(_workload_hints(past, namespace, selector)) if kind == "Pod" else []
    if not matching_workload(past, namespace, selector):
        if elsewhere := matching(past, kind, "", selector):
            hints.append(f"there are such Pods in {_namespaces(elsewhere)}")
        candidates = [each for each in past.living(kind) if namespace in ("", each.namespace)]
        hints = hints or [_other_labels(kind, candidates, selector, _labels_of_workload(past, namespace, meant))]
    labels = f"label{'s' * (len(selector.requirements) > 1)} {selector}"
    return "; ".join([f"No {kind}{_scope(namespace)} has the {labels}", *hints]) + "."


def _workloads(past: History, namespace: str) -> list[Stored]:
    return [each for kind in WORKLOAD_KINDS for each in past.living(kind) if namespace and each.namespace == namespace]


def _template_labels(workload: Stored) -> Mapping[str, str]:
    template = POD_SPECS[workload.object["kind"]].removesuffix(".spec")
    return field(workload.object, f"{template}.metadata.labels") or {}


def matching_workload(past: History, namespace: str, selector: Selector) -> Stored | None:
    """The first workload whose Pod template matches a selector."""
    return next((each for each in _workloads(past, namespace) if selector.matches(_template_labels(each))), None)


def _workload_hints(past: History, namespace: str, selector: Selector) -> Iterator[str]:
    if workload := matching_workload(past, namespace, selector):
        state = "is scaled to 0" if field(workload.object, "spec.replicas") == 0 else "has no such Pod"
        yield f"the Pod template of {title(workload)} does, but that {workload.object['kind']} {state}"
        return
    for each in [each for each in _workloads(past, namespace) if selector.matches(each.metadata.labels)][:1]:
        yield f"{title(each)} itself does, but its Pod template has {_format_labels(_template_labels(each))}"


def _labels_of_workload(past: History, namespace: str, name: str) -> Mapping[str, str]:
    return next((_template_labels(each) for each in _workloads(past, namespace) if each.name == name), {})


def _format_labels(labels: Mapping[str, str]) -> str:
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items())) or "no labels"


def _other_labels(kind: str, candidates: list[Stored], selector: Selector, meant: Mapping[str, str]) -> str:
    """Lists the labels that were `meant`, and those that come closest to a selector: other values, or similar keys."""
    if not candidates:
        return f"there are no {kind}s there"
    keys = sorted({each.key for each in selector.requirements})
    values = {value for each in selector.requirements for value in each.values} - {"true", "false", ""}
    all_keys = sorted({key for each in candidates for key in each.metadata.labels})
    near_keys = {near for key in keys if key not in all_keys for near in near_names(key, all_keys)[:1]}
    scores: dict[str, tuple[int, int, float]] = {}
    first: list[str] = []
    for labels in (each.metadata.labels for each in candidates[:COMPARED_MAX]):
        absent = [key for key in keys if key not in labels]
        shown = {
            key: value
            for key, value in labels.items()
            if key in keys or (absent and (key in near_keys or value in values))
        }
        text = _format_labels(shown) + (f" (no label {' or '.join(absent)})" if absent else "")
        if shown and meant and meant.items() <= labels.items():
            first = [text]
        if shown and text not in scores:
            matched = sum(each.matches(labels) for each in selector.requirements)
            scores[text] = (matched, len(values.intersection(shown.values())), similarity(text, str(selector)))
    if not scores:
        return f"none has {'that key' if len(keys) == 1 else 'any of these keys'}"
    best = max(scores.values())[:2]
    closest = sorted((text for text in scores if scores[text][:2] == best), key=scores.__getitem__, reverse=True)
    if scores[closest[0]][2] >= SIMILAR:
        closest = [text for text in closest if scores[text][2] >= SIMILAR]
    closest = list(dict.fromkeys([*first, *closest]))
    partial = ", among others" if len(closest) > NAMES_MAX else ""
    return f"there are {kind}s with {', and with '.join(closest[:NAMES_MAX])}{partial}"
