"""Saves the user's actions on a running cluster as a scenario that repeats them.

With the same seed, nodes and step times, the run has the same outcome. The scenario expects that outcome: the number of
ready Pods of each workload, and the nodes that are not Ready. The trace records the writer of every revision, which
identifies the user's changes.
"""

import math
from collections.abc import Iterator, Mapping
from io import BytesIO
from itertools import chain
from pathlib import Path
from typing import Any
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from kubesim.addons import ADDONS
from kubesim.api.conditions import condition
from kubesim.api.errors import ConflictError
from kubesim.api.image_names import familiar, normalised
from kubesim.api.manifest import without
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import resource_of
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.storage import etcd_prefix
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster, kube_proxy_manifests
from kubesim.controllers import ALLOCATING_CONTROLLERS
from kubesim.defaults import STORAGE_ADDONS
from kubesim.etcd import RangeRequest
from kubesim.history.recording.moments import FAULT, REGISTRY, Write
from kubesim.history.scenario_writer import (
    MADE_ANEW,
    READY,
    Files,
    ScenarioWriter,
    UserAction,
    files_of,
    node_commands,
    node_spec,
    scenario_named,
    with_secrets_notice,
)
from kubesim.history.stored_past import StoredHistory
from kubesim.kubectl.manifests import ManifestError, read_text
from kubesim.kubelet import NodeConfig, default_nodes
from kubesim.runtime import Registries
from kubesim.runtime.well_known_tags import absence_of, is_local_image
from kubesim.scenario import Loaded
from kubesim.scenario.spec.defaults import settings_of
from kubesim.scenario.spec.origin import SAVE
from kubesim.scenario.spec.schema import Fault
from kubesim.serve.control.images import IMAGE_LOADED
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import Record
from kubesim.sim.blocking_work import off_loop

LEFT_OUT = ("Event", "Lease")
GENERATED = ("Endpoints", "EndpointSlice")  # Users write them only for a Service without a selector.
STEP_VERBS = {"start": "restart", "lag": "lateEvents"}  # By the verb in the trace.
FIRST_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
PROGRAMS = ("kubectl", "helm", "Helm")  # Field managers that identify users' objects from before the retained history.
BUILT_IN_CLIENTS = ("kube-apiserver", *(each.service_account or each.name for each in ALLOCATING_CONTROLLERS))
TOGETHER_SECONDS = 0.25  # Changes within this interval, such as those of one command, form one step.


async def saved_scenario(cluster: SimCluster, name: str, made_of: Object, files: Files) -> Files:
    """The files of the scenario by their names. `made_of` is its cluster section without the nodes."""
    past = StoredHistory(cluster)
    writer = ScenarioWriter()
    expected = outcome(cluster, writer)
    components = {*cluster.faults.targets(), *BUILT_IN_CLIENTS}
    addon_of = addon_objects(cluster)
    writer.deeds += untraced_power_changes(cluster)
    faults = list(faults_and_registry_changes(cluster, past))
    gone = await off_loop(lambda: read_user_actions(past, writer, cluster, components, addon_of))
    writer.deeds += faults
    steps = writer.steps(TOGETHER_SECONDS, "steps/before", lambda n, obj: f"steps/{n:02d}-{obj['metadata']['name']}")
    changes = list(made_of.get("registries", ()))
    changes += [
        each.fields["change"] for each in past.records if each.event == REGISTRY and each.time_ns < cluster.booted_ns
    ]
    images = cluster.registries.local_images | {
        str(each.fields["image"]) for each in past.records if each.event == IMAGE_LOADED
    }
    changes += [{"delete": image} for image in images_to_delete(cluster.registries, images)]
    settings = {
        "strictImages": cluster.registries.has_strict_images,
        "rateLimits": cluster.rate_limits,
        "defaultStorage": set(STORAGE_ADDONS) <= set(cluster.enabled_addons),
    }
    made_of = without(made_of, tuple(settings)) | {name: False for name, is_on in settings.items() if not is_on}
    if cluster.extra_config.flags:
        made_of = made_of | {"extraConfig": cluster.extra_config.flags}
    nodes = nodes_of(cluster, made_of.get("nodes", []), gone, sorted(images))
    until = writer.at(math.ceil((past.now_ns - cluster.booted_ns) / 1e8) / 10)
    spec: Object = {
        "title": f"Saved actions on the cluster {name}",
        "seed": cluster.sim.chance.seed,
        "cluster": {**made_of, "nodes": nodes, **({"registries": changes} if changes else {})},
        "until": until,
        "steps": [step for _, step in steps] or [{"at": "0s", "say": "There are no actions yet."}],
    }
    if expected:
        spec["expect"] = [each | {"from": until} for each in expected]
    files = await off_loop(lambda: files_of(scenario_named(name, spec, SAVE), writer.manifests) | files)
    return with_secrets_notice(files, spec, chain.from_iterable(writer.manifests.values()))


