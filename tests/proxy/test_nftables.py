"""The listings of modes nftables and ipvs: what nft, ipvsadm, ipset and iptables-save print."""

from kubesim.proxy.packet import ACCEPT, DROP
from kubesim.proxy.table import Table

from .conftest import NODE, Send, rules, service, slice_of

HERE = {"nodeName": "n1"}


def test_a_map_dispatches_to_the_chain_of_each_service() -> None:
    table = Table()
    table.put("ns1/svc1", service("ns1/svc1", "172.30.0.41"), slice_of("10.180.0.1", "10.180.0.2"))
    text = "\n".join(rules(table, "nftables").text())
    chain = "service-ULMVA6XW-ns1/svc1/tcp/p80"
    assert f"elements = {{ 172.30.0.41 . tcp . 80 : goto {chain} }}" in text
    drawn = "meta l4proto tcp dnat ip to numgen random mod 2 map { 0 : 10.180.0.1 . 80, 1 : 10.180.0.2 . 80 }"
    assert f"\tchain {chain} {{\n\t\t{drawn}\n\t}}" in text


def test_session_affinity_needs_a_chain_for_each_endpoint() -> None:
    table = Table()
    table.put("ns1/svc1", service("ns1/svc1", "172.30.0.41", sessionAffinity="ClientIP"), slice_of("10.180.0.1"))
    text = "\n".join(rules(table, "nftables").text())
    endpoint = "5OJB2KTY-ns1/svc1/tcp/p80__10.180.0.1/80"
    assert (
        f"\t\tip saddr @affinity-{endpoint} goto endpoint-{endpoint}\n"
        f"\t\tnumgen random mod 1 vmap {{ 0 : goto endpoint-{endpoint} }}\n"
    ) in text
    assert (
        f"\tchain endpoint-{endpoint} {{\n\t\tupdate @affinity-{endpoint} {{ ip saddr }}\n"
        "\t\tmeta l4proto tcp dnat to 10.180.0.1:80\n\t}"
    ) in text


def test_a_pod_that_reaches_itself_through_its_service_is_masqueraded(send: Send) -> None:
    """The set hairpin-connections contains the endpoints on this node."""
    table = Table()
    table.put("ns1/svc1", service("ns1/svc1", "172.30.0.41"), slice_of(("10.180.0.1", HERE), "10.180.0.2"))
    made = rules(table, "nftables")
    assert "\t\telements = { 10.180.0.1 . 10.180.0.1 . tcp . 80 }" in list(made.text())
    itself, other = (send(made, "10.180.0.1", "172.30.0.41", drawn=drawn) for drawn in (0.0, 0.9))
    assert (itself.address, itself.masquerade) == ("10.180.0.1", True)
    assert "@hairpin-connections" in itself.hits[-1].rule
    assert (other.address, other.masquerade) == ("10.180.0.2", False)


def test_services_without_endpoints_are_rejected_through_a_separate_map() -> None:
    table = Table()
    table.put("ns6/svc6", service("ns6/svc6", "172.30.0.46"), {})
    text = "\n".join(rules(table, "nftables").text())
    assert 'elements = { 172.30.0.46 . tcp . 80 comment "ns6/svc6:p80" : goto reject-chain }' in text
    assert "\tchain reject-chain {" in text


def test_ipvs_lists_servers_as_ipvsadm_does() -> None:
    table = Table()
    table.put("ns1/svc1", service("ns1/svc1", "172.30.0.41", sessionAffinity="ClientIP"), slice_of("10.180.0.1"))
    lines = list(rules(table, "ipvs").text())
    place = lines.index("TCP  172.30.0.41:80 rr persistent 10800")
    assert lines[place + 1] == "  -> 10.180.0.1:80                Masq    1      0          0"
    assert "add KUBE-CLUSTER-IP 172.30.0.41,tcp:80" in lines


def test_ipvs_rejects_other_ports_of_a_service_ip(send: Send) -> None:
    """In ipvs mode a Service IP is a local address, so the node's other ports would be reachable on it."""
    table = Table()
    table.put("ns1/svc1", service("ns1/svc1", "172.30.0.41", node_port=30080), slice_of("10.180.0.1"))
    made = rules(table, "ipvs")
    chain = [line.partition("-m ")[2] for line in made.text() if line.startswith("-A KUBE-IPVS-FILTER ")]
    assert [line.rpartition("-j ")[2].split()[0] for line in chain] == ["RETURN"] * 5 + ["REJECT"]
    assert "add KUBE-IPVS-IPS 172.30.0.41" in list(made.text())
    assert f"add KUBE-IPVS-IPS {NODE}" not in list(made.text())  # Else nobody could log in to the machine.
    passed = [hit.rule for hit in send(made, "10.180.0.9", "172.30.0.41").hits]
    assert "-A KUBE-IPVS-FILTER -m set --match-set KUBE-CLUSTER-IP dst,dst -j RETURN" in passed


def test_ipvs_applies_load_balancer_source_ranges_to_the_node_itself(send: Send) -> None:
    table = Table()
    for name, ranges in (("open", ["192.168.0.0/24"]), ("closed", ["203.0.113.0/25"])):
        balancer = {"open": "1.2.3.4", "closed": "1.2.3.5"}[name]
        spec = {"type": "LoadBalancer", "loadBalancerSourceRanges": ranges}
        made = service(f"a/{name}", f"172.30.0.{len(name)}", balancer=balancer, **spec)
        table.put(f"a/{name}", made, slice_of("10.180.0.1"))
    node = rules(table, "ipvs")
    assert send(node, NODE, "1.2.3.4").action == ACCEPT
    refused = send(node, NODE, "1.2.3.5")
    assert (refused.action, refused.hits[-1].chain) == (DROP, "KUBE-IPVS-OUT-FILTER")
    assert refused.hits[-1].rule in list(node.text())


def test_services_that_share_a_pod_or_an_address_add_no_duplicate_entries() -> None:
    table = Table()
    for key, ip in (("a/one", "172.30.0.1"), ("a/two", "172.30.0.2")):
        table.put(key, service(key, ip, externalIPs=["1.2.3.4"]), slice_of(("10.180.0.1", HERE)))
    text = "\n".join([*rules(table, "nftables").text(), *rules(table, "ipvs").text()])
    assert [text.count(each) for each in ("10.180.0.1 . 10.180.0.1", "1.2.3.4 . tcp", "1.2.3.4:80 rr")] == [1, 1, 1]


def test_the_elements_of_the_firewall_map_have_no_comment() -> None:
    table = Table()
    table.put("a/web", service("a/web", "172.30.0.1", balancer="1.2.3.4", loadBalancerSourceRanges=["5.0.0.0/8"]), {})
    assert "1.2.3.4 . tcp . 80 : goto firewall-" in "\n".join(rules(table, "nftables").text())


def test_the_ipvs_hairpin_set_includes_endpoints_that_are_not_ready() -> None:
    table = Table()
    table.put(
        "a/web", service("a/web", "172.30.0.1"), slice_of(("10.180.0.1", HERE | {"conditions": {"ready": False}}))
    )
    assert "add KUBE-LOOP-BACK 10.180.0.1,tcp:80,10.180.0.1" in rules(table, "ipvs").text()
