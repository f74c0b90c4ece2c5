"""CoreDNS, and the resolver in each container that sends it queries."""

from kubesim.addons.dns.manifests import MANIFESTS
from kubesim.addons.dns.resolver import ClusterResolver
from kubesim.addons.dns.server import CoreDns

__all__ = ["MANIFESTS", "ClusterResolver", "CoreDns"]
