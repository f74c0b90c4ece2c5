"""Writes a scenario from a cluster's history: changes become kubectl commands, and faults become steps.

A change to only the replicas or an image becomes the matching command; any other is applied as a manifest. The caller
decides which changes came from a user: the trace of a simulated cluster names the writer (`control.saved_scenario`),
for a real cluster it is inferred (`real_cluster.scenario_draft`), and `import` only has the current state.
"""

import re
import shlex
from collections.abc import Callable, Iterable, Iterator
from itertools import count, groupby
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api import json_codec, yaml_writer
from kubesim.api.manifest import BUILT_IN_VERSIONS, PLACEMENT, short_manifest_of, without
from kubesim.api.masking import masked_object, masked_step
from kubesim.api.meta import controller_of, field, with_fields
from kubesim.api.services import RESTARTED_AT
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED, DELETED
from kubesim.history.recording import Change
from kubesim.origin import current_origin
from kubesim.phrases import pluralize
from kubesim.system.files import write_private_files

SETTLE_SECONDS = 60  # Objects that predate the recorded history are applied first and get this long to start.
READY = {"Deployment": "readyReplicas", "StatefulSet": "readyReplicas", "DaemonSet": "numberReady"}
MADE_ANEW = (("ConfigMap", "kube-root-ca.crt"), ("Service", "kubernetes"), ("ServiceAccount", "default"))
CASCADES = {"orphan": " --cascade=orphan", "foregroundDeletion": " --cascade=foreground"}
# The API server rejects an object that refers to a missing one of these, so they are applied first, in this order.
PREREQUISITES = ("Namespace", "CustomResourceDefinition", "PriorityClass", "RuntimeClass", "ServiceAccount")
AUTOMATIC_TAINT = re.compile(r"node\.kubernetes\.io/(?!out-of-service)")
UNSAFE_IN_PATH = re.compile(r"[^\w./-]")  # The name of a Role can contain almost any character.
PATH_LENGTH_MAX = 100
CLIENT_SIDE_BYTES_MAX = 200_000  # Client-side apply copies an object into its annotations, which hold 256 KiB.
SECRETS_NOTICE = "This scenario contains the values of Secrets or passwords. Replace them before you share it."

Files = dict[str, str]  # File contents by path, relative to the scenario's directory.


class UserAction(msgspec.Struct, frozen=True):
    """One action of a user: a command, an object to apply, or anything else that a step can do."""

    seconds: float
    kubectl: str = ""
    applied: Object | None = None
    other: Object | None = None


