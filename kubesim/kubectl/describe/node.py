"""Describes a node, and the resources that its Pods request."""

from functools import reduce

from kubesim.api.quantity import format_amount, milli, value
from kubesim.api.quota.amounts import ZERO, Amounts, plus, pod_limits, pod_requests, with_status_resources
from kubesim.kubectl.describe.lines import (
    NONE,
    UNSET,
    Context,
    Fields,
    Lines,
    amounts,
    column,
    given,
    go_bool,
    heading,
    indented,
    labels_and_annotations,
    names,
    probed_conditions,
    section,
)
from kubesim.kubectl.describe.pod import taint

ROLE = "node-role.kubernetes.io/"
COMPUTE = ("cpu", "memory", "ephemeral-storage")
POOLS_SHOWN = 10
DIVIDED_BY_ZERO = -(2**63)  # The percentage that kubectl on x86-64 prints for a Pod if its node lacks the resource.
SYSTEM = {
    "machineID": "Machine ID", "systemUUID": "System UUID", "bootID": "Boot ID", "kernelVersion": "Kernel Version",
    "osImage": "OS Image", "operatingSystem": "Operating System", "architecture": "Architecture",
    "containerRuntimeVersion": "Container Runtime Version", "kubeletVersion": "Kubelet Version",
}  # fmt: skip


def node(obj: Fields, context: Context) -> Lines:
    """A node."""
    spec = obj.spec
    status = obj.status
    labelled = obj.metadata.labels
    roles = {key.removeprefix(ROLE) for key in labelled if key.startswith(ROLE)}
    roles.add(labelled.get("kubernetes.io/role", ""))
    yield from names(obj)
    yield f"Roles:\t{','.join(sorted(roles - {''})) or NONE}"
    yield from labels_and_annotations(obj)
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield column("Taints", map(taint, sorted(spec.taints, key=lambda each: (each.effect, each.key))))
    yield f"Unschedulable:\t{go_bool(spec.unschedulable)}"
    yield from _lease(context)
    yield from probed_conditions(obj, context, "lastHeartbeatTime")
    yield "Addresses:"
    yield from (f"  {each.type}:\t{each.address}" for each in status.addresses)
    yield from amounts("Capacity", status.capacity)
    yield from amounts("Allocatable", status.allocatable)
    yield from section("Node-Local ResourceSlices", _device_pools(context.related["resourceslices"]))
    yield from section("System Info", (f"{title}:\t{getattr(status.nodeInfo, name)}" for name, title in SYSTEM.items()))
    yield from given(spec, podCIDR="PodCIDR", podCIDRs="PodCIDRs", providerID="ProviderID")
    if "pods" in context.refused:
        yield "Pods:\tnot authorized"
        return
    pods = context.related["pods"]
    room = status.allocatable or status.capacity
    yield f"Non-terminated Pods:\t({len(pods)} in total)"
    yield from indented(_pods(pods, room, context))
    yield from section("Allocated resources", _allocated(pods, room))


def _lease(context: Context) -> Lines:
    if "leases" in context.refused:
        yield f"Lease:\tFailed to get lease: {context.refused['leases']}"
        return
    spec = context.related["leases"][0].spec
    yield f"Lease:\n  HolderIdentity:\t{spec.get('holderIdentity')}"
    for title, moment in (("AcquireTime", spec.acquireTime), ("RenewTime", spec.renewTime)):
        yield f"  {title}:\t{context.date(moment) if moment else UNSET}"


def _device_pools(slices: list[Fields]) -> Lines:
    pools: dict[str, list[int]] = {}
    for each in slices:
        pools.setdefault(f"{each.spec.driver}\t{each.spec.pool.name}", []).append(len(each.spec.devices))
    if pools:
        yield from heading("Driver", "Pool", "Slices", "Devices")
    yield from (f"{pool}\t{len(pools[pool])}\t{sum(pools[pool])}" for pool in sorted(pools)[:POOLS_SHOWN])
    if len(pools) > POOLS_SHOWN:
        yield f"...and {len(pools) - POOLS_SHOWN} more pools"


def _pods(pods: list[Fields], room: Fields, context: Context) -> Lines:
    yield from heading("Namespace", "Name", "", "CPU Requests", "CPU Limits", "Memory Requests", "Memory Limits", "Age")
    for pod in pods:
        effective = with_status_resources(pod.plain)  # As in kubectl, the totals count only the spec.
        asked = (pod_requests(effective), pod_limits(effective))
        metadata = pod.metadata
        shares = "\t".join(_share(each, name, room, DIVIDED_BY_ZERO) for name in ("cpu", "memory") for each in asked)
        yield f"{metadata.namespace}\t{metadata.name}\t\t{shares}\t{context.age(metadata.creationTimestamp)}"


def _allocated(pods: list[Fields], room: Fields) -> Lines:
    yield "(Total limits may be over 100 percent, i.e., overcommitted.)"
    yield from heading("Resource", "Requests", "Limits")
    totals = [reduce(plus, (of(pod.plain) for pod in pods), Amounts()) for of in (pod_requests, pod_limits)]
    shared = [*COMPUTE, *sorted(name for name in room if name.startswith("hugepages-"))]
    for resource in shared:
        yield "\t".join((resource, *(_share(total, resource, room) for total in totals)))
    for resource in sorted({*room} - {*shared, "pods"}):
        yield "\t".join((resource, *(format_amount(total.get(resource, ZERO)) for total in totals)))


def _share(asked: Amounts, resource: str, room: Fields, of_nothing: int = 0) -> str:
    """`250m (12%)`. `of_nothing` is the percentage if the node has none of the resource."""
    text = format_amount(asked.get(resource, ZERO))
    amount_of = milli if resource == "cpu" else value  # Bytes are rounded up to whole numbers.
    whole = amount_of(room.get(resource, 0))
    return f"{text} ({int(amount_of(text) / whole * 100) if whole else of_nothing}%)"
