"""Sends the requests of a recording to a simulated API server, through its HTTP layer but without sockets."""

import copy
import json
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import parse_qs

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http.api import ResourceHandler, call_for, with_body
from kubesim.apiserver.http.paths import parse_path
from kubesim.apiserver.http.warning_headers import warning_headers
from kubesim.cluster import ADMIN, SimCluster
from kubesim.sim import run
from kubesim_fidelity.api.normalization import normalize
from kubesim_fidelity.api.recording import REMOVE, Case, Outcome, RecordedRequest, Recording, RecordingError

CONTENT_TYPES = {
    "": "application/json",
    "merge": MERGE_PATCH,
    "json": JSON_PATCH,
    "strategic": STRATEGIC_MERGE_PATCH,
    "apply": APPLY_PATCH,
}
HEADERS = {"User-Agent": "differential", "Accept": "application/json"}  # The agent is the recorded field manager.
ONLY_API_SERVER = ("scheduler", "controller-manager", "kubelet", "proxy")


class RawResponse(NamedTuple):
    """A response before normalization."""

    code: int
    body: dict[str, Any]
    warnings: Sequence[str] = ()


Sender = Callable[[RecordedRequest], Awaitable[RawResponse]]


def play(recording: Recording) -> list[Outcome]:
    """Returns kubesim's outcome for each case, in order."""
    return run(partial(_play, recording))


async def _play(recording: Recording) -> list[Outcome]:
    async with SimCluster(0, seed=1, without=ONLY_API_SERVER, default_storage=False) as cluster:
        sender = partial(_send_or_fail, cluster.apiservers[0])
        await create_fixtures(sender, recording)
        return [await play_case(sender, case) for case in recording.cases]


async def create_fixtures(sender: Sender, recording: Recording) -> None:
    """Raises RecordingError if the server rejects one."""
    for request in recording.fixtures:
        response = await sender(request)
        if response.code >= 300:
            raise RecordingError(f"cannot create the fixture {request.path}: {response.body['message']}")


async def play_case(sender: Sender, case: Case) -> Outcome:
    """Returns a server's outcome for one case."""
    request = case.request
    if request.method == "PUT":
        stored = await sender(RecordedRequest("GET", request.path.partition("?")[0]))
        for path, value in case.edits:
            edit(stored.body, path, value)
        request = RecordedRequest("PUT", request.path, stored.body)
    return normalize(case, *await sender(request))


async def _send_or_fail(server: ApiServer, request: RecordedRequest) -> RawResponse:
    try:
        return await send(server, request)
    except Exception as error:  # The HTTP server also responds with a 500, and one bug must not hide the others.
        return RawResponse(500, {"message": f"unexpected error in kubesim: {error!r}"})


async def send(server: ApiServer, request: RecordedRequest) -> RawResponse:
    """Sends one request as the cluster administrator."""
    path, _, query_text = request.path.partition("?")
    target = parse_path(path, server.catalogue.find)
    if target is None:
        return RawResponse(404, {"message": f"{path} is not served"})
    query = parse_qs(query_text, keep_blank_values=True)
    content_type = CONTENT_TYPES[request.patch]
    data = b"" if request.body is None else json.dumps(request.body, ensure_ascii=False).encode()
    try:
        call = call_for(request.method, target, query, HEADERS, content_type, ADMIN)
        response = await ResourceHandler(server).respond(with_body(call, data, content_type, query))
    except ApiError as error:
        return RawResponse(error.code, error.status(), list(warning_headers(error.warnings)))
    return RawResponse(response.code, json_codec.loads(response.body), list(warning_headers(response.warnings)))


def edit(node: Any, path: Sequence[str | int], value: Any) -> None:
    """Sets or removes the value at a path, and creates missing parents. Does nothing if the path does not fit."""
    step = path[0]
    rest = path[1:]
    fits = isinstance(node, list if isinstance(step, int) else dict)
    if not fits:
        return
    present = step < len(node) if isinstance(step, int) else step in node
    if value == REMOVE and not (rest and present):
        if present:
            del node[step]
        return
    if isinstance(step, int) and not present:
        step = len(node)
        node.append(None)
    if not rest:
        node[step] = copy.deepcopy(value)
        return
    if not present or node[step] is None:
        node[step] = [] if isinstance(rest[0], int) else {}
    edit(node[step], rest, value)