def images_to_delete(registries: Registries, loaded: set[str]) -> list[str]:
    """The refused images that would exist in the saved scenario, whose nodes list the `loaded` ones."""

    def would_exist(image: str) -> bool:
        is_provided = normalised(image) in loaded or absence_of(image) is None
        return is_provided or (is_local_image(image) and not registries.was_loaded(image))

    return list(dict.fromkeys(familiar(image) for image in registries.refused if would_exist(image)))


def addon_objects(cluster: SimCluster) -> dict[tuple[str, str], str]:
    """The addon of each object, by kind and key. An object that exists without its addon is the user's."""
    # A scenario has no DaemonSet kube-proxy, so changes to its objects are left out like those of a disabled addon.
    found = {(obj["kind"], Stored(0, obj).key): "kube-proxy" for obj in kube_proxy_manifests.MANIFESTS}
    for name, addon in ADDONS.items():
        for obj in addon.objects:
            stored = Stored(0, obj)
            request = RangeRequest((etcd_prefix(resource_of(obj)) + stored.key).encode())
            exists = cluster.etcd.store.range(request).count > 0
            if name in cluster.enabled_addons or stored.namespace == "kube-system" or not exists:
                found[obj["kind"], stored.key] = name
    return found


def read_user_actions(
    past: StoredHistory,
    writer: ScenarioWriter,
    cluster: SimCluster,
    components: set[str],
    addon_of: dict[tuple[str, str], str],
) -> list[Object]:
    """Passes the users' actions to the writer, and returns the nodes that they removed."""
    machines = {node.name for node in cluster.nodes}
    gone = {}
    edits: dict[tuple[str, str], list[tuple[float, Change]]] = {}  # To the objects of addons, since their creation.
    for moment in (each for each in past if isinstance(each, Write)):
        change = moment.change
        origin = moment.origin
        seconds = (moment.time_ns - cluster.booted_ns) / 1e9
        # An external client is not a cluster component, and its write is not caused by another change.
        is_users = origin.by == "kubectl" or (origin.by and origin.by not in components and not origin.causes)
        key = (change.kind, change.new.key)
        is_generated = change.kind in GENERATED or (change.kind, change.new.name) in MADE_ANEW
        if change.kind in LEFT_OUT:
            continue
        if is_generated and not (origin.by.startswith(PROGRAMS) or is_managed_by_a_user(change.new)):
            continue
        if key in addon_of:
            if change.old is None:
                edits[key] = []
            elif is_users and seconds >= 0 and addon_of[key] in cluster.enabled_addons:
                edits.setdefault(key, []).append((seconds, change))
        elif change.initial and change.kind == "Node" and change.new.name in machines:
            writer.deeds += [UserAction(0, command) for command in earlier_node_commands(change.new)]
        elif is_made_by_a_user(change.new) if change.initial else is_users and seconds >= 0:
            if change.kind == "Node" and change.verb == "DELETED" and change.new.name not in machines:
                gone[change.new.name] = node_spec(change.object)
                writer.deeds.append(UserAction(seconds, other={"fault": {"stop": change.new.name}}))
            writer.change(seconds, change)
    for seconds, change in chain.from_iterable(edits.values()):
        writer.change(seconds, change)
    return list(gone.values())