class ScenarioWriter:
    """Collects user actions. Without `keeps_namespaces`, all of them use the scenario's namespace."""

    def __init__(self, *, keeps_namespaces: bool = True) -> None:
        self.deeds: list[UserAction] = []
        self.manifests: dict[str, list[Object]] = {}  # By path.
        self._initial: list[Object] = []
        self._placements: dict[str, Object] = {}  # By UID: the node or volume that the user chose for a new object.
        self._terminating: set[str] = set()  # Deleted objects that did not disappear at once. For membership tests.
        self._keeps_namespaces = keeps_namespaces

    def change(self, seconds: float, change: Change) -> None:
        """Adds a change that a user made, or a user's object that existed at the start."""
        name = PLACEMENT.get(change.kind)
        if name and change.verb == ADDED and not change.initial and name in change.object.get("spec", ()):
            self._placements[change.new.uid] = {name: change.object["spec"][name]}
        target = kubectl_target(change, self._namespace(change.new))
        if is_leaving(change.object):
            self._terminating.add(target)
        elif change.verb == ADDED and target in self._terminating:  # In a step, `delete` does not wait.
            self._terminating.remove(target)
            self.deeds.append(UserAction(seconds, f"wait --for=delete {target}"))
        if change.initial:
            self._initial.append(self._manifest(change.new))
        elif (commands := commands_for(change, self._namespace(change.new))) is None:
            manifest = with_removals(self._manifest(change.new), (change.old or change.new).object)
            self.deeds.append(UserAction(seconds, applied=manifest))
        else:
            self.deeds += [UserAction(seconds, command) for command in commands]

    def at(self, seconds: float) -> str:
        """Formats a time in the scenario, such as `72.3s`. It includes the time for the initial objects to start."""
        return f"{seconds + SETTLE_SECONDS * bool(self._initial):.1f}s".replace(".0s", "s")

    def steps(
        self, together_seconds: float, first: str, named: Callable[[int, Object], str]
    ) -> Iterator[tuple[float, Object]]:
        """Yields the steps, each with the time at which it happened.

        The initial objects go into the file `first`, and `named(step number, object)` names the other files. Commands
        within `together_seconds` of each other form one step.
        """
        if self._initial:
            initial = [obj for kind in PREREQUISITES for obj in self._initial if obj["kind"] == kind]
            initial += [obj for obj in self._initial if obj["kind"] not in PREREQUISITES]
            yield 0.0, {"at": "0s", "kubectl": one_or_list(self._apply(first, initial))}
        for number, group in enumerate(together(self.deeds, together_seconds), 1):
            commands: list[str] = []
            for command, alike in groupby(group, key=lambda deed: deed.kubectl):
                objects = [deed.applied for deed in alike if deed.applied is not None]
                commands += self._apply(named(number, objects[0]), objects) if objects else [command]
            step = group[0].other or {"kubectl": one_or_list(commands)}
            yield group[0].seconds, {"at": self.at(group[0].seconds), **step}

    def expectation(self, stored: Stored) -> Object:
        """Builds the expectation that a workload reaches its current number of ready Pods."""
        kind = stored.object["kind"]
        namespace = self._namespace(stored)
        ready = (stored.object.get("status") or {}).get(READY[kind], 0)
        check = {"get": f"{kind.lower()}/{stored.name}", "where": {f"status.{READY[kind]}": ready}}
        check |= {"namespace": namespace} if namespace else {}
        return {"eventually": check, "say": f"{kind} {stored.name} has {pluralize(ready, 'ready Pod')}"}

    def _apply(self, name: str, objects: list[Object]) -> list[str]:
        """Definitions get separate files, because kubectl looks up all kinds of a file before it writes."""
        parts = groupby(objects, key=lambda obj: obj["kind"] == "CustomResourceDefinition")
        return [self._apply_file(name, list(part)) for _, part in parts]

    def _apply_file(self, name: str, objects: list[Object]) -> str:
        name = UNSAFE_IN_PATH.sub("-", name)[:PATH_LENGTH_MAX]
        path = f"{name}.yaml"
        numbers = count(2)
        while path in self.manifests:
            path = f"{name}-{next(numbers)}.yaml"
        self.manifests[path] = objects
        if any(len(json_codec.dumps(obj)) > CLIENT_SIDE_BYTES_MAX for obj in objects):
            return f"apply --server-side --force-conflicts -f {path}"
        return f"apply -f {path}"

    def _namespace(self, stored: Stored) -> str:
        return stored.namespace if self._keeps_namespaces and stored.namespace != "default" else ""

    def _manifest(self, stored: Stored) -> Object:
        made = short_manifest_of(stored.object)
        if placement := self._placements.get(stored.uid):
            made["spec"] = made["spec"] | placement
        if self._namespace(stored):
            made["metadata"] = {"name": stored.name, "namespace": stored.namespace, **made["metadata"]}
        return made


def one_or_list(commands: list[str]) -> str | list[str]:
    """The value of a step's `kubectl`."""
    return commands if len(commands) > 1 else commands[0]


