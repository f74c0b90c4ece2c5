"""What the API server and the ServiceCIDR controller both know about ServiceCIDRs, the ranges of cluster IPs.

Upstream: pkg/api/servicecidr. Left out: IPv6.
"""

from contextlib import suppress
from ipaddress import IPv4Network

from kubesim.api.stored import Object

FINALIZER = "networking.k8s.io/service-cidr-finalizer"
READY = "Ready"
IN_USE = "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR"


def networks_of(cidr: Object) -> list[IPv4Network]:
    """The IPv4 ranges of a ServiceCIDR."""
    networks = []
    for text in (cidr.get("spec") or {}).get("cidrs") or ():
        with suppress(ValueError):
            networks.append(IPv4Network(text, strict=False))
    return networks


def ready_condition(now: str, *, is_ready: bool) -> Object:
    """The Ready condition. It is False for a deleted range that is still in use."""
    return {
        "type": READY,
        "status": str(is_ready),
        "lastTransitionTime": now,
        "reason": "" if is_ready else "Terminating",
        "message": "Kubernetes Service CIDR is ready" if is_ready else IN_USE,
    }
