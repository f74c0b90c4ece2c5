"""The taint of `kubesim component kubelet`, which keeps real work away from a simulated node.

A simulated container reports success without running, so a real Job on such a node would complete without effect.
"""

from collections.abc import Mapping, Sequence

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import NODES
from kubesim.client.client import Client
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.safety import check_context

TAINT = {"key": "kubesim.dev/simulated", "value": "true", "effect": "NoSchedule"}


def is_test_cluster(access: Access) -> bool:
    """Whether the context needs no --allow-context."""
    try:
        check_context(access, ())
    except RealClusterError:
        return False
    return True


def with_taint(taints: Sequence[Mapping[str, str]]) -> tuple[Mapping[str, str], ...]:
    """Adds the taint, unless there is one with its key and effect."""
    if any((taint["key"], taint["effect"]) == (TAINT["key"], TAINT["effect"]) for taint in taints):
        return tuple(taints)
    return (*taints, TAINT)


async def taint_existing_nodes(client: Client, names: Sequence[str]) -> None:
    """Taints the Nodes that an earlier run has registered, because a kubelet taints only a new one."""
    for name in names:
        try:
            node = (await client.get(NODES, name)).object
            taints = (node.get("spec") or {}).get("taints") or ()
            if len(wanted := with_taint(taints)) > len(taints):
                unchanged = {"resourceVersion": node["metadata"]["resourceVersion"]}
                await client.patch(NODES, name, {"metadata": unchanged, "spec": {"taints": list(wanted)}})
        except NotFoundError:
            continue
        except (ApiError, TransportError) as error:
            raise RealClusterError(
                f'cannot taint the existing node "{name}": {error}; delete it, or choose another --node-name'
            ) from None
