"""Which node heartbeats the picture shows. A run needs this without the rest of the picture."""

from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.history.recording import Change

HEARTBEAT = "heartbeat"  # A trace record that only the recordings of small scenarios have.
HEARTBEAT_NODES_MAX = 6  # With more nodes, the picture draws tiles.


def is_heartbeat(change: Change) -> bool:
    """Whether a change renews the Lease of a node."""
    return change.kind == "Lease" and change.new.namespace == NODE_LEASE_NAMESPACE and change.verb != "DELETED"
