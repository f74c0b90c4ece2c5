"""The client of the control API, authenticated as the administrator.

It uses plain `http.client`, because importing a larger library would take longer than the request.
"""

import http.client
import json
import ssl
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from kubesim.serve.errors import ServiceError, StoppedError
from kubesim.serve.profiles.profile import Profile

ANSWER_SECONDS_MAX = 60.0
PREFIX = "/kubesim/v1/"
NOTICE_CHANNEL = 5  # In the tunnel to a Service: what is not simulated in a response.
CLOCK_PAUSED = "The clock is paused, so a request to a server with latency gets no response until `kubesim resume`."
# In the browser version: the function that handles (method, path, body) instead of the background process.
IN_PROCESS: ContextVar[Callable[[str, str, Any], dict[str, Any]] | None] = ContextVar("in_process", default=None)


def ask(
    profile: Profile, method: str, path: str, body: dict[str, object] | None = None, *, patient: bool = False
) -> dict[str, Any]:
    """Sends one request to a profile's background process. Raises ServiceError if it fails, or if none is running.

    `path` is relative to the control API, or a Kubernetes API path if it starts with "/". `patient` disables the
    timeout.
    """
    if (answer_here := IN_PROCESS.get()) is not None:
        return answer_here(method, path, body or {})
    if profile.pid() is None:
        raise StoppedError(f'profile "{profile.name}" is not running; `kubesim start -p {profile.name}` starts it')
    try:
        context = admin_context(profile)
        settings = profile.settings()
        port = settings.port if path.startswith("/") else settings.control_port or settings.port
        connection = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=None if patient else ANSWER_SECONDS_MAX, context=context
        )
        try:
            content = json.dumps(body or {}) if method != "GET" else None
            address = path if path.startswith("/") else PREFIX + path
            connection.request(method, address, content, {"Content-Type": "application/json"})
            response = connection.getresponse()
            answer: dict[str, Any] = json.loads(response.read())
        finally:
            connection.close()
    except (OSError, http.client.HTTPException, ValueError) as error:
        if path.startswith("/") and isinstance(error, ConnectionRefusedError):
            raise ServiceError(
                f'the apiserver of profile "{profile.name}" is not running; `kubesim component start '
                f"apiserver -p {profile.name}` starts it"
            ) from None
        raise ServiceError(
            f'the background process of profile "{profile.name}" is not responding ({error}); `kubesim logs '
            f"-p {profile.name}` may show the cause"
        ) from None
    if response.status >= 400:
        raise ServiceError(str(answer.get("message", f"the background process returned HTTP {response.status}")))
    return answer


def admin_context(profile: Profile) -> ssl.SSLContext:
    """A TLS context that authenticates as the administrator of a profile's cluster."""
    folder = profile.folder
    context = ssl.create_default_context(cafile=str(folder / "ca.crt"))
    context.load_cert_chain(folder / "admin.crt", folder / "admin.key")
    return context
