"""Translates the recorded hop and reason of a request into a part of the figure and a few words."""

from kubesim.api.attempts import LISTENS_ON, NO_PROCESS, NO_SERVICE_PORT, QUEUE_FULL, STILL_STARTING
from kubesim.api.traffic import (
    AT_CALLER,
    AT_DNS,
    AT_EGRESS_POLICY,
    AT_INGRESS,
    AT_INGRESS_POLICY,
    AT_POD,
    AT_ROUTE,
    AT_SERVICE,
    LOST,
    NO_TLS,
    UNTRUSTED,
    RequestPath,
)
from kubesim.presentation.figures.request_path.request_log import OUTSIDE, Request
from kubesim.presentation.figures.request_path.views import End, Trail

LABEL_LENGTH_MAX = 14
ON_LOOPBACK = "only at 127.0.0.1"
INGRESS_REASONS = {"HTTP 404": "no rule matches", UNTRUSTED: "TLS error", NO_TLS: "TLS error"}


def trail_of(request: Request, to: str, balancer: str) -> Trail:
    """Describes a request to the destination `to`. `balancer` is the external IP that the figure shows."""
    path = request.path
    end, reason = _end_of(request) if path.port else _end_of_lookup(path)
    response = request.result.failure or (path.status if path.port else path.address)
    return Trail(
        end,
        _label(path, to),
        response,
        reason if request.result.failure else "",
        is_lost=path.status in (LOST, "timeout"),
        is_relayed=is_relayed(path),
        uses_dns=path.uses_dns,
        uses_balancer=bool(balancer) and path.address == balancer,
        node=request.node,
        rule=rule_key(path.rule, request.service) if path.ingress else "",
        service=request.service if path.service or end == "service" else "",
        pod=request.pod if end in ("policy", "pod") else "",
    )


def outcome_of(request: Request, trail: Trail) -> str:
    """Returns the outcome in words that need no drawing of the port or the policy."""
    path = request.path
    if not trail.reason:
        return trail.response
    if trail.end in ("egress", "policy"):
        return f"{trail.reason} by a NetworkPolicy"
    if open_ports(path) and trail.end != "dns":
        return f"refused at port {path.target_port or path.port}"
    words = f"DNS: {trail.reason}" if trail.end == "dns" else trail.reason
    return f"{words} (timeout)" if trail.is_lost else words


def _label(path: RequestPath, to: str) -> str:
    """An Ingress routes by the path, so a long host name must not displace it."""
    if not uses_ingress(path):
        return to
    url = f"{to}/" if path.path == "/" else to
    return url if len(url) <= LABEL_LENGTH_MAX else f"…{path.path}"


def is_relayed(path: RequestPath) -> bool:
    """Whether a request has reached a Pod, and has failed or timed out because of a call of that Pod."""
    return path.call is not None


def uses_ingress(path: RequestPath) -> bool:
    """Whether an ingress controller has handled a request."""
    return bool(path.ingress) or path.hop == AT_INGRESS


def rule_key(rule: str, service: str) -> str:
    """Identifies an Ingress rule in the figure."""
    return f"{rule} {service}"


def open_ports(path: RequestPath) -> str:
    """For a connection to a closed port, says where the Pod listens instead. Otherwise returns ""."""
    if path.hop != AT_POD:
        return ""
    if path.reason.endswith(ON_LOOPBACK):
        return "only localhost"
    if not path.reason.startswith(NO_PROCESS):
        return ""
    if path.reason.endswith(STILL_STARTING):
        return "still starting"
    ports = path.reason.partition(LISTENS_ON)[2].partition(" ")[2]
    return f"listens on {ports}" if ports else "no open port"


def _end_of_lookup(path: RequestPath) -> tuple[End, str]:
    if path.hop == AT_EGRESS_POLICY:
        return "egress", "DNS dropped"
    if path.hop == AT_DNS:
        return "dns", "unknown name" if path.status == "NXDOMAIN" else path.status
    return "dns", "no endpoints" if path.hop == AT_SERVICE else "no response"


def _end_of(request: Request) -> tuple[End, str]:
    path = request.path
    if path.hop == AT_EGRESS_POLICY:
        return "egress", "dropped"
    if path.hop == AT_CALLER:
        return "network", "endless calls"
    if path.hop == AT_INGRESS and not path.ingress:
        return "ingress", INGRESS_REASONS.get(path.status, "rejected")
    if path.hop == AT_INGRESS and (port := path.reason.partition(NO_SERVICE_PORT)[2]):
        return "service", f"no port {port}"
    if path.hop in (AT_INGRESS, AT_SERVICE):
        return "service", "no local endpoints" if "Local" in path.reason else "no endpoints"
    if request.pod and path.hop != AT_ROUTE:
        return ("policy", "dropped") if path.hop == AT_INGRESS_POLICY else ("pod", _reason_at_target(path))
    return _end_without_pod(request)


def _end_without_pod(request: Request) -> tuple[End, str]:
    path = request.path
    if path.service:
        return "service", "endpoint is gone" if path.hop in (AT_POD, AT_ROUTE) else "no response"
    if request.service and path.node != OUTSIDE:
        return "service", f"no rule for port {path.port}"
    if request.node:
        return "node", _reason_at_target(path)
    return "network", "no route" if path.hop == AT_ROUTE else _reason_at_target(path)


def _reason_at_target(path: RequestPath) -> str:
    if path.call is not None:
        return f"call to {path.call.host.partition('.')[0] if path.call.uses_dns else path.call.host} fails"
    if open_ports(path):
        return "port closed"
    if path.reason == QUEUE_FULL:
        return "queue full"
    return "no response" if path.status == LOST or path.hop != AT_POD else path.status
