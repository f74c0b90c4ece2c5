"""What a Pod's containers find in /etc/hosts and /etc/resolv.conf."""

from typing import Any

import pytest

from kubesim.kubelet.container.pod_names import domain_of, host_aliases_of, hostname_of, resolver_of

CLUSTER = ("default.svc.cluster.local", "svc.cluster.local", "cluster.local")


def pod(**spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": "web", "namespace": "default"}, "spec": spec}


@pytest.mark.parametrize(
    ("spec", "servers", "searches", "options"),
    [
        ({}, ("10.96.0.10",), None, ("ndots:5",)),
        ({"dnsPolicy": "Default"}, ("192.168.49.1",), (), ()),
        ({"hostNetwork": True}, ("192.168.49.1",), (), ()),
        ({"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}, ("10.96.0.10",), None, ("ndots:5",)),
        ({"dnsPolicy": "None", "dnsConfig": {"nameservers": ["1.1.1.1"], "searches": ["a.b"]}},
         ("1.1.1.1",), ("a.b",), ()),
        ({"dnsConfig": {"nameservers": ["10.0.0.1", "10.0.0.2", "10.0.0.3"]}},
         ("10.96.0.10", "10.0.0.1", "10.0.0.2"), CLUSTER, ("ndots:5",)),
        ({"dnsConfig": {"options": [{"name": "ndots", "value": "1"}, {"name": "edns0"}]}},
         ("10.96.0.10",), CLUSTER, ("ndots:1", "edns0")),
    ],
)  # fmt: skip
def test_dns_policy_selects_the_resolver_and_dns_config_extends_it(
    spec: dict[str, Any], servers: tuple[str, ...], searches: tuple[str, ...] | None, options: tuple[str, ...]
) -> None:
    assert resolver_of(pod(**spec)) == (servers, searches, options)


def test_a_subdomain_gives_a_pod_a_fully_qualified_name() -> None:
    spec = pod(hostname="db-0", subdomain="db", hostAliases=[{"ip": "10.1.1.1", "hostnames": ["a", "b"]}])
    assert (hostname_of(spec, "node-1"), domain_of(spec)) == ("db-0", "db.default.svc.cluster.local")
    assert host_aliases_of(spec) == (("10.1.1.1", "a", "b"),)
