"""The routes between nodes, as a CNI plugin such as kindnet or flannel (host-gw) sets them up.

Every node has a route to every other node's Pod CIDR via that node's address. Real plugins learn the routes from Node
objects. Here a route exists as soon as the node does. As with those plugins, traffic from a Pod to the address of
another node is masqueraded (`kernel.py`). Left out: overlay networks and the plugin's own Pods.
"""

from kubesim.proxy.packet import number_of

OUTSIDE_ADDRESS = "203.0.113.10"  # The address of a client on the internet.


class Routes:
    """The addresses and Pod CIDRs of a cluster's nodes."""

    def __init__(self) -> None:
        self._address_of: dict[str, str] = {}
        self._node_at: dict[str, str] = {}
        # Prefix length → prefix → nodes. The last one gets the packets. A node that has not been allocated its CIDR
        # yet, or whose Node was deleted, can have the same prefix as another.
        self._networks: dict[int, dict[int, list[str]]] = {}
        self._cidr_of: dict[str, str] = {}
        self.apiserver = ("192.0.2.1", 6443)  # The address in the Endpoints of default/kubernetes.

    def add(self, node: str, address: str, pod_cidr: str) -> None:
        """Adds a node."""
        self._address_of[node] = address
        self._node_at.setdefault(address, node)
        self.move_pods(node, pod_cidr)

    def move_pods(self, node: str, pod_cidr: str) -> None:
        """Changes the Pod CIDR of a node."""
        self._forget_network(node)
        self._cidr_of[node] = pod_cidr
        length, bits = _prefix(pod_cidr)
        self._networks.setdefault(length, {}).setdefault(bits, []).append(node)

    def remove(self, node: str) -> None:
        """Removes a node."""
        address = self._address_of.pop(node, "")
        if self._node_at.get(address) == node:
            del self._node_at[address]
        self._forget_network(node)

    def _forget_network(self, node: str) -> None:
        if node in self._cidr_of:
            length, bits = _prefix(self._cidr_of.pop(node))
            self._networks[length][bits].remove(node)

    def address_of(self, node: str) -> str:
        """The address of a node, or "" if there is no such node."""
        return self._address_of.get(node, "")

    def node_with_address(self, address: str) -> str:
        """The name of the node with this address; "" if there is none."""
        return self._node_at.get(address, "")

    def node_of(self, address: str) -> str:
        """The node that has this address or whose Pod CIDR contains it, by longest prefix. "" if there is none."""
        if node := self._node_at.get(address):
            return node
        number = number_of(address)
        for length in sorted(self._networks, reverse=True):
            if number >= 0 and (nodes := self._networks[length].get(number >> (32 - length))):
                return nodes[-1]
        return ""


def _prefix(cidr: str) -> tuple[int, int]:
    network, _, length = cidr.partition("/")
    bits = int(length or "32")
    return bits, number_of(network) >> (32 - bits)
