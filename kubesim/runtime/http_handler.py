"""Handles one HTTP request to a container, from any client: waits for the response, counts it and logs it."""

from contextlib import closing

from kubesim.containers.http_message import NOTICE_HEADER, HttpAnswer, HttpRequest
from kubesim.containers.sockets import Sockets
from kubesim.containers.web_servers import Page, Response, answer_of
from kubesim.runtime.cri import Container
from kubesim.runtime.program_runner import run_program
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock


def page_for(page: Page, *, tls: bool) -> Page | None:
    """The handler for a client with or without TLS; None if the client uses TLS and the port does not."""
    if tls:
        return page if page.tls is not None else None
    if page.tls is None or (to_plain := page.tls.to_plain) is None:
        return page
    return Page(lambda _request, _hostname: to_plain, page.log_line)


def begin_response(runtime: RuntimeService, container: Container, page: Page, request: HttpRequest) -> Response:
    """Passes a request to a server. If the result is not a response yet, `finish_response` waits for it."""
    return page.answer(request, runtime.running_container(container).bare.hostname)


async def finish_response(
    clock: Clock, runtime: RuntimeService, container: Container, response: Response, sockets: Sockets
) -> HttpAnswer | None:
    """Runs the server until it responds; None if it exits first or never responds."""
    if isinstance(response, HttpAnswer):
        return response
    with closing(response):
        return await run_program(clock, runtime, container, response, sockets)


async def answer_http(
    clock: Clock, runtime: RuntimeService, container: Container, page: Page, request: HttpRequest, sockets: Sockets,
    *, port: int, probing: bool = False, makes_calls: bool = True,
) -> HttpAnswer | None:  # fmt: skip
    """Returns the response; None if the program exited first. A packet trace (`probing`) is not counted."""
    response = begin_response(runtime, container, page, request)
    if makes_calls and container.makes_calls:
        response = _with_calls(clock, runtime, container, request, port, response)
    answer = await finish_response(clock, runtime, container, response, sockets)
    if probing or answer is None:
        return answer
    page.answered()
    inside = runtime.running_container(container)
    if line := page.log_line(request, answer, clock.unix_ns()):
        inside.log_request(line.encode())
    if notice := answer.headers.get(NOTICE_HEADER):
        inside.log_notice(notice)
    return answer


def _with_calls(
    clock: Clock, runtime: RuntimeService, container: Container, request: HttpRequest, port: int, response: Response
) -> Response:
    """Puts the calls for a request before its response."""
    from kubesim.containers.calls import after_calls

    age_seconds = (clock.now_ns() - container.started_ns) / NANOSECONDS_PER_SECOND
    answer = answer_of(container.behaviour.http, request.path, port, age_seconds, container.requests + 1)
    calls = container.calls if answer is None or answer.calls is None else answer.calls
    inside = runtime.running_container(container)
    return after_calls(calls, response, inside.files, inside.environment or inside.bare) if calls else response
