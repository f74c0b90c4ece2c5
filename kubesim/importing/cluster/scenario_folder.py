"""Writes an imported cluster as a directory with scenario.yaml and manifests. The output is deterministic."""

import re
import shlex
from pathlib import Path
from typing import Any

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.history.imported import SNAPSHOT_FILE
from kubesim.history.scenario_writer import (
    files_of,
    scenario_named,
    write_files,
)
from kubesim.importing.cluster.errors import ImportingError
from kubesim.importing.cluster.world import World
from kubesim.phrases import pluralize
from kubesim.scenario.spec.origin import IMPORT

MANIFESTS = "manifests"
STATIC = "static-pods"
# ServiceAccounts and PVCs come first, then one stage after another.
FIRST_SECONDS = 0
STAGE_SECONDS = 5
REST_SECONDS = 60
FIRST_STAGES = ("10-cluster.yaml", "20-config.yaml")
NOT_A_NAME = re.compile(r"[^a-z0-9]+")


def write_scenario(world: World, folder: Path) -> Path:
    """Writes the directory and returns its scenario file. Raises ImportingError if a scenario is already there."""
    if any((folder / name).exists() for name in ("scenario.yaml", MANIFESTS, STATIC, SNAPSHOT_FILE)):
        raise ImportingError(f"{folder} already contains a scenario; choose another directory")
    manifests = {f"{MANIFESTS}/{file}": objects for file, objects in world.stages.items()}
    manifests |= {file: [pod] for file, pod in static_files(world).items()}
    files = files_of(scenario_of(world, folder.resolve().name), manifests, sort_keys=True)
    if world.snapshot:
        files[SNAPSHOT_FILE] = json_codec.dumps(world.snapshot, sort_keys=True).decode()
    try:
        return write_files(files, folder)
    except OSError as error:
        raise ImportingError(f"{folder} cannot be written ({error.strerror})") from None


def scenario_of(world: World, name: str) -> dict[str, Any]:
    """The scenario file: the nodes, their state, and then the objects stage by stage."""
    steps: list[dict[str, Any]] = [{"at": "0s", "fault": {"crash": node}} for node in world.powered_off]
    if world.conditions:  # The node controller would notice a dead node only after its grace period.
        steps.append({"at": "0s", "kubectl": [conditions_patch(*each) for each in world.conditions.items()]})
    first = [f"create -f {MANIFESTS}/{file}" for file in world.stages if file in FIRST_STAGES]
    if first:
        steps.append({"at": f"{FIRST_SECONDS}s", "kubectl": first})
    if world.cordoned:  # Before the scheduler can place a pending Pod there.
        steps.append({"at": f"{STAGE_SECONDS - 1}s", "kubectl": [f"cordon {node}" for node in world.cordoned]})
    seconds = STAGE_SECONDS
    for file in [file for file in world.stages if file not in FIRST_STAGES]:
        steps.append({"at": f"{seconds}s", "kubectl": [f"create -f {MANIFESTS}/{file}"]})
        seconds += 1
    if not steps:
        steps.append({"at": "0s", "say": "Nothing runs on these nodes."})
    counts = f"{pluralize(len(world.nodes), 'node')}, {pluralize(sum(map(len, world.stages.values())), 'object')}"
    clean = NOT_A_NAME.sub("-", name.lower()).strip("-") or "imported"
    cluster: dict[str, Any] = {"nodes": [with_static_pods(node, world) for node in world.nodes]}
    if world.has_default_storage:
        cluster["defaultStorage"] = True
    spec = {
        "title": f"An imported cluster: {counts}",
        "about": "\n\n".join(["Imported by `kubesim import`; Secrets are placeholders.", *world.notes]),
        "cluster": cluster,
        "until": f"{seconds + REST_SECONDS}s",
        "steps": steps,
    }
    return scenario_named(re.sub(r"^\d+-", "", clean) or "imported", spec, IMPORT)


def conditions_patch(node: str, conditions: dict[str, str]) -> str:
    """The kubectl command that gives a Node these conditions."""
    entries = [
        {"type": kind, "status": status, "reason": "Imported", "message": "The imported Node had this status."}
        for kind, status in conditions.items()
    ]
    patch = json_codec.dumps({"status": {"conditions": entries}}).decode()
    return shlex.join(["patch", "node", node, "--subresource=status", "-p", patch])


def static_files(world: World) -> dict[str, Object]:
    """File → the static Pod whose manifest it holds."""
    return {static_file(node, pod): pod for node, pods in world.static_pods.items() for pod in pods}


def static_file(node: str, pod: Object) -> str:
    """The path of a static Pod's manifest. Names from a file have not been validated, and may contain slashes."""
    name = re.sub(r"[^\w.-]", "-", f"{node}-{pod['metadata']['name']}")
    return f"{STATIC}/{name}.yaml"


def with_static_pods(node: dict[str, Any], world: World) -> dict[str, Any]:
    """Adds the manifest files of its static Pods to a node of the scenario file."""
    files = [static_file(node["name"], pod) for pod in world.static_pods.get(node["name"], ())]
    return {**node, "kubelet": {"staticPods": files}} if files else node
