"""The HTTP handlers that a container has from its image alone, or as an unknown program.

Every probe and every request needs one, so a container resolves that of each port once.
"""

from functools import cached_property

from kubesim.containers.container import Container
from kubesim.containers.http_message import HttpAnswer
from kubesim.containers.known_images import KnownImage
from kubesim.containers.listening import Listener
from kubesim.containers.unknown_program import UNKNOWN, with_notice
from kubesim.containers.web_servers import Page, Readable, Tls, combined, file_server, page_of_image

HTDOCS = "/usr/local/apache2/htdocs"
TLS_PORT = 443  # Known servers use TLS on this port, and on 8443 and similar ports.
KUBELET_PORT = 10250
PLAIN = {"Content-Type": "text/plain; charset=utf-8"}
GO_WANTS_TLS = HttpAnswer(400, PLAIN, b"Client sent an HTTP request to an HTTPS server.\n")


class ImagePages:
    """The handlers of one container. They read its files only when they respond."""

    def __init__(self, container: Container, files: Readable) -> None:
        self._container = container
        self._files = files
        self._by_port: dict[int, Page | None] = {}  # Without those that depend on the container's age.

    def page(self, listener: Listener, port: int, age_seconds: float) -> Page | None:
        """The handler of an open port; None if the container's `listener` does not serve HTTP."""
        if port in self._by_port:
            return self._by_port[port]
        known = listener.known or self._container.main.known
        found = self._resolve(known, listener, port, age_seconds)
        if known is None or all(not each.after_seconds and each.until_seconds is None for each in known.http):
            self._by_port[port] = found
        return found

    def _resolve(self, known: KnownImage | None, listener: Listener, port: int, age_seconds: float) -> Page | None:
        if known is None or known.is_base or not (known.ports or known.http):
            return self.unknown
        if known.serves == "httpd":
            return Page(file_server(self._files, HTDOCS, f"Apache/{known.version} (Unix)"), combined)
        found = page_of_image(known, self._container.environment or {}, port, age_seconds, self._count_response)
        if found is not None and port % 1000 == TLS_PORT:
            return found._replace(tls=Tls(lambda _: "", GO_WANTS_TLS))
        is_configured = port not in known.ports or port == KUBELET_PORT or bool(listener.words)  # Maybe for TLS.
        return found._replace(tls=self.unknown.tls) if found is not None and is_configured else found

    @cached_property
    def unknown(self) -> Page:
        """The handler of an unknown program. It serves HTTP and HTTPS, with a mounted certificate if there is one."""
        spec = self._container.spec
        mounts = spec.volume_mounts if spec is not None else ()

        def certificates(_: str) -> str:
            found = (self._files.read(f"{each.mount_path.rstrip('/')}/tls.crt") for each in mounts)
            return next((data.decode(errors="replace") for data in found if data), "")

        page = with_notice(spec.image) if spec is not None and self._container.explains_empty_log else UNKNOWN
        return page._replace(tls=Tls(certificates))

    def _count_response(self) -> int:
        self._container.http_responses += 1
        return self._container.http_responses
