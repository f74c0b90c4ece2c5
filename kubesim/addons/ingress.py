"""An Ingress controller: proxies requests that reach its Pod to the Service that an Ingress specifies.

Like ingress-nginx, it sends requests directly to the endpoints, round-robin. It returns 404 if no rule matches and 503
if no endpoint is ready. If an endpoint refuses the connection or does not accept it within 5 seconds, the next one is
tried, up to three in total. The controller writes the addresses of its nodes to the Ingress status. Like kube-proxy, it
keeps the endpoint of a terminating Pod for a moment (`kubesim.proxy.leaving`).

TLS terminates here, with the certificate from the Secret that an Ingress specifies for the host. If that is missing or
is for other names, the default certificate is used. A plain HTTP request for such a host is redirected with 308.

Upstream: k8s.io/api/networking/v1/types.go, github.com/kubernetes/ingress-nginx, minikube's deploy/addons/ingress. Left
out: the admission webhook; most annotations and all ConfigMap entries, which `kubesim.apiserver.omissions.table` lists.
"""

import asyncio
from base64 import b64decode
from collections import Counter

import msgspec

from kubesim.addons.ingress_routes import (
    CLASS,
    SERVED,
    Route,
    age_order,
    decide_class,
    host_rank,
    match_route,
    matches_host,
    routes_of,
)
from kubesim.api.attempts import NO_SERVICE_PORT
from kubesim.api.certificates import curl_name_problem, loaded, make_certificate
from kubesim.api.conditions import is_ready
from kubesim.api.meta import field, with_fields
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.api.resources import ENDPOINT_SLICES, INGRESS_CLASSES, INGRESSES, PODS, SECRETS, SERVICES
from kubesim.api.services import DEFAULT_INGRESS_CLASS, service_of_slice
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.api.traffic import (
    ANSWERED,
    AT_INGRESS,
    CONNECTED,
    LOST,
    NO_TLS,
    UNTRUSTED,
    Connection,
    Hop,
    HttpCall,
    IngressRoute,
    Reply,
    attach_reply,
    attached_reply,
    kernel_of,
    program_of,
)
from kubesim.api.views import EndpointSlice, Service
from kubesim.apiserver.omissions.table import NGINX_CONFIG_MAPS
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.containers.http_message import NOTICE_HEADER
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.program import Program
from kubesim.proxy.leaving import LeavingEndpoints
from kubesim.sim import Decision, Simulation
from kubesim.sim.clock import date_of
from kubesim.sim.loop import IS_IN_BROWSER

NAME = "ingress-nginx-controller"
NAMESPACE = "ingress-nginx"
CONTROLLER = "k8s.io/ingress-nginx"
LABELS = {
    "app.kubernetes.io/name": "ingress-nginx",
    "app.kubernetes.io/instance": "ingress-nginx",
    "app.kubernetes.io/component": "controller",
}
EXTERNAL_NAME = "a backend Service of type ExternalName is not simulated"
TRIES = 3
CONNECT_SECONDS = 5.0
HTTPS_PORT = 443
HSTS = {"strict-transport-security": "max-age=31536000; includeSubDomains"}
FAKE_NAME = "Kubernetes Ingress Controller Fake Certificate"
PAGE = "<html>\r\n<head><title>{title}</title></head>\r\n<body>\r\n<center><h1>{title}</h1></center>\r\n"
PAGE += "<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n"
TITLES = {308: "308 Permanent Redirect", 400: "400 The plain HTTP request was sent to HTTPS port",
          404: "404 Not Found", 500: "500 Internal Server Error", 502: "502 Bad Gateway",
          503: "503 Service Temporarily Unavailable", 504: "504 Gateway Time-out"}  # fmt: skip

