"""The container defaults that Pods get, but templates do not. The kubelet sets them for static Pods.

Upstream: SetDefaults_Pod in pkg/apis/core/v1/defaults.go.
"""

from kubesim.api.stored import Object


def default_requests_from_limits(container: Object) -> Object:
    """Sets each missing request to its limit."""
    resources = container.get("resources") or {}
    limits = resources.get("limits") or {}
    requests = resources.get("requests") or {}
    if all(name in requests for name in limits):
        return container
    return {**container, "resources": {**resources, "requests": {**limits, **requests}}}


def default_host_network_ports(container: Object) -> Object:
    """Sets each missing host port to its container port."""
    ports = container.get("ports") or ()
    if all(port.get("hostPort") for port in ports):
        return container
    ports = [{**port, "hostPort": port.get("hostPort") or port.get("containerPort", 0)} for port in ports]
    return {**container, "ports": ports}