def scenario_named(name: str, spec: Object, command: str) -> Object:
    """Builds the Scenario document that `command` writes."""
    spec = spec | {"origin": current_origin(command).as_object()}
    return {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": name}, "spec": spec}


def files_of(scenario: Object, manifests: dict[str, list[Object]], *, sort_keys: bool = False) -> Files:
    """Renders the files of a scenario's directory."""
    files = {"scenario.yaml": yaml_writer.dump(scenario, width=110)}
    for path, objects in manifests.items():
        files[path] = yaml_writer.dump_all(objects, sort_keys=sort_keys)
    return files


def with_secrets_notice(files: Files, spec: Object, objects: Iterable[Object]) -> Files:
    """Adds a comment to scenario.yaml if the scenario or the objects of its manifests have values to keep private."""
    steps = [*spec["steps"], {"registry": spec["cluster"].get("registries", [])}]
    if all(masked_step(step) == step for step in steps) and all(masked_object(obj) == obj for obj in objects):
        return files
    return files | {"scenario.yaml": f"# {SECRETS_NOTICE}\n{files['scenario.yaml']}"}


def has_secrets_notice(files: Files) -> bool:
    """Whether `with_secrets_notice` has added its comment."""
    return files["scenario.yaml"].startswith(f"# {SECRETS_NOTICE}")


def write_files(files: Files, folder: Path) -> Path:
    """Writes the files and returns the path of scenario.yaml. They are private, because they copy a user's objects."""
    # scenario.yaml is last: if it exists, the other files do too.
    write_private_files(folder, {path: text.encode() for path, text in reversed(files.items())})
    return folder / "scenario.yaml"


def together(deeds: list[UserAction], seconds: float) -> list[list[UserAction]]:
    """Groups manifests and commands in quick succession into one step. Any other action is a separate step."""
    groups: list[list[UserAction]] = []
    for deed in sorted(deeds, key=lambda deed: deed.seconds):
        last = groups[-1][-1] if groups else None
        if last and not last.other and not deed.other and deed.seconds - last.seconds <= seconds:
            groups[-1].append(deed)
        else:
            groups.append([deed])
    return groups


def kubectl_target(change: Change, namespace: str) -> str:
    """`pod/web -n team`. A custom resource includes its group, because another kind can have the same name."""
    resource = change.resource
    kind = f"{resource.singular}.{resource.group}" if resource.custom else resource.singular
    return shlex.quote(f"{kind}/{change.new.name}") + f" -n {namespace}" * bool(namespace)


def commands_for(change: Change, namespace: str) -> list[str] | None:
    """Returns the kubectl commands that reproduce a change, or None if it needs a manifest."""
    old = change.old.object if change.old else None
    now = change.object
    target = kubectl_target(change, namespace)
    if change.verb == DELETED or (is_leaving(now) and not is_leaving(old)):
        return [f"delete {target}{deletion_flags(change)}"]
    if change.kind == "Node":
        return node_commands(change.new.name, old or now, now)
    if old is None:
        return None
    if change.kind == "PersistentVolume" and field(old, "spec.claimRef.uid") and not field(now, "spec.claimRef.uid"):
        claim = {"uid": None, **now["spec"]["claimRef"]} if field(now, "spec.claimRef") else None
        return [f"patch {target} {spec_patch({'claimRef': claim})}"]
    before = short_manifest_of(old)
    after = short_manifest_of(now)
    if before == after or is_leaving(now):
        return []
    if now["apiVersion"] not in BUILT_IN_VERSIONS:
        return None
    if only_replicas(before, after):
        return [f"scale {target} --replicas={after['spec']['replicas']}"]
    if images := image_changes(before, after):
        return [f"set image {target} {images}"]
    if change.kind == "Pod" and resources_of(before) != resources_of(after):
        return [f"patch {target} --subresource=resize {spec_patch(resources_of(after))}"]
    is_restart = only_restarted(before, after) and not field(now, "spec.paused")  # kubectl refuses a paused one.
    return [f"rollout restart {target}"] if is_restart else None


def spec_patch(spec: Object) -> str:
    """The `-p` option of a `kubectl patch` that changes a spec."""
    return "-p " + shlex.quote(json_codec.dumps({"spec": spec}).decode())


def deletion_flags(change: Change) -> str:
    """Returns the flags of the `kubectl delete` that reproduces a deletion, each after a space."""
    obj = change.object
    flags = next((flag for name, flag in CASCADES.items() if name in (field(obj, "metadata.finalizers") or ())), "")
    if change.kind == "Pod" and obj["spec"].get("nodeName"):
        grace = field(obj, "metadata.deletionGracePeriodSeconds")
        if change.verb == DELETED:
            flags += " --force"
        elif grace and grace != obj["spec"].get("terminationGracePeriodSeconds"):
            flags += f" --grace-period={grace}"
    if change.kind == "Job" and field(obj, "spec.ttlSecondsAfterFinished") is not None:
        return f"{flags} --ignore-not-found"  # The TTL controller may delete it first.
    # A generated name may differ. Finalizers are not saved, so an earlier command may have completed the deletion.
    if controller_of(obj) or change.kind == "PersistentVolume" or (change.old and is_leaving(change.old.object)):
        flags += " --ignore-not-found"
    return flags


def with_removals(manifest: Object, old: Object) -> Object:
    """Sets a removed label, template annotation or ServiceAccount to null: `apply` removes only what it has set."""
    if manifest["apiVersion"] not in BUILT_IN_VERSIONS:
        return manifest
    before = short_manifest_of(old)
    for path in ("metadata.labels", "spec.template.metadata.annotations"):
        *parents, name = path.split(".")
        if entries := field(before, path):
            manifest = with_fields(manifest, {name: dict.fromkeys(entries) | (field(manifest, path) or {})}, *parents)
    account = "spec.template.spec.serviceAccountName"
    if field(before, account) and not field(manifest, account):  # The API server would restore it from its old alias.
        pod_spec = manifest["spec"]["template"]["spec"] | {"serviceAccount": None}
        manifest = with_fields(manifest, {"spec": pod_spec}, "spec", "template")
    return manifest


def resources_of(pod: Object) -> Object:
    """The part of a Pod's spec that a resize changes."""
    found: Object = {"resources": pod["spec"].get("resources")}
    for key in ("containers", "initContainers"):
        found[key] = [{"name": each["name"], "resources": each.get("resources")} for each in pod["spec"].get(key, ())]
    return {key: value for key, value in found.items() if value}


def node_commands(name: str, old: Object, now: Object) -> list[str]:
    """Returns the cordon, label and taint commands that reproduce a change to a node."""
    before = old.get("spec") or {}
    after = now.get("spec") or {}
    commands = []
    if bool(before.get("unschedulable")) != bool(after.get("unschedulable")):
        commands.append(f"{'cordon' if after.get('unschedulable') else 'uncordon'} {name}")
    labels = changed(old["metadata"].get("labels") or {}, now["metadata"].get("labels") or {})
    if labels:
        commands.append(f"label node/{name} {' '.join(labels)} --overwrite")
    taints = changed(taints_of(before), taints_of(after))
    if taints:
        commands.append(f"taint nodes {name} {' '.join(taints)} --overwrite")
    return commands


def taints_of(spec: dict[str, Any]) -> dict[str, str]:
    """Returns the taints that a user may have set, in kubectl's notation."""
    own = [taint for taint in spec.get("taints") or () if not AUTOMATIC_TAINT.match(taint["key"])]
    return {f"{taint['key']}:{taint['effect']}": taint.get("value", "") for taint in own}


def changed(old: dict[str, str], now: dict[str, str]) -> list[str]:
    """Returns `key=value` for added or changed keys, and `key-` for removed keys."""
    new = [(key, value) for key, value in now.items() if old.get(key) != value]
    texts = [f"{key.partition(':')[0]}={value}{''.join(key.partition(':')[1:])}" for key, value in new]
    return [shlex.quote(text) for text in [*texts, *(f"{key}-" for key in old if key not in now)]]


def node_spec(node: Object) -> Object:
    """Converts a Node to an entry in a scenario's list of nodes."""
    allocatable = (node.get("status") or {}).get("allocatable") or {}
    spec: dict[str, Any] = {"name": node["metadata"]["name"]}
    spec |= {key: allocatable[key] for key in ("cpu", "memory") if key in allocatable}
    if "pods" in allocatable:
        spec["pods"] = int(allocatable["pods"])
    return spec


def is_leaving(obj: Object | None) -> bool:
    """Whether an object is being deleted."""
    return obj is not None and bool(obj["metadata"].get("deletionTimestamp"))


def restarted_at(manifest: Object) -> str:
    """When `kubectl rollout restart` was last used on a workload."""
    template = (manifest.get("spec") or {}).get("template") or {}
    return str(((template.get("metadata") or {}).get("annotations") or {}).get(RESTARTED_AT, ""))


def only_restarted(before: Object, after: Object) -> bool:
    """Whether nothing differs but a newer restart. A rollback restores an older one."""
    if restarted_at(after) <= restarted_at(before):
        return False
    restart = {RESTARTED_AT: restarted_at(after)}
    return with_fields(before, restart, "spec", "template", "metadata", "annotations") == after


def only_replicas(before: Object, after: Object) -> bool:
    """Whether nothing but the number of replicas differs."""
    old = before.get("spec") or {}
    new = after.get("spec") or {}
    if old.get("replicas") == new.get("replicas"):
        return False
    return without(old, ("replicas",)) == without(new, ("replicas",)) and rest_of(before) == rest_of(after)


def image_changes(before: Object, after: Object) -> str:
    """`web=nginx:1.27`, if nothing but images differs; "" otherwise."""
    old, new = (containers_of(manifest) for manifest in (before, after))
    images = {c["name"]: c["image"] for c in new if "image" in c}
    if [c["name"] for c in old] != [c["name"] for c in new]:
        return ""
    replaced = with_containers(before, [{**c, "image": images.get(c["name"])} for c in old])
    if replaced != with_containers(after, new):
        return ""
    return " ".join(f"{c['name']}={images[c['name']]}" for c in old if c.get("image") != images.get(c["name"]))


def containers_of(manifest: Object) -> list[Object]:
    """The containers of a workload's template."""
    template = (manifest.get("spec") or {}).get("template") or {}
    found: list[Object] = (template.get("spec") or {}).get("containers") or []
    return found


def with_containers(manifest: Object, containers: list[Object]) -> Object:
    """The same workload with other containers."""
    spec = manifest.get("spec") or {}
    template = spec.get("template") or {}
    pod = {**(template.get("spec") or {}), "containers": containers}
    return {**manifest, "spec": {**spec, "template": {**template, "spec": pod}}}


def rest_of(manifest: Object) -> Object:
    """Everything but the spec."""
    return without(manifest, ("spec",))
