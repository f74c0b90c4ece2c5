"""nginx's `proxy_pass`: forwards a request over the Pod network. Upstream: ngx_http_proxy_module.c."""

from kubesim.api.traffic import ANSWERED, LOST, HttpCall
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.nginx import error_page
from kubesim.containers.program import HttpHandling
from kubesim.containers.shell.net_tools import connect, parse_url, resolve
from kubesim.containers.web_servers import Readable

TIMEOUT_SECONDS = 60.0


def proxy(request: HttpRequest, upstream: str, files: Readable, environment: ContainerEnvironment) -> HttpHandling:
    """Sends a request to the URL `upstream`, and returns the response."""
    url = parse_url(upstream)
    if url is None:
        return error_page(502)
    found = yield from resolve(files, environment, url.host, TIMEOUT_SECONDS)
    if not found.addresses:
        return error_page(502)
    url = url._replace(host=url.host.rstrip("."))
    headers = {**request.headers, "host": url.authority}
    call = HttpCall(request.method, url.path, headers, request.body, url.scheme == "https", url.host)
    reply = yield from connect(environment, found.addresses[0], url.port, data=call, seconds=TIMEOUT_SECONDS)
    if reply.outcome != ANSWERED:
        return error_page(504 if reply.outcome == LOST else 502)
    return HttpAnswer(reply.code, dict(reply.headers), reply.body)
