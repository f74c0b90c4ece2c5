"""A Pod's hostname and DNS configuration: the content of /etc/hosts and /etc/resolv.conf in its containers.

Upstream: `GeneratePodHostNameAndDomain` in pkg/kubelet/kubelet_pods.go, and `GetPodDNS` in pkg/kubelet/network/dns.
Left out: the DNSConfigForming event about omitted nameservers and search domains.
"""

from kubesim.api.stored import Object
from kubesim.runtime.cri import Resolver

DOMAIN = "cluster.local"
HOSTNAME_LENGTH_MAX = 63
NAMESERVERS_MAX = 3
SEARCHES_MAX = 32
NODE_SERVERS = ("192.168.49.1",)  # The node's own DNS server.


def hostname_of(pod: Object, node: str) -> str:
    """The Pod's hostname, truncated to 63 characters. With `hostNetwork` it is the node's name."""
    spec = pod["spec"]
    name = spec.get("hostnameOverride") or (node if spec.get("hostNetwork") else spec.get("hostname"))
    return str(name or pod["metadata"]["name"])[:HOSTNAME_LENGTH_MAX].rstrip("-.")


def domain_of(pod: Object) -> str:
    """The domain of the Pod's fully qualified name, or "" without a `subdomain` or with a `hostnameOverride`."""
    subdomain = "" if pod["spec"].get("hostnameOverride") else pod["spec"].get("subdomain")
    return f"{subdomain}.{pod['metadata']['namespace']}.svc.{DOMAIN}" if subdomain else ""


def host_aliases_of(pod: Object) -> tuple[tuple[str, ...], ...]:
    """The Pod's `hostAliases`, each as an IP address followed by its hostnames."""
    return tuple((each["ip"], *(each.get("hostnames") or ())) for each in pod["spec"].get("hostAliases") or ())


def resolver_of(pod: Object) -> Resolver:
    """The resolver configuration that results from `dnsPolicy` and `dnsConfig`."""
    spec = pod["spec"]
    policy = spec.get("dnsPolicy") or "ClusterFirst"
    if policy == "None":
        found = Resolver((), (), ())
    elif policy == "Default" or (policy == "ClusterFirst" and spec.get("hostNetwork")):
        found = Resolver(NODE_SERVERS, (), ())
    else:
        found = Resolver()
    config = spec.get("dnsConfig")
    if not config:
        return found
    namespace = pod["metadata"]["namespace"]
    searches = found.searches
    if searches is None:
        searches = (f"{namespace}.svc.{DOMAIN}", f"svc.{DOMAIN}", DOMAIN)
    options = dict(option.partition(":")[::2] for option in found.options)
    options |= {each.get("name", ""): each.get("value") or "" for each in config.get("options") or ()}
    return Resolver(
        tuple(dict.fromkeys((*found.servers, *(config.get("nameservers") or ()))))[:NAMESERVERS_MAX],
        tuple(dict.fromkeys((*searches, *(config.get("searches") or ()))))[:SEARCHES_MAX],
        tuple(f"{name}:{value}" if value else name for name, value in options.items()),
    )
