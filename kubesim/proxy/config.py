"""kube-proxy's configuration, and the constants that all proxy modes share.

Upstream: pkg/proxy/apis/config/types.go. The defaults are kubeadm's.
"""

import msgspec

IPTABLES = "iptables"
IPVS = "ipvs"
NFTABLES = "nftables"
MODES = (IPTABLES, IPVS, NFTABLES)
IPVS_DEPRECATION = (  # Since 1.35, in the log of kube-proxy and in an Event about its node.
    "The ipvs proxier is now deprecated and may be removed in a future release. Please use 'nftables' instead."
)
CLUSTER_CIDR = "10.244.0.0/16"
SERVICE_CIDR = "10.96.0.0/12"
MIN_SYNC_SECONDS = 1.0
SERVICE_PROXY_NAME = "service.kubernetes.io/service-proxy-name"  # Another proxy handles Services with this label.


class ProxyConfig(msgspec.Struct, frozen=True):
    """The settings of every kube-proxy of a cluster."""

    mode: str = IPTABLES
    cluster_cidr: str = CLUSTER_CIDR  # The Pod network. Service traffic from other sources is masqueraded.
    service_cidr: str = SERVICE_CIDR
    min_sync_seconds: float = MIN_SYNC_SECONDS  # minSyncPeriod: changes within this period are batched.

    def __post_init__(self) -> None:
        if self.mode not in MODES:
            raise ValueError(f'unknown proxy mode "{self.mode}"; use one of {", ".join(MODES)}')


class ProxyNode(msgspec.Struct, frozen=True):
    """The properties of a node that its rules depend on."""

    name: str
    address: str
    zone: str = ""
