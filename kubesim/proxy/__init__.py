"""kube-proxy and the Pod network: how a connection to a Service reaches a Pod.

In Kubernetes, kube-proxy runs on every node. It watches Services and EndpointSlices, and programs the node's kernel
with iptables, IPVS or nftables rules. These rules rewrite a Service's virtual IP to the address of an endpoint (DNAT).
Packets never pass through kube-proxy itself, so the rules keep working, and go stale, when it is down. A CNI plugin
provides the routes between Pods and enforces NetworkPolicies.

This package simulates all three: kube-proxy, the kernel and the CNI plugin. It generates the same rules as the real
kube-proxy, and routes each connection by evaluating them. To keep large clusters cheap, all connected nodes share one
table of Services, and rules are generated only when a packet or `kubesim proxy rules` needs them.

Reading order:

    service_port.py, endpoint.py   Services and EndpointSlices as kube-proxy sees them
    topology.py                    which endpoints a node may use; start at `categorize_endpoints`
    iptables.py                    the rules for one Service port; start at `rules_for_port`
    kernel.py                      the path of a connection; start at `Kernel.connect`
    proxier.py                     the kube-proxy process, and what happens when it is disconnected
    network_policy.py              which connections NetworkPolicies allow

Skip at first:

    ipvs*.py, nftables*.py                the other two proxy modes
    iptables_rule.py, iptables_table.py   printing and evaluating iptables rules
    feed.py, table.py, rules.py           sharing and caching between nodes
    late_nodes.py                         the watches of a node whose events are late
    outside.py, tunnel.py                 clients outside the cluster
    apiserver_port.py, health.py          HTTP endpoints that Pods and load balancers can reach
    dns_query.py, names_fallback.py       DNS queries, and name resolution without CoreDNS

Upstream: pkg/proxy, cmd/kube-proxy.
"""

from kubesim.proxy.config import MODES, ProxyConfig
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.network import PodNetwork
from kubesim.proxy.proxier import KubeProxy

__all__ = ["MODES", "Kernel", "KubeProxy", "PodNetwork", "ProxyConfig"]