def earlier_node_commands(node: Stored) -> list[str]:
    """The commands that label, taint and cordon a node as a user did before the retained history."""
    labels = dict(node.metadata.labels)
    for entry in node.object["metadata"].get("managedFields") or ():
        if str(entry.get("manager", "")).startswith(PROGRAMS):
            for key in field(entry, "fieldsV1.f:metadata.f:labels") or ():
                labels.pop(key.removeprefix("f:"), None)
    return node_commands(node.name, {"metadata": {"labels": labels}}, node.object)


def untraced_power_changes(cluster: SimCluster) -> Iterator[UserAction]:
    """The steps for the nodes that were off from the start, or were deleted and added again."""
    first, *later = cluster.sim.outages.since(max(cluster.booted_ns, 1))  # A restored cluster boots at time 0.
    for host, state in first.states.items():
        if state == "stopped" and host in cluster.faults.hosts:
            yield UserAction(0, other={"fault": {"stop": host}})
    removed: set[str] = set()
    for change in later:
        seconds = (change.time_ns - cluster.booted_ns) / 1e9
        for host, state in change.states.items():
            if state == "removed" and host in cluster.faults.hosts:
                removed.add(host)
                yield UserAction(seconds, other={"fault": {"stop": host}})
            elif state == "running" and host in removed:
                removed.remove(host)
                yield UserAction(seconds, other={"fault": {"restart": host}})


def faults_and_registry_changes(cluster: SimCluster, past: StoredHistory) -> Iterator[UserAction]:
    """Their steps, including those from before the retained history: a node may still be off."""
    starts_ns = {each.time_ns for each in cluster.sim.outages.since(0) if "running" in each.states.values()}
    for record in past.records:
        if record.event not in (FAULT, REGISTRY) or record.time_ns < cluster.booted_ns:
            continue
        step = step_of(record)
        fault = step.get("fault", {})
        if "restart" in fault and record.time_ns not in starts_ns:
            continue  # It was already running, and a step would reboot it.
        if fault == {"crash": cluster.etcd.name}:  # A single member can only be stopped.
            step = {"fault": {"stop": cluster.etcd.name}}
        yield UserAction((record.time_ns - cluster.booted_ns) / 1e9, other=step)


def step_of(record: Record) -> Object:
    """Converts a fault or a registry change to a scenario step."""
    if record.event == REGISTRY:
        return {"registry": record.fields["change"]}
    fields = {key.removesuffix("_seconds"): value for key, value in record.fields.items()}
    verb = fields.pop("verb")
    name = fields.pop("name")
    target = fields.pop("target", None)
    fault = Fault.model_validate({STEP_VERBS.get(verb, verb): [name, target] if target else name, **fields})
    return {"fault": fault.model_dump(mode="json", by_alias=True, exclude_defaults=True)}


def is_made_by_a_user(stored: Stored) -> bool:
    """Whether kubectl or Helm created the object, by its managedFields."""
    entries = stored.object["metadata"].get("managedFields") or ()
    if not entries and stored.object["kind"] in ("ServiceAccount", "ConfigMap"):  # Created with nothing but a name.
        return not stored.namespace.startswith("kube-")
    kind = stored.object["kind"]
    is_first = kind == "Node" or (kind == "Namespace" and stored.name in FIRST_NAMESPACES)
    return not is_first and not controller_of(stored.object) and is_managed_by_a_user(stored)


def is_managed_by_a_user(stored: Stored) -> bool:
    """Whether kubectl or Helm has set a field of the object."""
    entries = stored.object["metadata"].get("managedFields") or ()
    return any(str(entry.get("manager", "")).startswith(PROGRAMS) for entry in entries)


