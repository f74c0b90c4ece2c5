"""The names that `program.py` may send requests to: those of the Services that lead to the Pods of its replay."""

import re
from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.renaming import DEFAULT
from kubesim.scenario.spec.schema import Spec

LOOPBACK = ("localhost", "127.0.0.1")
API_SERVICE = "kubernetes"
CLUSTER_SUFFIX = re.compile(r"\.svc(\.cluster\.local\.?)?$")
CREATES_EXTERNAL_NAME = re.compile(r"\bexternalname\s+([a-z0-9-]+)")


class OwnHosts(msgspec.Struct, frozen=True):
    """The namespaces and the Services of one scenario."""

    namespaces: Mapping[str, str] = {}  # The real names of the scenario's namespaces.
    headless: frozenset[str] = frozenset()  # Each of their Pods has a name too.
    external: frozenset[str] = frozenset()  # They can lead to any address.

    def real_host(self, host: str) -> str | None:
        """A host with the real name of its namespace; None if it may be outside the replay."""
        if host in LOOPBACK:
            return host
        short = CLUSTER_SUFFIX.sub("", host)
        labels = short.split(".")
        # The annotation of a Pod can already have the real name.
        real_names = {real: real for real in self.namespaces.values()} | dict(self.namespaces)
        if labels[1:] and labels[-1] in real_names:
            namespace = labels.pop()
            real = ".".join([*labels, real_names[namespace]]) + host.removeprefix(short)
        elif short == host and not host.isdecimal():
            real = host
        else:
            return None
        service = labels[-1]
        is_in_cluster = len(labels) == 1 or (len(labels) == 2 and service in self.headless)
        return real if is_in_cluster and service not in (API_SERVICE, *self.external) else None


def own_hosts_of(spec: Spec, manifests: Sequence[Object]) -> OwnHosts:
    """The hosts of a scenario with these manifests. Its namespaces still have the scenario's names."""
    services = [each for each in manifests if each.get("kind") == "Service"]
    has_endpoints = any(each.get("kind") in ("Endpoints", "EndpointSlice") for each in manifests)
    external = [
        field(each, "metadata.name")
        for each in services
        if field(each, "spec.type") == "ExternalName" or (has_endpoints and not field(each, "spec.selector"))
    ]
    external += [name for step in spec.steps for line in step.kubectl for name in CREATES_EXTERNAL_NAME.findall(line)]
    return OwnHosts(
        namespaces={name: name for name in (DEFAULT, *spec.replay.namespaces)},
        headless=frozenset(
            field(each, "metadata.name") for each in services if field(each, "spec.clusterIP") == "None"
        ),
        external=frozenset(external),
    )
