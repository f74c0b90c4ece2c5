"""Properties of the API server, and of the objects that assign something to others."""

from collections.abc import Iterator

from kubesim.api.quantity import value
from kubesim.api.services import SERVICE_NAME
from kubesim.testing.whole_cluster.desired import counts_all_pods
from kubesim.testing.whole_cluster.store_history import Write

GRACE_PERIOD = "metadata.deletionGracePeriodSeconds"
CASCADE_FINALIZERS = {"orphan", "foregroundDeletion"}  # A delete request replaces these.


def metadata(write: Write) -> Iterator[str]:
    """An object keeps its identity, its generation counts its specs, and its deletion is final."""
    old = write.old
    new = write.new
    if old is None:
        if new.uid in write.history.deleted_by:
            yield f"{new} has returned after its deletion"
        return
    if old.raw == new.raw and not write.is_removal:
        yield f"{new} got a new revision without a change"
    for name in ("uid", "creationTimestamp"):
        if old.metadata[name] != new.metadata[name]:
            yield f"the {name} of {new} changed"
    if old.is_terminating and not new.is_terminating:
        yield f"{new} is no longer terminating"
    if old.is_terminating and new.get(GRACE_PERIOD, 0) > old.get(GRACE_PERIOD, 0):
        yield f"the grace period of {new} was extended"
    has_generation = "generation" in old.metadata and old.node == new.node  # A binding does not count.
    if has_generation and old.spec != new.spec and new.metadata["generation"] != old.metadata["generation"] + 1:
        yield f"the spec of {new} changed, but its generation did not increase by one"
    finalizers = set(old.get("metadata.finalizers", ())) - CASCADE_FINALIZERS
    if write.is_removal and finalizers and write.request.startswith("delete"):
        yield f"{new} was removed despite its finalizers"


def subresources(write: Write) -> Iterator[str]:
    """A write to `status` changes no spec, and a write to the object itself changes no status."""
    old = write.old
    new = write.new
    if old is None or not write.request.startswith(("update", "patch")):
        return
    has_new_spec = old.spec != new.spec or old.get("metadata.generation") != new.get("metadata.generation")
    if write.request.endswith("/status") and has_new_spec:
        yield f"{write.request} changed the spec or the generation of {new}"
    if "/" not in write.request and old.status != new.status:
        yield f"{write.request} changed the status of {new}"


def assignments(write: Write) -> Iterator[str]:
    """No two objects have the same cluster IP, Pod CIDR or attached disk."""
    new = write.new
    path = {"Service": "spec.clusterIP", "Node": "spec.podCIDR", "VolumeAttachment": "spec.source"}.get(new.kind)
    if path is None or write.is_removal or new.get(path, "None") == "None":
        return
    holders = [each for each in write.after.all(new.kind) if each.get(path) == new.get(path)]
    if sum(each.status.get("attached", True) for each in holders) > 1:
        yield f"{' and '.join(map(str, holders))} have the same {path}"


def quotas(write: Write) -> Iterator[str]:
    """A Pod is admitted only if the quota has recorded it."""
    if not write.creates("Pod") or not write.is_reliable:
        return
    for quota in write.views[0].all("ResourceQuota"):
        limits = [value(each.get("status.hard.pods", 0)) for each in write.versions(quota)]
        if not counts_all_pods(quota) or not all(limits) or write.after.version_of(quota) is None:
            continue
        # As upstream, the controller can overwrite the usage with a count that lacks the newest Pods.
        older = [pod for pod in write.after.all("Pod") if pod.is_active and write.views[0].version_of(pod)]
        if len(older) >= max(limits):
            yield f"{write.new} was admitted beside {len(older)} Pods, with a limit of {max(limits)}"


def endpoints(write: Write) -> Iterator[str]:
    """The EndpointSlice controller publishes only what it knows about Pods."""
    if write.new.kind != "EndpointSlice" or write.by != "endpointslice-controller" or write.is_removal:
        return
    if any(service.spec.get("publishNotReadyAddresses") for service in write.owners()):
        return
    for endpoint in write.new.get("endpoints", ()):
        pods = (view.resolve(endpoint["targetRef"]) for view in write.views)
        addresses = {pod.status.get("podIP") for pod in pods if pod and pod.is_ready}
        if endpoint["conditions"]["ready"] and endpoint["addresses"][0] not in addresses:
            yield f"Pod {endpoint['targetRef']['name']} is a ready endpoint of {write.new.labels[SERVICE_NAME]}"
