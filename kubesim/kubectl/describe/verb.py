"""`kubectl describe`: selects the describer for a kind, and fetches the related objects.

Unlike `get`, whose columns come from the server, a description is built in the client from several requests.
With `TYPE,TYPE NAME`, a missing object leads to a prefix search in the first type; upstream reports an error.

Upstream: k8s.io/kubectl/pkg/cmd/describe.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubesim.api import resources as kinds
from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.masking import ENCODED_MASK
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.kubectl.builder import Info, continue_on_error, has_files, list_objects, named, read, select
from kubesim.kubectl.describe import access, config, network, storage, workloads
from kubesim.kubectl.describe.lines import Context, Fields, Lines, events, labels_in_line, selector
from kubesim.kubectl.describe.node import node
from kubesim.kubectl.describe.pod import pod
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import aligned, escaped
from kubesim.kubectl.session import Session

Describer = Callable[[Fields, Context], Lines]
WITHOUT_EVENTS: dict[Resource, Describer] = {
    kinds.CLUSTER_ROLE_BINDINGS: access.role_binding,
    kinds.CLUSTER_ROLES: access.role,
    kinds.LIMIT_RANGES: config.limit_range,
    kinds.NAMESPACES: config.namespace,
    kinds.NETWORK_POLICIES: network.network_policy,
    kinds.RESOURCE_QUOTAS: config.resource_quota,
    kinds.ROLE_BINDINGS: access.role_binding,
    kinds.ROLES: access.role,
    kinds.SECRETS: config.secret,
}
DESCRIBERS: dict[Resource, Describer] = {
    **WITHOUT_EVENTS,
    kinds.CERTIFICATE_SIGNING_REQUESTS: access.signing_request,
    kinds.CONFIG_MAPS: config.config_map,
    kinds.CRON_JOBS: workloads.cron_job,
    kinds.CSI_NODES: storage.csi_node,
    kinds.DAEMON_SETS: workloads.daemon_set,
    kinds.DEPLOYMENTS: workloads.deployment,
    kinds.ENDPOINT_SLICES: network.endpoint_slice,
    kinds.ENDPOINTS: network.endpoints,
    kinds.HORIZONTAL_POD_AUTOSCALERS: workloads.autoscaler,
    kinds.INGRESS_CLASSES: network.ingress_class,
    kinds.INGRESSES: network.ingress,
    kinds.IP_ADDRESSES: network.ip_address,
    kinds.JOBS: workloads.job,
    kinds.NODES: node,
    kinds.PERSISTENT_VOLUME_CLAIMS: storage.persistent_volume_claim,
    kinds.PERSISTENT_VOLUMES: storage.persistent_volume,
    kinds.POD_DISRUPTION_BUDGETS: workloads.disruption_budget,
    kinds.PODS: pod,
    kinds.PRIORITY_CLASSES: config.priority_class,
    kinds.REPLICA_SETS: workloads.replica_set,
    kinds.REPLICATION_CONTROLLERS: workloads.replica_set,
    kinds.SERVICE_ACCOUNTS: access.service_account,
    kinds.SERVICE_CIDRS: network.service_cidr,
    kinds.SERVICES: network.service,
    kinds.STATEFUL_SETS: workloads.stateful_set,
    kinds.STORAGE_CLASSES: storage.storage_class,
    kinds.VOLUME_ATTRIBUTES_CLASSES: storage.volume_attributes_class,
}


async def describe(session: Session) -> None:
    """Describes objects, with events if there is only one. A name that matches no object is used as a prefix."""
    command = session.command
    words = session.command.arguments
    if not words and not has_files(session):
        raise KubectlError(
            "You must specify the type of resource to describe. "
            'Use "kubectl api-resources" for a complete list of supported resources.'
        )
    found = await select(session, words, all_by_default=True)
    is_single = len(found) == 1 and not session.failures
    with_events = command.switch("show-events") if "show-events" in command.flags else is_single
    if len(words) == 2 and [type(error) for _, error in session.failures] == [NotFoundError]:
        for info in await list_objects(session, (await named(session, words))[0]):
            if info.name.startswith(words[1]):
                session.failures.clear()
                session.say(await _description(session, info, with_events=with_events))
        return
    for info in found:
        with continue_on_error(session, info):
            between = "\n\n" if session.objects else ""
            session.out(between + await _description(session, info, with_events=with_events))
    if not found and not session.failures:
        where = "" if command.switch("all-namespaces") else f" in {session.namespace} namespace."
        session.err(f"No resources found{where}\n")


class Query(NamedTuple):
    """Related objects that a description shows. Unless they are `needed`, an error is printed in their place."""

    resource: Resource
    namespace: str = ""
    labels: str = ""
    fields: str = ""
    name: str = ""
    needed: bool = False


def queries_for(resource: Resource, obj: Fields) -> list[Query]:
    """The queries for the objects related to an object."""
    name = obj.metadata.name
    namespace = str(obj.metadata.namespace)
    match resource:
        case kinds.DEPLOYMENTS:
            return [Query(kinds.REPLICA_SETS, namespace, selector(obj.spec.selector, ""))]
        case kinds.REPLICA_SETS | kinds.STATEFUL_SETS | kinds.DAEMON_SETS:
            return [Query(kinds.PODS, namespace, selector(obj.spec.selector, ""), needed=obj.kind != "ReplicaSet")]
        case kinds.REPLICATION_CONTROLLERS:
            return [Query(kinds.PODS, namespace, labels_in_line(obj.spec.selector), needed=True)]
        case kinds.PERSISTENT_VOLUME_CLAIMS:
            return [Query(kinds.PODS, namespace, needed=True)]
        case kinds.SERVICES:
            return [Query(kinds.ENDPOINT_SLICES, namespace, f"{network.SERVICE_NAME}={name}")]
        case kinds.INGRESSES:
            return [Query(kinds.ENDPOINT_SLICES, namespace), Query(kinds.SERVICES, namespace)]
        case kinds.NAMESPACES:
            return [Query(kinds.RESOURCE_QUOTAS, name, needed=True), Query(kinds.LIMIT_RANGES, name, needed=True)]
        case kinds.NODES:
            return [
                Query(kinds.PODS, fields=f"spec.nodeName={name},status.phase!=Succeeded,status.phase!=Failed"),
                Query(kinds.RESOURCE_SLICES, fields=f"spec.nodeName={name}"),
                Query(kinds.LEASES, "kube-node-lease", name=name),
            ]
    return []


async def _description(session: Session, info: Info, *, with_events: bool) -> str:
    if info.resource.qualified == kinds.HORIZONTAL_POD_AUTOSCALERS.qualified:  # Always in its newest version.
        info = await read(session, info._replace(resource=kinds.HORIZONTAL_POD_AUTOSCALERS))
    obj = Fields(_printable(session, info.object))
    related = dict[str, list[Fields]]()
    refused = dict[str, str]()
    for query in queries_for(info.resource, obj):
        try:
            related[query.resource.plural] = await _ask(session, query)
        except ApiError as error:
            if query.needed:
                raise
            related[query.resource.plural] = []
            refused[query.resource.plural] = error.message
    context = Context(session.now_ns(), related, refused, session.terminal.zone)
    lines = list(DESCRIBERS.get(info.resource, config.any_kind)(obj, context))
    if with_events and info.resource not in WITHOUT_EVENTS:
        lines += events(await _events_of(session, info), context)
    session.objects.append(info.object)
    return aligned(escaped("\n".join(lines)))


def _printable(session: Session, obj: Object) -> Object:
    """Only a token is printed, so the other values of a Secret keep their sizes."""
    masked = session.printable(obj, ENCODED_MASK)
    shows_sizes = "data" in obj and obj.get("type") != "kubernetes.io/service-account-token"
    return masked | {"data": obj["data"]} if shows_sizes else masked


async def _ask(session: Session, query: Query) -> list[Fields]:
    if query.name:
        return [Fields(await session.send("get", query.resource, query.namespace, query.name))]
    found = await session.client.list(query.resource, query.namespace, Options(query.labels, query.fields))
    return [Fields(item.object) for item in found.items]


async def _events_of(session: Session, info: Info) -> list[Fields]:
    """The Events of an object, selected by UID to exclude earlier objects with the same name.

    The kubelet uses different UIDs for mirror Pods and Nodes.
    """
    metadata = Fields(info.object).metadata
    uids = [metadata.annotations.get("kubernetes.io/config.mirror", metadata.uid)]
    uids += [info.name] if info.resource == kinds.NODES else []
    about = f"involvedObject.name={info.name},involvedObject.namespace={info.namespace},involvedObject.uid="
    try:
        return [
            each
            for uid in uids
            for each in await _ask(session, Query(kinds.EVENTS, info.namespace, "", f"{about}{uid}"))
        ]
    except ApiError:
        return []  # A user who cannot read Events still gets the rest of the description.
