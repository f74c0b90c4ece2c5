"""Generates a container's /etc/hosts and /etc/resolv.conf as the kubelet does.

Upstream: ensureHostsFile in pkg/kubelet/kubelet_pods.go, pkg/kubelet/network/dns.
"""

from kubesim.containers.environment import ContainerEnvironment

LOCAL = (
    "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\n"
    "fe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n"
)


def hosts(environment: ContainerEnvironment) -> str:
    """/etc/hosts: the Pod's hostname, localhost and the Pod's `hostAliases`."""
    network = " (host network)" if environment.host_network else ""
    full = f"{environment.hostname}.{environment.domain}\t" if environment.domain else ""
    text = f"# Kubernetes-managed hosts file{network}.\n{LOCAL}{environment.pod_ip}\t{full}{environment.hostname}\n"
    if environment.host_aliases:
        text += "\n# Entries added by HostAliases.\n"
    return text + "".join("\t".join(line) + "\n" for line in environment.host_aliases)


def resolver(environment: ContainerEnvironment) -> str:
    """/etc/resolv.conf: the search path and the name servers."""
    servers, _, options = environment.resolver
    searches = environment.searches
    lines = [f"search {' '.join(searches)}\n"] if searches else []
    lines += [f"nameserver {server}\n" for server in servers]
    return "".join([*lines, *([f"options {' '.join(options)}\n"] if options else [])])
