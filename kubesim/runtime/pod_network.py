"""Allocates the Pod IPs of one node sequentially, like the CNI plugin `host-local`, and times a sandbox's teardown."""

from ipaddress import IPv4Network

from kubesim.runtime.cri import Container, CriError

RESERVED = 2  # The network address and the bridge's address.
# The time to tear down a sandbox and its network. A real node needs 0.5 s when idle and up to 10 s when busy.
TEARDOWN_SECONDS = 1.0


class PodNetwork:
    """The address pool of a node's Pod CIDR. An address is reused only after the pool wraps around."""

    def __init__(self, cidr: str) -> None:
        network = IPv4Network(cidr)
        self._first = int(network.network_address)
        self._prefix = f"{network.network_address}".rpartition(".")[0]
        self._size = network.num_addresses
        self._small = self._size <= 256  # Then only the last byte changes.
        self._next = RESERVED
        self._taken: dict[str, None] = {}

    def allocate(self, sandbox_id: str) -> str:
        """Allocates the next free address; raises CriError if there is none."""
        for _ in range(self._size):
            number = self._next
            self._next = number + 1 if number + 2 < self._size else RESERVED  # Skip the broadcast address.
            address = self._address(number)
            if address not in self._taken:
                self._taken[address] = None
                return address
        raise CriError(
            "Unknown",
            f'failed to setup network for sandbox "{sandbox_id}": plugin type="ptp" failed (add): failed to allocate '
            f"for range 0: no IP addresses available in range set: {self._address(1)}-{self._address(self._size - 2)}",
        )

    def reserve(self, address: str) -> None:
        """Marks an address as allocated."""
        self._taken[address] = None

    def release(self, address: str) -> None:
        """Releases an address; "" (a host-network Pod) is ignored."""
        self._taken.pop(address, None)

    def release_all(self) -> None:
        """Releases all addresses when the node is powered off."""
        self._taken.clear()

    def _address(self, number: int) -> str:
        value = self._first + number
        if self._small:
            return f"{self._prefix}.{value & 255}"
        return f"{value >> 24}.{value >> 16 & 255}.{value >> 8 & 255}.{value & 255}"


def is_probed_at_port(container: Container) -> bool:
    """Whether the container has a readiness probe that uses the network."""
    probe = container.spec.readiness_probe if container.spec is not None else None
    return probe is not None and probe.exec is None