def section_of(settings: Settings, loaded: Loaded | None) -> tuple[Object, Files]:
    """The cluster section of a saved scenario, except the nodes, and the files that it refers to."""
    addons = set(settings.addons)
    if loaded is not None and settings_of(loaded.scenario.spec).default_storage and addons.issuperset(STORAGE_ADDONS):
        # A listed provisioner would get a Pod, which the default storage does not have.
        addons -= set(STORAGE_ADDONS).difference(loaded.scenario.spec.cluster.addons)
    section: Object = {"addons": sorted(addons)} if addons else {}
    if loaded is not None:
        spec = loaded.scenario.spec.cluster
        kubelets = (
            [spec.kubelet, *(node.kubelet for node in spec.nodes)] if isinstance(spec.nodes, list) else [spec.kubelet]
        )
        named = [spec.scheduler_config, *(path for kubelet in kubelets if kubelet for path in kubelet.static_pods)]
        own = spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        own = without(own, ("addons", *(() if isinstance(spec.nodes, list) else ("nodes",))))
        return own | section, {name: read_included(loaded.folder / name) for name in named if name}
    chosen = {"behavior": settings.behavior, "etcdMembers": settings.etcd_members, "apiservers": settings.apiservers}
    plain = {"behavior": "plausible", "etcdMembers": 1, "apiservers": 1}
    section |= {key: value for key, value in chosen.items() if value != plain[key]}
    section |= {"schedulerAnnotations": True} if settings.scheduler_annotations else {}
    if not settings.scheduler_config:
        return section, {}
    text = read_included(Path(settings.scheduler_config))
    return section | {"schedulerConfig": "scheduler.yaml"}, {"scheduler.yaml": text}


def read_included(path: Path) -> str:
    """Reads a file that the cluster was started with. Raises ConflictError if that is no longer possible."""
    try:
        return read_text(path)
    except ManifestError as error:
        raise ConflictError(f"the scenario cannot be saved: {error}") from None


def zipped(files: Mapping[str, str | bytes], folder: str) -> bytes:
    """The files as a zip archive with one directory."""
    packed = BytesIO()
    with ZipFile(packed, "w", ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(ZipInfo(f"{folder}/{name}"), text, ZIP_DEFLATED)  # Its default mode is 600.
    return packed.getvalue()


def nodes_of(cluster: SimCluster, described: list[Object], gone: list[Object], images: list[str]) -> int | list[Object]:
    """The `nodes` field: a count or a list. `described` is the list in the original scenario, if any."""
    if not (described or gone or images) and cluster.nodes == default_nodes(len(cluster.nodes)):
        return len(cluster.nodes)
    nodes = {node["name"]: node for node in described}
    for node in (*map(machine, cluster.nodes), *gone):
        nodes.setdefault(node["name"], node)
    if images:
        return [node | {"images": [*node.get("images", ()), *images]} for node in nodes.values()]
    return list(nodes.values())


def machine(node: NodeConfig) -> Object:
    """The fields of one node that differ from the defaults."""
    plain = NodeConfig(name=node.name)
    found: dict[str, Any] = {"name": node.name}
    found |= {key: node.capacity[key] for key in ("cpu", "memory") if node.capacity[key] != plain.capacity[key]}
    found |= {"labels": dict(node.labels)} if node.labels else {}
    found |= {"taints": [dict(taint) for taint in node.taints]} if node.taints else {}
    return found | ({"runtime": node.runtime} if node.runtime != plain.runtime else {})


def is_scaled_by_usage(cluster: SimCluster, workload: Stored) -> bool:
    """Whether its replicas depend on the times of metrics-server's scrapes, which a new cluster does not repeat."""
    target = (workload.namespace, workload.object["kind"], workload.name)
    for autoscaler in cluster.observer.latest.get("HorizontalPodAutoscaler", {}).values():
        spec = autoscaler.object["spec"]
        if (autoscaler.namespace, spec["scaleTargetRef"]["kind"], spec["scaleTargetRef"]["name"]) != target:
            continue
        if any(metric["type"] in ("Resource", "ContainerResource") for metric in spec["metrics"]):
            return True
    return False


def outcome(cluster: SimCluster, writer: ScenarioWriter) -> list[Object]:
    """The expectations: the present state, which the run must reach."""
    workloads = (stored for kind in READY for stored in cluster.observer.latest.get(kind, {}).values())
    own = (stored for stored in workloads if not stored.namespace.startswith("kube-"))
    found = [writer.expectation(stored) for stored in own if not is_scaled_by_usage(cluster, stored)]
    for stored in cluster.observer.latest.get("Node", {}).values():
        status = condition(stored.object, "Ready").get("status")
        if status != "True":
            check = {"get": f"node/{stored.name}", "where": {"status.conditions[Ready].status": status}}
            found.append({"eventually": check, "say": f"Node {stored.name} is not Ready"})
    return found
