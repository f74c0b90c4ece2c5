"""CoreDNS, which resolves names according to its Corefile.

Its Pods are simulated like any others, and a query must reach one of them through the Service kube-dns. The answers are
computed here, once for all Pods. The Corefile is reloaded 30 seconds after a change (the plugin `reload`); an invalid
one is ignored, with an error in the Pods' logs. The client has admin permissions, because the real CoreDNS reads its
Corefile from a mounted file and needs no permission for that.

This component runs on the control plane's host, but stands for Pods on other nodes. So while that host is down, and
until a restarted component has synced, the answers come from the last known state.

Upstream: github.com/coredns/coredns. Left out: the state of single Pods, caches, metrics, IPv6.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

import msgspec

from kubesim.addons.dns.manifests import NAME, NAMESPACE, SERVICE
from kubesim.api.meta import field
from kubesim.api.resources import CONFIG_MAPS, ENDPOINT_SLICES, NAMESPACES, PODS, SERVICES
from kubesim.api.services import service_of_slice
from kubesim.api.stored import Stored
from kubesim.api.traffic import (
    INTERNET_ADDRESS,
    SITES,
    SITES_ADDRESS,
    Record,
)
from kubesim.api.views import Endpoint, EndpointSlice, Service
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.containers.corefile import Corefile, CorefileError, Hosts, is_address, is_in_zone, parse, rewritten
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock, Simulation

# -- zone ----------------------------------------------------------------------------------------------
# The records in the cluster domain, computed from the DNS server's informer caches.
#
#     SERVICE.NAMESPACE.svc.DOMAIN                    A      the cluster IP; if headless, all ready endpoints
#                                                     SRV    every port; if headless, the ports of each endpoint
#     _PORT._PROTOCOL.SERVICE.NAMESPACE.svc.DOMAIN    SRV    the ports with this name
#     HOSTNAME.SERVICE.NAMESPACE.svc.DOMAIN           A      one endpoint, by its hostname or as 10-244-1-5
#     10-244-1-5.NAMESPACE.pod.DOMAIN                 A      that address, even if no Pod has it ("pods insecure")
#     1.0.96.10.in-addr.arpa                          PTR    the Service or endpoint with that address
#
# A name that exists but has no record of the requested type gets NOERROR without an answer (NODATA). Like NXDOMAIN,
# that response includes the zone's SOA record. The specification is github.com/kubernetes/dns (docs/specification.md).
# Upstream: CoreDNS plugin/kubernetes (parse.go, kubernetes.go) and plugin/backend_lookup.go. Left out: IPv6, zone
# transfers, `pods verified`.

A = "A"
CNAME = "CNAME"
NS = "NS"
PTR = "PTR"
SOA = "SOA"
SRV = "SRV"
TXT = "TXT"
NOERROR = "NOERROR"
NXDOMAIN = "NXDOMAIN"
SERVFAIL = "SERVFAIL"
SCHEMA_VERSION = "1.1.0"
SCHEMA_TTL_SECONDS = 28800
TTL_SECONDS = 30  # `ttl 30` in the Corefile.
WEIGHT = 100  # The total weight of a Service's SRV records.
NO_PORT = -1  # Marks a Service or an endpoint without ports, which has addresses but no SRV record.
REVERSE = ".in-addr.arpa"
OWN_SERVICE = ("kube-system", "kube-dns")


class Answer(NamedTuple):
    """A DNS response: the response code, and the records of its three sections."""

    code: str
    records: tuple[Record, ...] = ()
    additional: tuple[Record, ...] = ()
    authority: tuple[Record, ...] = ()
    is_authoritative: bool = True  # False: the query was forwarded to an upstream server.


class Target(NamedTuple):
    """One result of a lookup: its fully qualified name, address and port."""

    name: str
    host: str
    port: int = NO_PORT
    is_external: bool = False  # An ExternalName: `host` is another name.


class Zone:
    """The cluster's DNS records, computed from the server's own `informers`."""

    def __init__(self, informers: Informers, clock: Clock) -> None:
        self._clock = clock
        self._serial = 0  # The Unix time of the last change to a record.
        self._services = informers.of(SERVICES)
        self._services.add_index("cluster-ip", _by_cluster_ip)
        self._slices = informers.of(ENDPOINT_SLICES)
        self._slices.add_index("service", service_of_slice)
        self._slices.add_index("address", _addresses_of)
        self._namespaces = informers.of(NAMESPACES)
        for each in (self._services, self._slices):
            each.add_handler(on_add=self._changed, on_update=lambda _, new: self._changed(new), on_delete=self._changed)

    def answer(self, domain: str, name: str, type_: str) -> Answer:
        """The answer of the plugin `kubernetes` for a name in its domain."""
        if name.endswith(REVERSE):
            return self._reverse(domain, name, type_)
        labels = name.removesuffix(domain).rstrip(".").split(".")
        soa = self._soa(domain)
        if type_ == TXT and labels == ["dns-version"]:
            return Answer(NOERROR, (Record(name, TXT, f'"{SCHEMA_VERSION}"', SCHEMA_TTL_SECONDS),))
        if name == domain and type_ == SOA:
            return Answer(NOERROR, (soa,))
        if (name == domain and type_ == NS) or labels == ["ns", "dns"]:
            return self._name_server(domain, name, type_)
        found = self._find(domain, labels)
        if found is None or (type_ == TXT and not found):
            return Answer(NXDOMAIN, authority=(soa,))
        records, additional = _records(name, type_, found)
        return Answer(NOERROR, records, additional, () if records else (soa,))

    def _find(self, domain: str, labels: Sequence[str]) -> list[Target] | None:
        """The targets of a name; [] if it exists without records, None if it does not exist."""
        if labels in ([""], ["svc"], ["pod"]):
            return []
        *rest, kind = labels
        if kind not in ("svc", "pod") or len(rest) > 4 or self._namespaces.get(rest[-1]) is None:
            return None
        if len(rest) == 1:
            return []  # The name of a namespace exists too.
        if kind == "pod":
            address = rest[-2].replace("-", ".")
            return [Target("", address)] if is_address(address) else None
        service = self._services.get(f"{rest[-1]}/{rest[-2]}")
        if service is None:
            return None
        return self._targets(service.view(Service), f"{rest[-2]}.{rest[-1]}.svc.{domain}", rest[:-2]) or None

    def _targets(self, service: Service, full: str, before: Sequence[str]) -> list[Target]:
        """The targets of a Service that match the labels before its name: `_PORT._PROTOCOL` or a hostname."""
        port, protocol = (label.removeprefix("_") for label in before) if len(before) == 2 else ("", "")
        spec = service.spec
        if spec.type == "ExternalName":
            other = spec.external_name.rstrip(".")
            return [] if before or is_address(other) else [Target(full, other, is_external=True)]
        if spec.cluster_ip != "None" and len(before) != 1:
            ports = [(each.name, each.protocol, each.port) for each in spec.ports] or [("", "", NO_PORT)]
            return [Target(full, spec.cluster_ip, number) for number in _chosen(ports, port, protocol)]
        hostname = before[0] if len(before) == 1 else ""
        found = []
        for view in self._slices_of(service):
            ports = [(each.name or "", each.protocol or "TCP", each.port or NO_PORT) for each in view.ports]
            found += [
                Target(f"{host}.{full}", address, number)
                for endpoint in _ready(view.endpoints)
                for host, address in names_of(endpoint)
                if hostname in ("", host.lower())
                for number in _chosen(ports or [("", "", NO_PORT)], port, protocol)
            ]
        return found

    def _slices_of(self, service: Service) -> list[EndpointSlice]:
        found = self._slices.by_index("service", f"{service.metadata.namespace}/{service.metadata.name}")
        return [stored.view(EndpointSlice) for stored in sorted(found, key=lambda stored: stored.name)]

    def _reverse(self, domain: str, name: str, type_: str) -> Answer:
        address = _address_in(name)
        names = [f"{each.name}.{each.namespace}" for each in self._services.by_index("cluster-ip", address)[:1]]
        for stored in () if names else self._slices.by_index("address", address):
            hosts = [
                host
                for each in _ready(stored.view(EndpointSlice).endpoints)
                for host, ip in names_of(each)
                if ip == address
            ]
            for key in service_of_slice(stored):
                namespace, _, service = key.partition("/")
                names += [f"{host}.{service}.{namespace}" for host in hosts]
        found = tuple(Record(name, PTR, f"{each}.svc.{domain}.") for each in dict.fromkeys(names))
        return Answer(NOERROR if found else NXDOMAIN, found if type_ == PTR else ())

    def _name_server(self, domain: str, name: str, type_: str) -> Answer:
        """The records of the DNS server itself, taken from the Service kube-dns."""
        service = self._services.get("/".join(OWN_SERVICE))
        address = service.view(Service).spec.cluster_ip if service is not None else ""
        if not address or type_ not in (A, NS):
            return Answer(NOERROR, authority=(self._soa(domain),))
        if type_ == A:
            return Answer(NOERROR, (Record(name, A, address),))
        full = f"{OWN_SERVICE[1]}.{OWN_SERVICE[0]}.svc.{domain}"
        return Answer(NOERROR, (Record(name, NS, f"{full}."),), (Record(full, A, address),))

    def _soa(self, domain: str) -> Record:
        data = f"ns.dns.{domain}. hostmaster.{domain}. {self._serial} 7200 1800 86400 {TTL_SECONDS}"
        return Record(domain, SOA, data)

    def _changed(self, _: Stored) -> None:
        self._serial = self._clock.unix_ns() // NANOSECONDS_PER_SECOND


def _address_in(reverse_name: str) -> str:
    return ".".join(reversed(reverse_name.removesuffix(REVERSE).split(".")))


def _by_cluster_ip(stored: Stored) -> tuple[str, ...]:
    address = (stored.object.get("spec") or {}).get("clusterIP", "")
    return (address,) if address and address != "None" else ()


def _addresses_of(stored: Stored) -> tuple[str, ...]:
    return tuple(address for endpoint in stored.object.get("endpoints") or () for address in endpoint["addresses"])


def _chosen(ports: Iterable[tuple[str, str, int]], name: str, protocol: str) -> list[int]:
    """The ports that match a query: all of them, or those with the given name and protocol."""
    return [number for its, kind, number in ports if name in ("", its.lower()) and protocol in ("", kind.lower())]


def _ready(endpoints: Iterable[Endpoint]) -> list[Endpoint]:
    """The ready endpoints. With `publishNotReadyAddresses`, all endpoints are marked ready."""
    return [each for each in endpoints if each.is_ready]


def names_of(endpoint: Endpoint) -> list[tuple[str, str]]:
    """The host name of an endpoint, with each of its addresses."""
    return [(endpoint.hostname or address.replace(".", "-"), address) for address in endpoint.addresses]


def _records(name: str, type_: str, found: Sequence[Target]) -> tuple[tuple[Record, ...], tuple[Record, ...]]:
    """The records of a type and, for SRV, the A records of their targets."""
    if found and found[0].is_external:
        return (() if type_ == SRV else (Record(name, CNAME, f"{found[0].host}."),)), ()
    if type_ == A:
        return tuple(Record(name, A, address) for address in dict.fromkeys(each.host for each in found)), ()
    if type_ != SRV:
        return (), ()
    with_port = [each for each in found if each.port != NO_PORT]
    weight = max(1, WEIGHT // len(found))
    services = dict.fromkeys(f"0 {weight} {each.port} {each.name}." for each in with_port)
    addresses = dict.fromkeys(Record(each.name, A, each.host) for each in with_port)
    return tuple(Record(name, SRV, data) for data in services), tuple(addresses)


# -- server --------------------------------------------------------------------------------------------

RELOAD_SECONDS = 30.0
CHAIN_MAX = 7  # The maximum length of a CNAME chain.
OUTSIDE_DOMAINS = ("ai", "cn", "com", "de", "dev", "edu", "example", "gov", "io", "local.test", "net", "org", "uk")
DOMAIN = "cluster.local"


class CoreDns:
    """The component of the addon `dns`."""

    def __init__(
        self, sim: Simulation, client: Client, print_: Callable[[str], None], previous: CoreDns | None
    ) -> None:
        self._print = print_  # Writes a line to the logs of the CoreDNS Pods.
        self.informers = Informers(sim, client)
        self._own_zone = Zone(self.informers, sim.clock)
        self._zone: Zone = self._own_zone if previous is None else previous._zone
        self._loop = sim.loop
        self._corefile: Corefile = Corefile() if previous is None else previous._corefile
        self._maps = self.informers.of(CONFIG_MAPS, namespace=NAMESPACE)
        self._maps.add_handler(on_add=self._first, on_update=lambda _, new: self._later(new))
        self.informers.of(PODS, namespace=NAMESPACE).add_handler(on_update=self._pod_updated)

    async def run(self) -> None:
        """Runs until it is cancelled."""
        watching = asyncio.get_running_loop().create_task(self.informers.run(), name="coredns/informers")
        try:
            await self.informers.wait_synced()
            self._zone = self._own_zone
            await self._loop.create_future()
        finally:
            watching.cancel()

    def ask(self, name: str, type_: str = A) -> Answer:
        """Answers a query for a fully qualified name (with or without the trailing dot), following CNAMEs."""
        name = name.rstrip(".").lower()
        target = rewritten(self._corefile.rewrites, name)
        answer = self._follow(target, type_)
        if target == name:
            return answer
        records = (msgspec.structs.replace(each, name=name) if each.name == target else each for each in answer.records)
        return answer._replace(records=tuple(records))

    def _follow(self, name: str, type_: str) -> Answer:
        found: tuple[Record, ...] = ()
        for _ in range(CHAIN_MAX):
            answer = self._one(name, type_)
            is_dead_end = found and not answer.records and answer.authority  # An ExternalName in our zone.
            found = () if is_dead_end else (*found, *answer.records)
            if is_dead_end:
                return Answer(NOERROR, authority=answer.authority)
            if not answer.records or answer.records[-1].type != CNAME or type_ == CNAME:
                return answer._replace(code=NOERROR, records=found) if found else answer
            name = answer.records[-1].data.rstrip(".")
        return Answer(SERVFAIL, found)

    def _one(self, name: str, type_: str) -> Answer:
        corefile = self._corefile
        if corefile.hosts is not None and (answer := _from_hosts(corefile.hosts, name, type_)) is not None:
            return answer
        for domain in corefile.domains:
            if name.endswith(f".pod.{domain}") and not corefile.has_pod_records:
                return Answer(NXDOMAIN)
            if is_in_zone(name, domain) or name.endswith(REVERSE):
                return self._zone.answer(domain, name, type_)
        if any(is_in_zone(name, zone) for zone in corefile.forwards):
            return outside(name, type_)
        return Answer(SERVFAIL)

    # -- configuration ----------------------------------------------------------------------------------

    def _first(self, stored: Stored) -> None:
        if stored.name == NAME:
            self._load()

    def _later(self, stored: Stored) -> None:
        if stored.name == NAME:
            self._loop.call_later(RELOAD_SECONDS, self._load)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        """A CoreDNS Pod reads the Corefile when it starts, without waiting for a reload."""
        has_started = field(old.object, "status.phase") == "Pending" and field(pod.object, "status.phase") == "Running"
        if has_started and pod.metadata.labels.get("k8s-app") == SERVICE:
            with suppress(CorefileError):  # The reload logs it.
                self._read_corefile()

    def _read_corefile(self) -> None:
        if stored := self._maps.get(f"{NAMESPACE}/{NAME}"):
            self._corefile = parse(field(stored.object, "data.Corefile") or "")

    def _load(self) -> None:
        try:
            self._read_corefile()
        except CorefileError as error:
            self._print(f"[ERROR] plugin/reload: Corefile changed but reload failed: /etc/coredns/{error}")
            return
        for plugin in self._corefile.ignored:
            self._print(f"[WARNING] plugin/{plugin}: not simulated by kubesim, so it has no effect")
        if self._corefile.has_more_blocks:
            self._print("[WARNING] kubesim simulates only the server block of the root zone")


def _from_hosts(hosts: Hosts, name: str, type_: str) -> Answer | None:
    """The answer of the plugin `hosts`; None if the query goes on to the next plugin."""
    if name.endswith(REVERSE):
        names = [host for host, addresses in hosts.addresses.items() if _address_in(name) in addresses]
        records = tuple(Record(name, PTR, f"{host}.") for host in names)
        return Answer(NOERROR, records) if records and type_ == PTR else None
    if name in hosts.addresses:
        records = tuple(Record(name, A, address) for address in hosts.addresses[name])
        return Answer(NOERROR, records if type_ == A else ())
    return Answer(SERVFAIL) if hosts.answers(name) else None


def outside(name: str, type_: str) -> Answer:
    """Simulates external DNS: any name in a common top-level domain resolves to an address."""
    address = SITES_ADDRESS if name.removeprefix("www.") in SITES else INTERNET_ADDRESS
    if address == INTERNET_ADDRESS and not name.endswith(tuple(f".{domain}" for domain in OUTSIDE_DOMAINS)):
        return Answer(NXDOMAIN, is_authoritative=False)
    return Answer(NOERROR, (Record(name, A, address),) if type_ == A else (), is_authoritative=False)