OBJECTS: tuple[Object, ...] = (
    {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}},
    # They have no `data`, so applying them again keeps a user's entries.
    *(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": NAMESPACE, "labels": LABELS}}
        for name in NGINX_CONFIG_MAPS
    ),
    {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "IngressClass",
        "metadata": {"name": CLASS, "labels": LABELS, "annotations": {DEFAULT_INGRESS_CLASS: "true"}},
        "spec": {"controller": CONTROLLER},
    },
    {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": NAME, "namespace": NAMESPACE, "labels": LABELS},
        "spec": {
            "replicas": 1,
            # The old Pod must release its host ports before the new one can run on the same node.
            "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 1}},
            "selector": {"matchLabels": LABELS},
            "template": {
                "metadata": {"labels": LABELS},
                "spec": {
                    "containers": [
                        {
                            "name": "controller",
                            "image": "registry.k8s.io/ingress-nginx/controller:v1.14.0",
                            "ports": [
                                {"name": "http", "containerPort": 80, "hostPort": 80},
                                {"name": "https", "containerPort": 443, "hostPort": 443},
                            ],
                            "resources": {"requests": {"cpu": "100m", "memory": "90Mi"}},
                        }
                    ]
                },
            },
        },
    },
    {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": NAME, "namespace": NAMESPACE, "labels": LABELS},
        "spec": {
            "type": "NodePort",
            "selector": LABELS,
            "ports": [
                {"name": "http", "port": 80, "targetPort": "http"},
                {"name": "https", "port": 443, "targetPort": "https"},
            ],
        },
    },
)


