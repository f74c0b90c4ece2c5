"""How the sender of a request finds the address of a host. Packet traces, `why` and a scenario's traffic share it."""

from typing import NamedTuple

import msgspec

from kubesim.api.resources import INGRESSES
from kubesim.api.services import balancer_addresses
from kubesim.api.stored import Stored
from kubesim.api.traffic import Addresses, Connection, Hop, Name
from kubesim.containers.environment import ContainerEnvironment
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.kubelet.container.pod_names import host_aliases_of, hostname_of, resolver_of
from kubesim.proxy.outside import OUTSIDE
from kubesim.proxy.packet import number_of


class Sender(NamedTuple):
    """The source of a request: its node (or "outside"), address, namespace and description."""

    node: str
    address: str
    namespace: str
    text: str = ""
    pod: Stored | None = None


def resolve_without_dns(cluster: ObservedCluster, sender: Sender, host: str) -> Addresses | None:
    """The result of a lookup that sends no query; None if the sender has to query DNS.

    A Pod has its /etc/hosts. Other senders know the nodes, and an external client also knows the hosts of Ingresses.
    """
    if sender.pod is not None:
        pod = sender.pod.object
        for address, *names in ((sender.address, hostname_of(pod, sender.node)), *host_aliases_of(pod)):
            if host in names:
                return Addresses((address,), host, hops=(Hop("dns", sender.node, f"/etc/hosts: {address}"),))
        return None
    if address := cluster.pod_network.routes.address_of(host):
        return Addresses((address,), host)
    if sender.node != OUTSIDE:
        return None
    if number_of(host) >= 0:
        return Addresses((host,), host)
    if address := _ingress_address(cluster, host):
        assumption = f"This assumes that {host} resolves to {address}, the Ingress controller's address."
        return Addresses((address,), host, hops=(Hop("dns", OUTSIDE, assumption),))
    hop = Hop("dns", OUTSIDE, f"{host}: cluster DNS names do not resolve outside the cluster")
    return Addresses(reason="NXDOMAIN", hops=(hop,))


def _ingress_address(cluster: ObservedCluster, host: str) -> str:
    from kubesim.why.attempts.ingresses import has_host  # Most scenarios do not need the rest of `why`.

    ingresses = cluster.all(INGRESSES)
    matching = [each for each in ingresses if has_host(each, host)]
    if not matching:
        return ""
    # An Ingress that the controller ignores has no address.
    return next((address for each in (*matching, *ingresses) for address in balancer_addresses(each.object)), "")


def with_resolver(sender: Sender, question: Name) -> Name:
    """Applies a Pod's /etc/resolv.conf to a DNS query."""
    if sender.pod is None:
        return question
    inside = ContainerEnvironment(namespace=sender.namespace, resolver=resolver_of(sender.pod.object))
    return msgspec.structs.replace(
        question, asks_cluster=inside.asks_cluster, searches=inside.resolver.searches, dots=inside.dots
    )


def with_loopback(sender: Sender, connection: Connection) -> Connection:
    """Addresses a connection to localhost to the sender itself. Any other is unchanged."""
    if not connection.destination.startswith("127.") or sender.node == OUTSIDE:
        return connection
    has_own_network = sender.pod is not None and not sender.pod.object["spec"].get("hostNetwork")
    address = sender.address if has_own_network else connection.destination
    return msgspec.structs.replace(connection, source=address, destination=address, loopback=True)
