"""Handles one HTTP request to a container: serves or proxies it (nginx's `proxy_pass`), counts it and logs it."""

from __future__ import annotations

from kubesim.api.traffic import ANSWERED, HttpCall
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.nginx import error_page
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.shell.net_tools import parse_url
from kubesim.containers.sockets import Sockets
from kubesim.containers.web_servers import Page
from kubesim.runtime.cri import Container, Sandbox
from kubesim.runtime.program_runner import run_program
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import Clock

PATIENCE_SECONDS = 60.0


async def answer_http(
    clock: Clock, runtime: RuntimeService, container: Container, page: Page, request: HttpRequest, sockets: Sockets,
    *, probing: bool = False,
) -> HttpAnswer | None:  # fmt: skip
    """Returns the response; None if the program exited first. A probe (`probing`) is not counted."""
    sandbox = runtime.pod_status(container.pod_uid).sandbox()
    if page.program is not None:
        answer = await run_program(clock, runtime, container, page.program(request), sockets)
        if answer is None:
            return None
    else:
        answer = page.answer(request, sandbox.name if sandbox is not None else "")
        answer = await follow_proxy(sockets, sandbox, request, answer)
    if probing:
        return answer
    page.answered()
    if line := page.log_line(request, answer, clock.unix_ns()):
        runtime.running_container(container).log_request(line.encode())
    return answer


async def follow_proxy(
    sockets: Sockets, sandbox: Sandbox | None, request: HttpRequest, answer: HttpAnswer
) -> HttpAnswer:
    """Returns the response itself, or that of the upstream server it names."""
    url = parse_url(answer.upstream) if answer.upstream else None
    if not answer.upstream or sandbox is None:
        return answer
    if url is None:
        return error_page(502)
    wanted = Lookup(url.host, sandbox.ip, sandbox.namespace, PATIENCE_SECONDS)
    await sockets.perform(wanted)
    if wanted.found is None or not wanted.found.addresses:
        return error_page(502)
    headers = {**request.headers, "host": url.authority}
    call = HttpCall(request.method, url.path, headers, tls=url.scheme == "https", server_name=url.host)
    dial = Dial(sandbox.ip, wanted.found.addresses[0], url.port, data=call, seconds=PATIENCE_SECONDS)
    await sockets.perform(dial)
    reply = dial.reply
    if reply is None or reply.outcome != ANSWERED:
        return error_page(504 if reply is not None and reply.outcome == "lost" else 502)
    return HttpAnswer(reply.code, dict(reply.headers), reply.body)