class IngressController(Controller):
    """Reconciles the status of Ingresses through its queue, and proxies requests independently of it."""

    name = "ingress-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._network = context.sim.network
        self._ingresses = self.informers.of(INGRESSES)
        self._classes = self.informers.of(INGRESS_CLASSES)
        self._services = self.informers.of(SERVICES)
        self._slices = self.informers.of(ENDPOINT_SLICES)
        self._slices.add_index("service", service_of_slice)
        self._slices.add_handler(on_update=self._slice_changed)
        self._leaving = LeavingEndpoints(context.sim.loop, lambda _: None)
        self._served_ingresses: list[Object] | None = None
        self._routes: list[Route] | None = None
        self._secrets: Informer | None = None  # Watched once an Ingress has a certificate.
        self._own_certificate = ""
        self._turns: Counter[tuple[str, bool]] = Counter()
        self._synced: dict[str, int] = {}  # The revision of each Ingress that got the last Sync event.
        self._pods: dict[str, Stored] = {}
        self._ingresses.add_handler(on_add=self._seen, on_update=lambda _, new: self._seen(new), on_delete=self._gone)
        self._classes.add_handler(
            on_add=self._class_changed, on_update=lambda _, new: self._class_changed(new), on_delete=self._class_changed
        )
        self.informers.of(PODS, namespace=NAMESPACE).add_handler(
            on_add=self._pod_seen, on_update=lambda _, new: self._pod_seen(new), on_delete=self._pod_gone
        )

    async def reconcile(self, key: str) -> None:
        """Writes the controller's addresses to the status of an Ingress."""
        stored = self._ingresses.get(key)
        addresses = self._addresses()
        if stored is None:
            return
        decision = self._decide_class(stored.object)
        self.decide(stored, decision)
        if decision.rule is not SERVED:
            return
        if self._synced.get(key) != stored.revision:
            self._synced[key] = stored.revision
            self.recorder.event(stored, "Normal", "Sync", "Scheduled for sync")
        wanted = {"loadBalancer": {"ingress": [{"ip": address} for address in addresses]}}
        if addresses and (stored.object.get("status") or {}) != wanted:
            await self.client.update_status(INGRESSES, with_fields(stored.object, {"status": wanted}))

    # -- requests -------------------------------------------------------------------------------------

    async def answer(self, pod: Stored, connection: Connection) -> Reply:
        """Handles one request that has reached the controller's Pod."""
        call = connection.data
        assert isinstance(call, HttpCall), "programs only receive connections"
        certificates = ""
        if call.tls:
            certificates = self._certificate_for(call.server_name) or self._default_certificate()
            reason = "" if connection.port == HTTPS_PORT else f"port {connection.port} does not serve TLS"
            if reason or (reason := call.distrust(certificates)):
                outcome = UNTRUSTED if connection.port == HTTPS_PORT else NO_TLS
                reply = self._page(pod, connection, 400, reason)
                return msgspec.structs.replace(reply, outcome=outcome, certificates=certificates, body=b"")
        elif connection.port == HTTPS_PORT:
            return self._page(pod, connection, 400, "the request did not use TLS")
        reply = await self._handle(pod, connection, call)
        return (
            msgspec.structs.replace(reply, certificates=certificates, headers=reply.headers | HSTS)
            if call.tls
            else reply
        )

    async def _handle(self, pod: Stored, connection: Connection, call: HttpCall) -> Reply:
        host = call.headers.get("host", "")
        try:
            route = match_route(self._current_routes(), host, call.path)
            path = route.path_inside(call.path) if route is not None else ""
        except TooComplexError as error:
            return self._page(pod, connection, 500, f"the path of an Ingress: {error}")
        if not call.tls and (ingress := self._redirecting_ingress(route, host.partition(":")[0].lower())):
            return self._page(pod, connection, 308, f"{ingress} requires TLS")
        if route is None:
            return self._page(pod, connection, 404, "no Ingress rule matches")
        service = self._services.get(f"{route.namespace}/{route.service}")
        if service is not None and service.view(Service).spec.type == "ExternalName":
            page = self._page(pod, connection, 503, EXTERNAL_NAME)
            notice = f"kubesim: {EXTERNAL_NAME}."
            return msgspec.structs.replace(page, headers={NOTICE_HEADER: notice}, body=f"{notice}\n".encode())
        taken = IngressRoute(route.ingress, f"{route.namespace}/{route.service}", path, rule=route.rule)
        endpoint = self._endpoint(route, connection)
        if endpoint is None:
            why = f"{taken.service} has no ready endpoint"
            if service is not None and not _port_names(service, route):
                why = f"{taken.service}{NO_SERVICE_PORT}{route.port}"
            page = self._page(pod, connection, 503, why)
            return msgspec.structs.replace(page, route=taken)
        scheme = "https" if call.tls else "http"
        headers = {
            **call.headers, "x-forwarded-for": connection.source, "x-forwarded-host": host,
            "x-forwarded-port": str(connection.port), "x-forwarded-proto": scheme, "x-forwarded-scheme": scheme,
            "x-real-ip": connection.source, "x-scheme": scheme,
        }  # fmt: skip
        passed = HttpCall(
            call.method, path, headers, call.body, tls=route.backend_tls, chain=call.chain, is_probe=call.is_probe
        )
        try:
            reply, unanswered = await self._pass_on(pod, connection, route, passed, endpoint)
        except asyncio.CancelledError as error:  # The client has stopped waiting.
            if (reached := attached_reply(error)) is not None:
                attach_reply(error, msgspec.structs.replace(reached, route=taken))
            raise
        return msgspec.structs.replace(reply, route=msgspec.structs.replace(taken, reply=unanswered))

    def _redirecting_ingress(self, route: Route | None, host: str) -> str:
        """The Ingress that redirects a request to HTTPS, or "". A path without a rule follows the host's rules."""
        of_host = (each for each in self._current_routes() if each.host and matches_host(each.host, host))
        route = route or next(of_host, None)
        if route is None or route.redirects == "false":
            return ""
        return route.ingress if route.redirects == "force" or self._certificate_for(host) is not None else ""

    async def _pass_on(
        self, pod: Stored, connection: Connection, route: Route, call: HttpCall, endpoint: tuple[str, int]
    ) -> tuple[Reply, Reply | None]:
        """Proxies a request to up to `TRIES` endpoints. If none responds, also returns the last one's outcome."""
        node = pod.object["spec"]["nodeName"]
        source = pod.object["status"]["podIP"]
        hops: tuple[Hop, ...] = ()
        for attempt in range(1, TRIES + 1):
            hops = (*hops, Hop("ingress", node, f"{route.ingress}: {route.service} → {endpoint[0]}:{endpoint[1]}"))
            dial = Connection(source, *endpoint, probing=True)
            reply: Reply = await self._network.request(node, kernel_of(node), dial)
            if reply.outcome in (ANSWERED, CONNECTED):
                asked = Connection(
                    source, *endpoint, data=call, trace=connection.trace, probing=connection.probing, hidden=True
                )
                reply = await self._network.request(node, kernel_of(node), asked)
                if reply.outcome == ANSWERED:
                    shown = {name: value for name, value in reply.headers.items() if name.lower() != "server"}
                    hops = (*hops, *reply.hops) if connection.trace else ()
                    return msgspec.structs.replace(reply, headers=shown, hops=hops), None
            elif reply.outcome == LOST and not connection.probing:
                await _wait_for_lost_connection(reply)
            if attempt < TRIES:
                endpoint = self._endpoint(route, connection) or endpoint
        why = f"{endpoint[0]}:{endpoint[1]} does not respond ({reply.reason})"
        return self._page(pod, connection, 504 if reply.outcome == LOST else 502, why, (*hops, *reply.hops)), reply

    def _page(self, pod: Stored, connection: Connection, code: int, why: str, hops: tuple[Hop, ...] = ()) -> Reply:
        """A response that the controller generates itself: an error page or a redirect."""
        headers = {"content-type": "text/html"}
        if code == 308 and isinstance(connection.data, HttpCall):
            host = connection.data.headers.get("host", "").partition(":")[0]
            headers["location"] = f"https://{host}{connection.data.path.removesuffix('/')}"
        node = pod.object["spec"]["nodeName"]
        told = (*hops, Hop("ingress", node, f"{TITLES[code]}: {why}")) if connection.trace else ()
        return Reply(
            ANSWERED, code=code, headers=headers, body=PAGE.format(title=TITLES[code]).encode(), reason=why,
            source=connection.source, address=connection.destination, port=connection.port, node=node,
            namespace=pod.namespace, pod=pod.name, container="controller", hops=told, hop=AT_INGRESS,
        )  # fmt: skip

    def _current_routes(self) -> list[Route]:
        if self._routes is None:
            self._routes = routes_of(self._served())
        return self._routes

    def _slice_changed(self, old: Stored, new: Stored) -> None:
        for key in service_of_slice(new):
            self._leaving.note_update(key, old.object, new.object)

    def _endpoint(self, route: Route, connection: Connection) -> tuple[str, int] | None:
        """The next ready endpoint of a route's Service, in round-robin order."""
        key = f"{route.namespace}/{route.service}"
        service = self._services.get(key)
        if service is None:
            return None
        names = _port_names(service, route)[:1]
        slices = sorted(self._slices.by_index("service", key), key=lambda stored: stored.name)
        found = [
            (address, port.port)
            for stored in (*slices, *(Stored(0, each) for each in self._leaving.of(key)))
            for view in (stored.view(EndpointSlice),)
            for port in view.ports
            if port.name in names and port.port
            for endpoint in view.endpoints
            if endpoint.is_ready
            for address in endpoint.addresses
        ]
        if not found:
            return None
        turn = (key, connection.probing)  # A packet trace must not change which Pod gets the next request.
        self._turns[turn] += 1
        return found[(self._turns[turn] - 1) % len(found)]

    def _certificate_for(self, host: str) -> str | None:
        """The certificate for a host; "" means the default certificate, None that no Ingress has TLS for it."""
        mine = self._served()
        servers = ((rule.get("host", ""), obj) for obj in sorted(mine, key=age_order) if obj["spec"].get("tls")
                   for rule in obj["spec"].get("rules") or ())  # fmt: skip
        fitting = [(name, obj) for name, obj in servers if name and matches_host(name, host.lower())]
        if not fitting:
            return None
        name, obj = max(fitting, key=lambda each: host_rank(each[0]))
        entries = obj["spec"]["tls"]
        named = [entry for entry in entries if name in (entry.get("hosts") or ())]
        for entry in named[:1] or entries:
            pem = self._secret(f"{obj['metadata']['namespace']}/{entry.get('secretName', '')}")
            if pem and not curl_name_problem(pem, name):  # A matching common name is accepted too.
                return pem
        return ""

    def _secret(self, key: str) -> str:
        """The certificates in a Secret; "" if there are none."""
        stored = self._secrets.get(key) if self._secrets is not None else None
        data = (stored.object.get("data") or {}).get("tls.crt", "") if stored is not None else ""
        pem = b64decode(data).decode(errors="replace")
        return pem if loaded(pem) else ""

    def _default_certificate(self) -> str:
        if not self._own_certificate and not IS_IN_BROWSER:  # A browser cannot create one; "" is self-signed.
            now = date_of(self.sim.clock.unix_ns())
            made = make_certificate("ingress", FAKE_NAME, ["ingress.local"], now=now, organization="Acme Co")
            self._own_certificate = made.certificate
        return self._own_certificate

    # -- caches and event handlers --------------------------------------------------------------------

    def _served(self) -> list[Object]:
        if self._served_ingresses is None:
            objects = (each.object for each in self._ingresses.list())
            self._served_ingresses = [obj for obj in objects if self._decide_class(obj).rule is SERVED]
        return self._served_ingresses

    def _decide_class(self, ingress: Object) -> Decision:
        own = [each for each in self._classes.list() if each.object["spec"].get("controller") == CONTROLLER]
        is_default = any(each.metadata.annotations.get(DEFAULT_INGRESS_CLASS) == "true" for each in own)
        return decide_class(ingress, [each.name for each in own], by_default=is_default)

    def _addresses(self) -> list[str]:
        """The IP addresses of the nodes on which a Pod of the controller is Ready."""
        return sorted(
            {field(pod.object, "status.hostIP") for pod in self._pods.values() if is_ready(pod.object)} - {None}
        )

    def _seen(self, stored: Stored) -> None:
        self._forget_routes()
        if self._secrets is None and (stored.object.get("spec") or {}).get("tls"):
            self._secrets = self.informers.of(SECRETS)
        self.queue.add(stored.key)

    def _gone(self, stored: Stored) -> None:
        self._forget_routes()
        self._synced.pop(stored.key, None)

    def _class_changed(self, _: Stored) -> None:
        self._forget_routes()
        self._enqueue_all()

    def _enqueue_all(self) -> None:
        for stored in self._ingresses.list():
            self.queue.add(stored.key)

    def _forget_routes(self) -> None:
        self._served_ingresses = None
        self._routes = None

    def _pod_seen(self, pod: Stored) -> None:
        """Registers the request handler for a controller Pod once it has an IP address."""
        labels = pod.object["metadata"].get("labels") or {}
        if labels.get("app.kubernetes.io/name") != LABELS["app.kubernetes.io/name"]:
            return
        if not (pod.object.get("status") or {}).get("podIP"):
            return
        self._enqueue_all()
        self._pods[pod.key] = pod
        node = pod.object["spec"]["nodeName"]

        async def answer(connection: Connection) -> Reply:
            return await self.answer(pod, connection)

        self._network.attach(program_of(pod.namespace, pod.name), node, answer)

    def _pod_gone(self, pod: Stored) -> None:
        self._pods.pop(pod.key, None)
        self._enqueue_all()
        self._network.detach(program_of(pod.namespace, pod.name))


def _port_names(service: Stored, route: Route) -> list[str]:
    ports = service.view(Service).spec.ports
    return [port.name for port in ports if route.port in (port.port, port.target_port, port.name)]


def make_program(sim: Simulation, client: Client, trust: Trust) -> Program:
    """Creates the Ingress controller component."""
    return Program(sim, client, trust, [(IngressController, "nginx-ingress-controller")])


async def _wait_for_lost_connection(reply: Reply) -> None:
    try:
        await asyncio.sleep(CONNECT_SECONDS)
    except asyncio.CancelledError as error:  # The client has stopped waiting.
        attach_reply(error, reply)
        raise
