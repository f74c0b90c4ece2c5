"""The undo journal, and how a node is restored to its earlier state."""

import os
import socket
from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from kubesim.api.resources import NODES
from kubesim.api.stored import Stored
from kubesim.api.wire import Request
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.cleanup import is_abandoned, manual_commands
from kubesim.compare.real_cluster.drivers import Operation, choose
from kubesim.compare.real_cluster.drivers.driver import NODE
from kubesim.compare.real_cluster.journal import Journal, Undo, read_undo
from kubesim.compare.real_cluster.node_repair import NodeBefore, differences, node_before, repair_commands, repair_patch

OURS = {"key": "dedicated", "value": "x", "effect": "NoSchedule"}
THEIRS = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": "2026-01-01T00:00:00Z"}


def node(**spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": "n", "labels": spec.pop("labels", {})}, "spec": spec}


def test_a_node_is_restored_except_for_taints_that_the_control_plane_manages() -> None:
    assert node_before(node(taints=[THEIRS])).taints == []
    before = NodeBefore(labels={"a": "1", "b": "2"})
    assert repair_patch(node(labels={"a": "1", "b": "2"}), before) == {}
    changed = node(labels={"a": "9", "c": "3"}, unschedulable=True, taints=[THEIRS, OURS])
    assert repair_patch(changed, before) == {
        "spec": {"unschedulable": None, "taints": [THEIRS]},
        "metadata": {"labels": {"a": "1", "b": "2", "c": None}},
    }
    out_of_service = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
    assert repair_patch(node(taints=[THEIRS, out_of_service]), NodeBefore()) == {"spec": {"taints": [THEIRS]}}
    cordoned = NodeBefore(unschedulable=True, taints=[OURS])
    assert repair_patch(node(), cordoned) == {"spec": {"unschedulable": True, "taints": [OURS]}}


def test_a_machine_that_rejoins_as_a_new_node_gets_all_its_settings_back() -> None:
    before = NodeBefore(labels={"a": "1"}, uid="old", changed=[])
    assert repair_patch(node(), before) == {"metadata": {"labels": {"a": "1"}}}


async def test_the_manual_commands_undo_only_the_changes_of_the_run(cluster) -> None:
    await cluster.kubectl("label node node-1 replaced=old")
    await cluster.kubectl("taint node node-1 removed:NoSchedule")
    old = node_before(cluster.get("nodes", "node-1").object)
    for command in ("label node node-1 replaced=new added=1 --overwrite", "cordon node-1"):
        await cluster.kubectl(command)
    await cluster.kubectl("taint node node-1 removed:NoSchedule- added=1:NoSchedule")
    before = replace(old, changed=differences(old, node_before(cluster.get("nodes", "node-1").object)))
    await cluster.kubectl("label node node-1 mine=1")
    for command in repair_commands("node-1", before, may_be_new=False):
        await cluster.kubectl(command)
    assert differences(old, node_before(cluster.get("nodes", "node-1").object)) == [("label", "mine")]


async def test_the_cordon_and_taint_of_a_stopped_node_are_undone(cluster) -> None:
    journal = Journal(cluster.client, "default", "minikube")
    await journal.record(Operation(NODE, "stop", "node-1"))
    body = cluster.get("nodes", "node-1").object
    changed = body | {"spec": body["spec"] | {"unschedulable": True, "taints": [OURS]}}
    await journal.about_to_write(Request("update", NODES, name="node-1", body=changed))
    assert repair_patch(changed, journal.undo.nodes["node-1"]) == {"spec": {"unschedulable": None, "taints": []}}
    await journal.about_to_write(Request("delete", NODES, name="node-1"))  # It is not refused.


def namespace(**annotations: str) -> dict[str, Any]:
    return {"metadata": {"name": "kubesim-x", "annotations": annotations}}


def test_an_unreadable_journal_undoes_nothing() -> None:
    assert read_undo(namespace()) == Undo()
    assert read_undo(namespace(**{"kubesim.dev/undo": "{"})) == Undo()
    assert read_undo(namespace(**{"kubesim.dev/undo": '{"operations":[["node","crash","m02"]]}'})).operations == [
        ("node", "crash", "m02")
    ]


def test_only_runs_whose_local_process_has_exited_are_leftovers() -> None:
    """A run on another machine may still be in progress."""

    def left(owner: str) -> bool:
        return is_abandoned(Stored(1, namespace(**{"kubesim.dev/owner": owner})))

    here = socket.gethostname()
    assert left(f"{here}/2147483646")
    assert not left(f"{here}/{os.getpid()}")
    assert not left("another-machine/2147483646")
    assert not left("")


def test_the_manual_cleanup_commands_are_exact(minikube: Callable[[str], None]) -> None:
    minikube("docker")
    access = Access("minikube", "c", "u", "https://127.0.0.1:1")
    undo = Undo(
        operations=[("node", "crash", "m02"), ("node", "pause", "m03")],
        nodes={"m04": NodeBefore(labels={"a": "b"}), "m05": NodeBefore(unschedulable=True, taints=[{"key": "c"}])},
        made=[("scheduling.k8s.io/v1", "priorityclasses", "high")],
    )
    assert manual_commands(access, choose("auto", access), "kubesim-x", undo) == [
        "docker unpause m03",
        "minikube node start m02 -p minikube",
        "kubectl --context minikube patch node m04 --type=json -p "
        """'[{"op":"add","path":"/metadata/labels","value":{"a":"b"}},{"op":"add","path":"/spec/taints","value":[]}]'""",
        "kubectl --context minikube uncordon m04",
        "kubectl --context minikube patch node m05 --type=json -p "
        """'[{"op":"add","path":"/metadata/labels","value":{}},"""
        """{"op":"add","path":"/spec/taints","value":[{"key":"c"}]}]'""",
        "kubectl --context minikube cordon m05",
        "kubectl --context minikube delete priorityclasses.scheduling.k8s.io -l kubesim.dev/run=x",
        "kubectl --context minikube delete namespace kubesim-x",
    ]
