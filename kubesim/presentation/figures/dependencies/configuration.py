"""Draws ConfigMaps and Secrets, and the copies of their data that containers have.

A variable and a `subPath` file are copied when the container is created, and other files at each sync of the kubelet.
A `subPath` of a projected volume is drawn for each source, and as missing for those that do not have the file.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from kubesim.api.conditions import has_terminated
from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import kind_of, node_of
from kubesim.presentation.figures.dependencies.diagram import WAITING, Diagram
from kubesim.presentation.figures.dependencies.objects import Data
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import FILE, SUB_PATH, VARIABLE, Reference
from kubesim.presentation.figures.dependencies.views import CONFIGURATION, Entry, Item, LinkState
from kubesim.presentation.figures.figure import Message
from kubesim.presentation.figures.node_views import RUNNING, machine_state
from kubesim.presentation.figures.timers import Timer
from kubesim.presentation.picture.entries import short
from kubesim.sim import DecisionRecord

SOURCES_MAX = 3
COPIES_MAX = 6
ENTRIES_MAX = 3
VALUE_LENGTH_MAX = 40
HIDDEN_VALUE = "•••"
SHAPES = {"ConfigMap": "config", "Secret": "secret"}


def draw_configuration(diagram: Diagram) -> None:
    """Adds what the diagram's Pods read, and other ConfigMaps and Secrets if there is room."""
    uses = [(pod, each) for pod in diagram.pods for each in pod.needs(CONFIGURATION)]
    states = {use: _copy(diagram, *use) for use in uses}
    urgent = sorted(uses, key=lambda use: states[use][1] not in ("broken", "stale"))
    sources = _choose_sources(diagram, [each.target for _, each in urgent])
    failed = [use[1] for use in uses if states[use][1] == "broken"]
    for key in sources:
        needed = [name for each in failed if each.target == key for name in each.keys]
        diagram.add_object(key, SHAPES[kind_of(key)], _entries(diagram, key, needed))
    room = COPIES_MAX // max(2, len(diagram.pods))
    for pod in diagram.pods:
        chosen = [use for use in urgent if use[0] is pod and use[1].target in sources][:room]
        is_broken = any(states[use][1] == "broken" for use in chosen)
        for use in filter(chosen.__contains__, uses):
            item, state, reason = states[use]
            if is_broken and state == "waiting":  # The retry will fail too.
                state = "idle"
                reason = ""
            diagram.add(item)
            diagram.link(pod.key, item.key, "works" if item.presence == "present" else "idle")
            diagram.link(item.key, use[1].target, state, reason)
    diagram.count_hidden(sum(item.key not in diagram.items for item, _, _ in states.values()), "reference")


def read_messages(pod: PodHistory, fields: Object) -> Iterator[Message]:
    """Yields the data that travels to a Pod. A failure does not say which of several objects has caused it."""
    if fields["what"] == "volume":
        read = [each for each in pod.needs(CONFIGURATION) if each.volume == fields["part"]]
    else:
        read = [each for each in pod.needs(CONFIGURATION) if each.container == fields["part"] and not each.volume]
    if read and fields["result"] == "done":
        yield Message(_key(pod, read[0]), "response", "files" if read[0].volume else "value", read[0].target)
    elif len(read) == 1:
        yield Message(_key(pod, read[0]), "request", "mount" if read[0].volume else "read", read[0].target)


def _choose_sources(diagram: Diagram, used: Sequence[str]) -> list[str]:
    from kubesim.why.references.search import near_names

    existing = [key for kind in SHAPES for key in diagram.objects.all(kind) if short(key) != "kube-root-ca.crt"]
    by_name = {short(key): key for key in existing}
    missing = [key for key in dict.fromkeys(used) if diagram.objects.presence(key) == "missing"]
    similar = [by_name[name] for key in missing[:1] for name in near_names(short(key), by_name)[:1]]
    named = [key for key in diagram.named if key in existing]
    keys = list(dict.fromkeys([*named, *missing, *similar, *used, *(existing if diagram.focus.is_live else ())]))
    for kind in SHAPES:
        diagram.count_hidden(sum(kind_of(key) == kind for key in keys[SOURCES_MAX:]), kind)
    return sorted(keys[:SOURCES_MAX])


def _entries(diagram: Diagram, key: str, needed: Sequence[str]) -> list[Entry]:
    if diagram.objects.get(key) is None:
        return []
    data = diagram.objects.data_at(key, diagram.cluster.now) or {}
    names = sorted(dict.fromkeys([*needed, *data]), key=data.__contains__)
    entries = [Entry(f"{name}: {_value(key, data[name])}") if name in data else Entry(name, True) for name in names]
    if len(entries) > ENTRIES_MAX:
        entries[ENTRIES_MAX - 1 :] = [Entry(f"+{len(entries) - ENTRIES_MAX + 1} keys")]
    return entries


