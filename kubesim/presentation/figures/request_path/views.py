"""The state of the figure, as web/page/figures/request_path/types.js receives it."""

from collections.abc import Sequence
from typing import Literal

from kubesim.presentation.figures.client_requests import Result
from kubesim.presentation.figures.cluster_state import PodView, View

# The part of the figure at which a request ends. `network` is anywhere before a Service or a Pod.
End = Literal["dns", "egress", "network", "node", "ingress", "service", "policy", "pod"]


class Tag(View, frozen=True):
    """A label, or a requirement of a selector. `matches` is None if it is not compared."""

    text: str
    matches: bool | None = None


class Trail(View, frozen=True):
    """The parts of the figure that one request has passed."""

    end: End
    label: str
    response: str
    reason: str = ""  # Why it has failed.
    is_lost: bool = False  # No response returns.
    is_relayed: bool = False  # Its Pod works, but responds late or with an error because of a later tier.
    is_consequence: bool = False  # Another flow shows the call at which its failure began.
    uses_dns: bool = False
    uses_balancer: bool = False
    node: str = ""
    rule: str = ""
    service: str = ""
    pod: str = ""


class Flow(View, frozen=True):
    """The requests of one client to one destination. While it `is_sending`, the trail has no result yet."""

    client: str
    title: str
    results: list[Result]
    trail: Trail | None = None
    is_sending: bool = False
    is_earlier: bool = False  # An object on its path has changed since its latest request, or the other row is newer.
    is_sample: bool = False  # Other requests of the same period may not have been recorded.


class ClientCard(View, frozen=True):
    """A Pod, a node, or a client outside the cluster."""

    key: str
    name: str
    pod: PodView | None = None
    tags: Sequence[Tag] = ()
    is_isolated: bool = False  # For egress.
    unused: Sequence[str] = ()  # The drawn Services to which no line leads from it.


class Dns(View, frozen=True):
    """The cluster's DNS. It has a Service and Pods only with CoreDNS."""

    name: str
    address: str
    service: str = ""
    workload: str = ""
    pods: Sequence[PodView] = ()


class Entrance(View, frozen=True):
    """An Ingress rule or a node's port, and the Service to which it leads."""

    key: str
    object: str
    title: str
    text: str
    service: str = ""


class Entry(View, frozen=True):
    """How requests enter the cluster: through the rules of an ingress controller, or through node ports."""

    kind: Literal["ingress", "nodes"]
    entrances: Sequence[Entrance]
    hidden: int = 0
    controller: PodView | None = None
    balancer: str = ""  # The external IP, or `<pending>`.


class ServiceCard(View, frozen=True):
    """A Service, with those of the drawn Pods that it leads to."""

    key: str
    name: str
    address: str = ""
    ports: Tag | None = None
    selector: Sequence[Tag] = ()
    endpoints: Sequence[str] = ()
    unready: Sequence[str] = ()
    has_no_endpoints: bool = False
    is_missing: bool = False


class PolicyCard(View, frozen=True):
    """A NetworkPolicy, with the groups of Pods and the clients that it isolates."""

    key: str
    name: str
    selects: Tag
    verb: str
    allows: Sequence[Tag]
    isolates: Sequence[str]


class Backend(View, frozen=True):
    """A Pod, with the outcome of the latest request that was sent to it."""

    pod: PodView
    port: int = 0
    is_closed: bool = False
    has_failed: bool = False
    open_port: str = ""  # The port on which it listens instead.


class PodGroup(View, frozen=True):
    """The Pods of a workload that have the same labels."""

    key: str
    workload: str
    note: str  # Their image or their nodes.
    tags: Sequence[Tag]
    backends: Sequence[Backend]
    hidden: int = 0
    listens: str = ""  # Their open ports, after a connection to another port.
    is_isolated: bool = False  # For ingress.


class Slot(View, frozen=True):
    """The place of a client, a Service or a group, with room for this many Pods and tags."""

    key: str
    pods: int = 0
    tags: int = 0


class Room(View, frozen=True):
    """What the layout has places for."""

    clients: Sequence[Slot] = ()
    services: Sequence[Slot] = ()
    groups: Sequence[Slot] = ()
    flows: int = 0
    has_entry: bool = False
    has_balancer: bool = False
    has_dns: bool = False
    has_policies: bool = False
    has_footnote: bool = False


class PathState(View, frozen=True):
    """The state of the figure."""

    clients: Sequence[ClientCard]
    flows: Sequence[Flow]
    services: Sequence[ServiceCard]
    groups: Sequence[PodGroup]
    policies: Sequence[PolicyCard]
    dns: Dns | None = None
    entry: Entry | None = None
    is_outside: bool = False  # The clients are outside the cluster.
    is_asking: bool = False
    hides_endpoints: bool = False
    omitted: str = ""  # `+3 Pods, +1 Service`.
    room: Room | None = None
