"""Safety checks: which clusters may be used, and with which permissions.

Scenarios are destructive, so only test clusters are accepted: those created by minikube, kind, k3d, Docker Desktop or
`kubesim start`, on this machine or in a private network. Any other context must be allowed by name. A replay creates
its objects in its own namespace, labeled `kubesim.dev/run`. Changes to nodes and other cluster-scoped objects need
--allow-disruption.
"""

import ipaddress
import re
from collections.abc import Collection
from urllib.parse import urlsplit

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.resources import (
    DEPLOYMENTS,
    EVENTS,
    LEASES,
    NAMESPACES,
    NODES,
    PODS,
    SELF_ACCESS_REVIEWS,
    SERVICES,
    Resource,
)
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.client.client import Client
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.errors import RealClusterError

RUN_LABEL = "kubesim.dev/run"
UNDO_ANNOTATION = "kubesim.dev/undo"
OWNER_ANNOTATION = "kubesim.dev/owner"  # HOST/PID of the process that runs the replay.
MINIKUBE = "minikube"
KIND = "kind"
K3D = "k3d"
DOCKER_DESKTOP = "docker-desktop"
KUBESIM = "kubesim"
LOCAL_NAMES = ("localhost", "kubernetes.docker.internal", "host.docker.internal")


def kind_of(access: Access) -> str:
    """The tool that created the cluster, inferred from its context; "" if unknown."""
    name = access.context
    if access.profile:
        return KUBESIM
    if name == MINIKUBE or access.provider == "minikube.sigs.k8s.io":
        return MINIKUBE
    for kind in (KIND, K3D):
        if name.startswith(f"{kind}-"):
            return kind
    return DOCKER_DESKTOP if name == DOCKER_DESKTOP else ""


def check_context(access: Access, allowed: Collection[str]) -> None:
    """Raises RealClusterError if the cluster must not be used."""
    if access.context in allowed:
        return
    hint = f"if it is a test cluster, allow it explicitly: --allow-context {access.context}"
    if not kind_of(access):
        raise RealClusterError(
            f'context "{access.context}" ({access.server}) is not a minikube, kind, k3d, docker-desktop or '
            f"kubesim cluster; {hint}"
        )
    if not is_private_address(access.server):
        raise RealClusterError(
            f'context "{access.context}" is named like a test cluster, but its server {access.server} is '
            f"neither on this machine nor in a private network; {hint}"
        )


def is_private_address(server: str) -> bool:
    """Whether a server's address is on this machine or in a private network."""
    host = urlsplit(server).hostname or ""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host in LOCAL_NAMES
    return address.is_private or address.is_loopback


def run_namespace(scenario: str, suffix: str) -> str:
    """The name of a replay's namespace: a DNS label that does not occur in any other name."""
    short = re.sub(r"[^a-z0-9-]", "-", scenario.lower())[:40].strip("-")
    return f"kubesim-{short}-{suffix}"


def run_of(namespace: str) -> str:
    """The value of RUN_LABEL for the replay in a namespace."""
    return namespace.removeprefix("kubesim-")


def is_created_by(namespace: str, obj: Object) -> bool:
    """Whether the replay in a namespace has created a cluster-scoped object."""
    labels: dict[str, str] = obj["metadata"].get("labels") or {}
    return labels.get(RUN_LABEL) == run_of(namespace)


# The permissions that the context's user needs.
#
# Every user may create SelfSubjectAccessReviews, so a missing permission is reported before the replay starts instead
# of failing it halfway.
# Upstream: `kubectl auth can-i`.


class Permission(msgspec.Struct, frozen=True):
    """One required permission."""

    verb: str
    resource: Resource
    namespace: str = ""

    @property
    def text(self) -> str:
        """`create namespaces`."""
        where = f" in {self.namespace}" if self.namespace else ""
        return f"{self.verb} {self.resource.qualified}{where}"


ALWAYS = (
    Permission("create", NAMESPACES),
    Permission("delete", NAMESPACES),
    Permission("patch", NAMESPACES),
    Permission("list", NAMESPACES),
    Permission("list", NODES),
    Permission("watch", NODES),
    Permission("list", LEASES, "kube-node-lease"),
    Permission("list", EVENTS, "default"),
    Permission("list", SERVICES, "default"),
    Permission("create", PODS),
    Permission("list", PODS),
    Permission("watch", PODS),
    Permission("create", DEPLOYMENTS),
)
CLUSTER_WIDE = (Permission("patch", NODES),)


async def check_permissions(client: Client, access: Access, *, cluster_wide: bool) -> None:
    """Raises a RealClusterError that lists all permissions missing for a replay."""
    await check(client, access, (*ALWAYS, *(CLUSTER_WIDE if cluster_wide else ())))


async def check(client: Client, access: Access, needs: tuple[Permission, ...]) -> None:
    """Checks each of the required permissions."""
    missing = [need.text for need in needs if not await is_allowed(client, need)]
    if missing:
        raise RealClusterError(
            f'user "{access.user}" of context "{access.context}" may not {", ".join(missing)}; '
            "ask for a role that allows it, or use another user"
        )


async def is_allowed(client: Client, need: Permission) -> bool:
    """Whether the user has a permission."""
    attributes = {"verb": need.verb, "group": need.resource.group, "resource": need.resource.plural}
    if need.namespace:
        attributes["namespace"] = need.namespace
    body = {
        "apiVersion": SELF_ACCESS_REVIEWS.api_version,
        "kind": SELF_ACCESS_REVIEWS.kind,
        "metadata": {},
        "spec": {"resourceAttributes": attributes},
    }
    try:
        answer = await client.transport.request(Request("create", SELF_ACCESS_REVIEWS, body=body))
    except ApiError:
        return False
    review = answer.status or (answer.stored.object if answer.stored is not None else {})
    return bool((review.get("status") or {}).get("allowed"))
