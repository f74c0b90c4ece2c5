"""Selects the objects of an application that are installed, as `helm install` would, and says what is left out."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubesim.api.meta import with_fields
from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Object
from kubesim.importing.cluster.objects import resource_of
from kubesim.testing.applications.installing import webhooks
from kubesim.testing.applications.installing.helm_hooks import (
    ARGO_HOOK,
    INSTALL_PHASES,
    UPGRADE_PHASES,
    annotation_of,
    is_helm_hook,
    runs_in,
)
from kubesim.testing.applications.installing.release_namespace import (
    in_namespace,
    lacks_namespace,
    placed_in,
    release_namespace,
)

BUILT_IN_GROUPS = {row.api_version.rpartition("/")[0] for row in RESOURCES} | {"extensions"}
# They affect only what programs may do and how traffic reaches a Service.
ACCESS_KINDS = ("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding", "NetworkPolicy", "IngressClass")

NOT_AT_INSTALL = "Helm tests and hooks that do not run during an installation are left out: {}."
CUSTOM = "No operator runs, so custom resources and their definitions are left out, with any Pods they would cause: {}."
WEBHOOKS = "Webhooks that the application does not serve are assumed to accept every object, and are left out: {}."
AGGREGATED = "Aggregated APIs are assumed to work, and are left out: {}."
ACCESS = "Permissions, NetworkPolicies and IngressClasses are assumed to be correct, and are left out: {}."
REMOVED = "`helm template` does not know the cluster's APIs, so kinds that Kubernetes has removed are left out: {}."


class Selection(NamedTuple):
    """An application's objects, each with a name and, if it needs one, a namespace."""

    installed: list[Object]
    custom: list[Object]  # The custom resources. They are left out, and are all taken to have a namespace.
    assumptions: list[str]
    policies: list[Object]  # The NetworkPolicies. They are left out too.
    namespace: str  # Of the objects that name none; "" if a Helm release does not reveal it.
    upgrade_hooks: list[Object]  # The Helm hooks that run only during an upgrade. They are left out too.


def select_objects(objects: Sequence[Object]) -> Selection:
    """Decides which objects are installed."""
    is_helm = any(map(_is_from_helm, objects))
    left_out: dict[str, list[str]] = {}
    kept = []
    custom = []
    policies = []
    upgrade_hooks = []
    for obj in map(_with_name, objects):
        if reason := _reason_to_leave_out(obj, is_helm=is_helm):
            left_out.setdefault(reason, []).append(obj["kind"])
            custom += [obj] if reason == CUSTOM else []
            policies += [obj] if (reason, obj["kind"]) == (ACCESS, "NetworkPolicy") else []
            upgrade_hooks += [obj] if reason == NOT_AT_INSTALL and runs_in(obj, UPGRADE_PHASES) else []
        else:
            kept.append(obj)
    assumptions = [reason.format(_counted(kinds)) for reason, kinds in left_out.items()]
    if is_helm:
        outdated = [f"{obj['kind']} {obj['apiVersion']}" for obj in kept if _with_served_version(obj) is not obj]
        if outdated:
            assumptions.append(
                "`helm template` does not know the cluster's APIs, so removed API versions are read as the current "
                f"ones: {listing(outdated)}. If the chart does not choose the version by `.Capabilities`, update it."
            )
        kept = list(map(_with_served_version, kept))
    named = release_namespace([*kept, *custom]) if is_helm else "default"
    namespace = named or "default"
    if namespace != "default" and any(map(lacks_namespace, kept)):
        assumptions.append(f"Objects without a namespace belong to the Helm release's namespace, {namespace}.")
    installed, about_webhooks = _with_served_webhooks(placed_in(kept, namespace))
    return Selection(
        installed,
        [in_namespace(obj, namespace) for obj in custom],
        [*assumptions, *about_webhooks],
        [in_namespace(obj, namespace) for obj in policies],
        named,
        [in_namespace(obj, namespace) if is_custom(obj) else obj for obj in placed_in(upgrade_hooks, namespace)],
    )


def _with_served_webhooks(objects: Sequence[Object]) -> tuple[list[Object], list[str]]:
    installed = []
    names: dict[str, list[str]] = {}
    for obj in objects:
        if obj["kind"] not in webhooks.KINDS:
            installed.append(obj)
        elif served := webhooks.served_configuration(obj, objects):
            installed.append(served)
            names.setdefault(webhooks.SERVED, []).append(obj["metadata"]["name"])
        else:
            names.setdefault(WEBHOOKS, []).append(f"{obj['kind']} {obj['metadata']['name']}")
    return installed, [sentence.format(listing(found)) for sentence, found in names.items()]


def listing(names: Iterable[str]) -> str:
    """The distinct names in their order, separated by commas."""
    return ", ".join(dict.fromkeys(names))


def _counted(kinds: Sequence[str]) -> str:
    return listing(kind if count == 1 else f"{kind} ({count})" for kind, count in Counter(kinds).items())


def is_custom(obj: Object) -> bool:
    """Whether an object is a custom resource or the definition of one."""
    group = obj["apiVersion"].rpartition("/")[0]
    # The group of a custom resource has a dot. Any other unknown kind is a mistake, which the API server reports.
    return obj["kind"] == "CustomResourceDefinition" or ("." in group and group not in BUILT_IN_GROUPS)


def _reason_to_leave_out(obj: Object, *, is_helm: bool) -> str:
    """The assumption under which an object is left out; "" if it is installed."""
    kind = obj["kind"]
    if is_helm_hook(obj) and not runs_in(obj, INSTALL_PHASES):
        return NOT_AT_INSTALL
    if annotation_of(obj, ARGO_HOOK) in ("SyncFail", "PreDelete", "PostDelete"):
        return NOT_AT_INSTALL
    if is_custom(obj):
        return CUSTOM
    if kind == "APIService":
        return AGGREGATED
    if kind in ACCESS_KINDS:
        return ACCESS
    is_old_ingress = kind == "Ingress" and "beta" in obj["apiVersion"]  # Unlike other kinds, it had other fields.
    return REMOVED if is_helm and (kind == "PodSecurityPolicy" or is_old_ingress) else ""


def _is_from_helm(obj: Object) -> bool:
    labels = obj["metadata"].get("labels") or {}
    return "helm.sh/chart" in labels or "Helm" in (labels.get("app.kubernetes.io/managed-by"), labels.get("heritage"))


def _with_name(obj: Object) -> Object:
    """An object with `generateName` gets a fixed name, because it cannot be applied without one."""
    metadata = obj["metadata"]
    return obj if metadata.get("name") else with_fields(obj, {"name": f"{metadata['generateName']}1"}, "metadata")


def _with_served_version(obj: Object) -> Object:
    """Replaces a beta version that is no longer served with the current one."""
    current = resource_of(obj["kind"])
    if current is None or "beta" not in obj["apiVersion"] or resource_of(obj["kind"], obj["apiVersion"]) is not None:
        return obj
    return {**obj, "apiVersion": current.api_version}
