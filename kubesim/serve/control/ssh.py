"""Control API for `kubesim ssh`: a simulated shell on a node. It does not use SSH or leave the simulation.

GET nodes/NAME/ssh?command=…&tty=1 becomes a WebSocket with the channels of `kubectl exec`.
"""

import re

from aiohttp import web

from kubesim.api.errors import ForbiddenError
from kubesim.api.session import WrapSession, session_pair
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.apiserver.http.api import parse_query
from kubesim.apiserver.http.options import exec_options
from kubesim.apiserver.http.websocket import SESSIONS, Channels, serve_session, upgrade, wants_websocket
from kubesim.cluster import SimCluster
from kubesim.cluster.node_shell import run_shell
from kubesim.serve.control.nodes import machine_named
from kubesim.sim import Tasks

SHELL = re.compile("/kubesim/v1/nodes/([^/]+)/ssh")


async def serve_shell(
    http: web.BaseRequest, cluster: SimCluster, user: User, name: str, wrap_session: WrapSession
) -> web.StreamResponse:
    """Serves one shell, from the WebSocket upgrade until it exits. Raises ApiError if the node is unknown or off."""
    if MASTERS not in user.groups:
        raise ForbiddenError(f'User "{user.name}" cannot {http.method.lower()} path "{http.path}"')
    node = machine_named(cluster, name)
    if not wants_websocket(http):
        return web.json_response({})  # The client checks first, because a rejected upgrade has no message.
    options = exec_options(parse_query(http))
    async with Tasks(f"ssh/{name}") as tasks:
        theirs, ours = session_pair()
        socket = await upgrade(http, SESSIONS)
        tasks.spawn(run_shell(cluster, node, options.get("command") or ["sh"], ours, tty="tty" in options), "shell")
        await serve_session(Channels(socket), wrap_session(theirs), {"stdout": True}, tasks)
    return socket