def _value(key: str, value: str) -> str:
    return HIDDEN_VALUE if kind_of(key) == "Secret" else " ".join(value[:VALUE_LENGTH_MAX].split())


def _key(pod: PodHistory, use: Reference) -> str:
    return f"{pod.key} {pod.references.index(use)}"


def _copy(diagram: Diagram, pod: PodHistory, use: Reference) -> tuple[Item, LinkState, str]:
    """Returns a container's copy, with the state and the reason of its link."""
    shape = VARIABLE if use.use == VARIABLE else FILE
    title = use.use if use.label else "variables"
    item = Item(_key(pod, use), shape, f"in {pod.key}", use.label or "all keys", "volume" if use.use == FILE else title)
    copied, next_sync = _copy_times(diagram.cluster.now, pod, use)
    wait = pod.waits.get(("kubelet.volume", use.volume) if use.volume else ("kubelet.container", use.container))
    reads = pod.reads.get(("volume", use.volume) if use.volume else ("environment", use.container))
    is_blocked = bool(wait and use.target in wait.decision.waits_for) and not (reads and reads.result == "done")
    if is_blocked or (copied is None and use.container not in pod.first_seen):
        return replace(item, presence="missing"), *_obstacle(diagram, use, wait if is_blocked else None)
    is_exact = copied is not None
    if copied is None and use.use != FILE:
        copied = pod.first_seen[use.container]  # Only later changes are known.
    # The files of a required object outlast it, and those of an optional one are removed at the next sync.
    old = None if copied is None else diagram.objects.data_at(use.target, copied, ignores_deletion=not use.is_optional)
    is_missing = diagram.objects.presence(use.target) == "missing"
    is_synced = machine_state(diagram.cluster, node_of(pod.object)) == RUNNING and not has_terminated(pod.object)
    may_miss_sync = next_sync is not None and not is_synced
    if old is None or may_miss_sync or not (old or is_exact):
        return item, "idle" if is_missing or may_miss_sync else "works", ""  # The copy's contents are not known.
    new = diagram.objects.data_at(use.target, diagram.cluster.now) or {}
    keys = use.keys or tuple({**old, **new})
    changed = [name for name in keys if old.get(name) != new.get(name)]
    if not changed and not any(name in old for name in keys):
        return replace(item, presence="missing"), *_absent_copy(pod, use)
    name = (changed or keys)[0]
    if is_exact:
        item = replace(item, name=_shown_value(use, old, name), title=title)
    if not changed:
        return item, "works", ""
    if diagram.focus.is_asking or has_terminated(pod.object) or (is_missing and not use.is_optional):
        return item, "stale", ""
    if next_sync is None:
        return item, "stale", "until restart"
    return replace(item, timer=next_sync, next_name=_shown_value(use, new, name)), "stale", "sync"


def _absent_copy(pod: PodHistory, use: Reference) -> tuple[LinkState, str]:
    """The kubelet mounts an empty directory for a `subPath` that the volume does not have."""
    if use.is_optional:
        return "idle", "optional"
    volumes = pod.object["spec"].get("volumes") or ()
    is_projected = any(each["name"] == use.volume and "projected" in each for each in volumes)
    if use.use == SUB_PATH and use.keys and not is_projected:
        return "broken", f"no key {use.keys[0]}"
    return "idle", ""


def _shown_value(use: Reference, data: Data, name: str) -> str:
    return _value(use.target, data[name]) if name in data else "not set"


def _copy_times(now: float, pod: PodHistory, use: Reference) -> tuple[float | None, Timer | None]:
    """Returns when a copy was taken, and the timer of its next update."""
    from kubesim.kubelet.volume.mounted_files import SYNC_SECONDS

    created = reads.done if (reads := pod.reads.get(("environment", use.container))) else None
    if use.use == VARIABLE:
        return created, None
    mounted = reads.done if (reads := pod.reads.get(("volume", use.volume))) else None
    until = now if use.use == FILE else created
    if mounted is None or until is None:
        return None, None
    synced = mounted + (until - mounted) // SYNC_SECONDS * SYNC_SECONDS if until >= mounted else until
    return synced, Timer("sync", synced, synced + SYNC_SECONDS) if use.use == FILE else None


def _obstacle(diagram: Diagram, use: Reference, wait: DecisionRecord | None) -> tuple[LinkState, str]:
    presence = diagram.objects.presence(use.target)
    if use.is_optional or (diagram.focus.is_asking and wait is None):
        return "idle", ""
    if presence == "unrecorded":
        return ("broken", "cannot be read") if wait else ("idle", "")
    if presence == "missing":
        return "broken", "not found"
    error = wait.values.get("error", "") if wait else ""
    data = diagram.objects.data_at(use.target, diagram.cluster.now) or {}
    absent = [name for name in use.keys if name not in data and (use.use != SUB_PATH or name in error)]
    if absent:
        return "broken", f"no key {absent[0]}"
    return WAITING if wait else ("idle", "")
