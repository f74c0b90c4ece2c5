"""Decides which of a scenario's traffic a real cluster can send, and from which node."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.urls import split_url
from kubesim.compare.real_cluster.in_pod.own_hosts import own_hosts_of
from kubesim.compare.real_cluster.renaming import DEFAULT
from kubesim.compare.real_cluster.requirements import Requirements
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import node_names
from kubesim.scenario.spec.schema import Traffic

RATE_MAX = 50
SERVICE_SUFFIXES = ("", "svc", "svc.cluster.local", "svc.cluster.local.")
WITHOUT_CLUSTER_IP = ("--cluster-ip=None", "--clusterip=None", "ExternalName", "externalname")


class Service(NamedTuple):
    """The target of a load, under the scenario's names."""

    namespace: str
    name: str


class Senders(NamedTuple):
    """By the name of a load: the real node of its client, or why it is skipped."""

    nodes: dict[str, str]
    skipped: dict[str, str]


NO_SENDERS = Senders({}, {})


def plan_senders(loaded: Loaded, required: Requirements, nodes: Mapping[str, str], control_plane: str) -> Senders:
    """`nodes` maps the scenario's nodes to the cluster's. No fault stops the node `control_plane`."""
    safe = {} if required.faults_node_of_pod else {a: b for a, b in nodes.items() if a not in required.faulted_nodes}
    default = control_plane or next(iter(safe.values()), "")
    found = Senders({}, {})
    for traffic in traffic_of(loaded):
        if reason := why_not_sent(loaded, traffic, required):
            found.skipped[traffic.name] = reason
        elif node := safe.get(traffic.source, default):
            found.nodes[traffic.name] = node
        else:
            found.skipped[traffic.name] = "a fault can stop each node, so none can run its client"
    return found


def traffic_of(loaded: Loaded) -> list[Traffic]:
    """The loads of a run, without those of an experiment's other cases."""
    return [each for each in loaded.scenario.spec.traffic if each.case in ("", loaded.case)]


def why_not_sent(loaded: Loaded, traffic: Traffic, required: Requirements) -> str:
    """Why no real cluster sends this load; "" if one can."""
    service = service_of(loaded, traffic)
    rates = [point.rate for point in traffic.rate] if isinstance(traffic.rate, list) else [traffic.rate]
    lines = " ".join(line for step in loaded.scenario.spec.steps for line in step.kubectl)
    name = service.name if service is not None else ""
    specs = list(_specs_of_service(name, required.manifests))
    has_no_address = any(each.get("clusterIP") == "None" or each.get("type") == "ExternalName" for each in specs)
    prefers_node = any(
        each.get("internalTrafficPolicy") == "Local" or each.get("trafficDistribution") for each in specs
    )
    keeps_sender = traffic.source in node_names(loaded.scenario) and not required.faults_node_of_pod
    reasons = {
        "it has `clients` instead of a rate": traffic.clients,
        f"its rate is above {RATE_MAX}": max(rates) > RATE_MAX,
        "it comes from outside the cluster": traffic.source == "outside",
        "it is not plain HTTP to the name of a Service": service is None,
        "its Service may have no cluster IP": has_no_address or any(word in lines for word in WITHOUT_CLUSTER_IP),
        "its Service may lead out of the cluster": name
        in own_hosts_of(loaded.scenario.spec, required.manifests).external,
        "its Service routes by the sender's node, and the client would run on another": prefers_node
        and not keeps_sender,
        "a fault targets the node that sends it": traffic.source in required.faulted_nodes,
        "NetworkPolicies would treat a client Pod differently from its sender": any(
            each.get("kind") == "NetworkPolicy" for each in required.manifests
        ),
    }
    return next((reason for reason, holds in reasons.items() if holds), "")


def service_of(loaded: Loaded, traffic: Traffic) -> Service | None:
    """The Service in a namespace of the replay that a load names; None for any other target."""
    url = split_url(traffic.to)
    name, _, rest = (url.hostname or "").partition(".")
    namespace, _, suffix = rest.partition(".")
    of_sender = traffic.source.removeprefix("pod/").rpartition("/")[0] or DEFAULT
    service = Service(namespace or of_sender, name)
    is_own = service.namespace in (DEFAULT, *loaded.scenario.spec.replay.namespaces) and suffix in SERVICE_SUFFIXES
    is_host = url.hostname in (*node_names(loaded.scenario), "localhost") or ":" in name
    return service if is_own and not is_host and url.scheme in ("", "http") else None


def _specs_of_service(name: str, manifests: Sequence[Object]) -> Iterator[Object]:
    own = (each for each in manifests if each.get("kind") == "Service" and field(each, "metadata.name") == name)
    return (each["spec"] for each in own if isinstance(each.get("spec"), dict))
