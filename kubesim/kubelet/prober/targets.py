"""Resolves the command, port and URL of a probe. Lifecycle hooks use the same ports and URLs.

Upstream: pkg/probe/util.go, pkg/probe/http/request.go and pkg/kubelet/container/helpers.go.
"""

from collections.abc import Sequence

from kubesim.api.views import ContainerPort, HTTPGetAction
from kubesim.kubelet.container.container_environment import expand_variables
from kubesim.runtime.cri import Container


def expand_container_command_only_static(command: Sequence[str], container: Container) -> tuple[str, ...]:
    """Expands `$(NAME)` with the literal values in `env`. As upstream, a variable with `valueFrom` is empty."""
    env = container.spec.env if container.spec is not None else ()
    values = {variable.name: variable.value or "" for variable in env}
    return tuple(expand_variables(word, values) if "$" in word else word for word in command)


def format_url(action: HTTPGetAction, address: str, port: str) -> str:
    """The URL of an HTTP probe or hook, for a Pod with this IP address."""
    host = f"[{action.host}]" if ":" in action.host else action.host
    return f"{(action.scheme or 'HTTP').lower()}://{host or address}:{port}{request_path(action)}"


def request_path(action: HTTPGetAction) -> str:
    """The path of an HTTP probe or hook. If `path` is a whole URL, its scheme and host are ignored."""
    path = action.path
    if path.startswith(("http://", "https://")):
        path = path.partition("://")[2].partition("/")[2]
    return "/" + path.lstrip("/")


def resolve_container_port(port: int | str | None, ports: Sequence[ContainerPort]) -> int | str | None:
    """Resolves a named port to its number. Any other value is returned unchanged."""
    if isinstance(port, int):
        return port
    return next((known.container_port for known in ports if known.name == port), port)
