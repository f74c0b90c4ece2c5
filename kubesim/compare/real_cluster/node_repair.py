"""What a replay has changed on a node, and how that is undone. Other changes of the node are kept."""

import shlex

import msgspec

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.history.scenario_writer import AUTOMATIC_TAINT

CORDON = "cordon"
LABEL = "label"
TAINT = "taint"

Setting = tuple[str, str]  # The kubectl command that changes it, and its key: ("label", "disk").


class NodeBefore(msgspec.Struct, frozen=True):
    """A node as it was before the run first touched it."""

    unschedulable: bool = False
    taints: list[Object] = []
    labels: dict[str, str] = {}
    uid: str = ""
    changed: list[Setting] | None = None  # What the run has changed; None for everything.


def node_before(node: Object) -> NodeBefore:
    """The fields of a node that kubectl can change."""
    metadata = node["metadata"]
    spec = node.get("spec") or {}
    taints = [taint for taint in spec.get("taints") or () if not AUTOMATIC_TAINT.match(taint["key"])]
    labels = metadata.get("labels") or {}
    return NodeBefore(bool(spec.get("unschedulable")), taints, labels, metadata.get("uid", ""), changed=[])


def differences(old: NodeBefore, new: NodeBefore) -> list[Setting]:
    """The settings that only one of the two has, or that have different values."""
    old_values = _values(old)
    new_values = _values(new)
    return [setting for setting in old_values | new_values if old_values.get(setting) != new_values.get(setting)]


def repair_patch(node: Object, before: NodeBefore) -> Object:
    """The merge patch that undoes the run's changes; empty if there are none.

    A machine that has rejoined as a new Node gets all its settings back.
    """
    now = node_before(node)
    wrong = differences(before, now)
    if before.changed is not None and now.uid == before.uid:
        wrong = [setting for setting in wrong if setting in before.changed]
    spec: Object = {}
    if (CORDON, "") in wrong:
        spec["unschedulable"] = before.unschedulable or None
    if any(command == TAINT for command, _ in wrong):
        restored = [taint for taint in before.taints if _setting_of(taint) in wrong]
        kept = [taint for taint in node["spec"].get("taints") or () if _setting_of(taint) not in wrong]
        spec["taints"] = [*restored, *kept]
    patch: Object = {"spec": spec} if spec else {}
    if labels := {key: before.labels.get(key) for command, key in wrong if command == LABEL}:
        patch["metadata"] = {"labels": labels}
    return patch


def repair_commands(name: str, before: NodeBefore, *, may_be_new: bool) -> list[str]:
    """The arguments of the kubectl commands that undo the run's changes, for a node that kubesim cannot read."""
    cordon = f"{'cordon' if before.unschedulable else 'uncordon'} {name}"
    if before.changed is None or may_be_new:
        # The node lifecycle controller adds its taints again.
        fields = {"/metadata/labels": before.labels, "/spec/taints": before.taints}
        patch = json_codec.dumps([{"op": "add", "path": path, "value": value} for path, value in fields.items()])
        return [f"patch node {name} --type=json -p {shlex.quote(patch.decode())}", cordon]
    values = _values(before)
    commands = []
    for command, key in before.changed:
        if command == CORDON:
            commands.append(cordon)
        elif (command, key) in values:
            commands.append(f"{command} node {name} --overwrite {values[command, key]}")
        else:
            commands.append(f"{command} node {name} {key}-")
    return commands


def _values(node: NodeBefore) -> dict[Setting, str]:
    """Each setting of a node, written as an argument of kubectl."""
    values = {(LABEL, key): f"{key}={value}" for key, value in node.labels.items()}
    for taint in node.taints:
        values[_setting_of(taint)] = f"{taint['key']}={taint.get('value', '')}:{taint.get('effect', '')}"
    if node.unschedulable:
        values[CORDON, ""] = ""
    return values


def _setting_of(taint: Object) -> Setting:
    return TAINT, f"{taint['key']}:{taint.get('effect', '')}"
