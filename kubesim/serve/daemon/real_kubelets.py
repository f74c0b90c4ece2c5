"""The apiserver's calls to real kubelets: logs, exec, attach, port-forward and `nodes/proxy`.

Only nodes that have joined (`join.py`) are called, on this machine and at their configured port, so a Node object
cannot redirect the API server. The kubelet must present the certificate that was issued for its name. Upstream:
pkg/kubelet/client, pkg/kubelet/server/server.go. Left out: proxies to Pods and Services on such nodes.
"""

import asyncio
import ssl

import aiohttp
import msgspec
from yarl import URL

from kubesim.api.http_requests import session_query
from kubesim.api.session import Session, session_pair
from kubesim.api.wire import ATTACH, EXEC, LOGS, POD_HTTP, PORT_FORWARD, KubeletCall, KubeletError
from kubesim.apiserver.kubelet_client import DIAL_SECONDS, DialError
from kubesim.apiserver.subresources.exec_attach import QUERY_NAMES
from kubesim.apiserver.subresources.log import KUBELET_QUERY_OPTIONS
from kubesim.client.http.sessions import (
    MESSAGE_BYTES_MAX,
    PROTOCOLS,
    copy_log,
    receive_output,
    receive_port_data,
    send_input,
)
from kubesim.serve.daemon.join import CONFIGURATION, HOST, KUBELET_PORT, folder_of
from kubesim.serve.daemon.kubelet_spdy import REFUSAL_BYTES_MAX, SpdyStreams
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import Tasks

Opened = asyncio.Future[Exception | None]  # Resolves to None once the connection is open, or to the error.


class _Configuration(msgspec.Struct, frozen=True):
    port: int = KUBELET_PORT


def request_of(call: KubeletCall) -> tuple[str, list[tuple[str, str]]]:
    """The path and query of a call, with the kubelet's parameter names."""
    options = call.options
    pod = f"{call.path}/{call.namespace}/{call.pod}"
    if not call.pod:
        return call.path.lstrip("/"), []
    if call.path == PORT_FORWARD:
        return pod, [("port", str(options["port"]))]
    if call.path == LOGS:
        given = {name: options[name] for name in KUBELET_QUERY_OPTIONS if options.get(name) not in (None, "")}
    else:
        given = {name: "1" for flag, name in QUERY_NAMES.items() if options.get(flag)}
        given["command"] = options.get("command") or ()
    return f"{pod}/{call.container}", session_query(given)


async def call_kubelet(profile: Profile, tasks: Tasks, node: str, call: KubeletCall) -> Session | None:
    """Opens a session with a node's real kubelet, served by one of `tasks`.

    Returns None if no such kubelet has joined.
    """
    path = folder_of(profile, node) / CONFIGURATION
    try:
        address = f"{HOST}:{msgspec.yaml.decode(path.read_bytes(), type=_Configuration).port}"
    except FileNotFoundError:
        return None
    except OSError, msgspec.DecodeError:
        raise DialError(f"the port of the kubelet cannot be read from {path}") from None
    if call.path == POD_HTTP:
        raise DialError("kubesim has no route to Pods on real nodes; use `kubectl port-forward`")
    ours, theirs = session_pair()
    if call.path == PORT_FORWARD and not call.options["port"]:
        return ours  # The API server is only testing the connection; a kubelet would log an error for port 0.
    files = certificates.files_of(profile.folder)
    context = ssl.create_default_context(cafile=files.authority)
    context.load_cert_chain(files.admin, files.admin_key)
    opened: Opened = asyncio.get_running_loop().create_future()
    task = tasks.spawn(_carry(context, node, address, call, theirs, opened), f"kubelet/{node}")
    try:
        async with asyncio.timeout(DIAL_SECONDS):
            error = await asyncio.shield(opened)
    except TimeoutError:
        raise DialError(f"dial tcp {address}: i/o timeout") from None
    finally:
        if not opened.done():
            task.cancel()
    if error is not None:
        raise error
    ours.head = theirs.head
    return ours


async def _carry(
    context: ssl.SSLContext, node: str, address: str, call: KubeletCall, session: Session, opened: Opened
) -> None:
    """Opens one connection and relays its data until it closes."""
    path, query = request_of(call)
    url = URL(f"https://{address}/{path}").with_query(query)
    connector = aiohttp.TCPConnector(ssl=context)
    try:
        async with aiohttp.ClientSession(connector=connector, timeout=aiohttp.ClientTimeout()) as pool:
            if not call.pod or call.path not in (ATTACH, EXEC, PORT_FORWARD):
                await _carry_answer(await pool.get(url, server_hostname=node, allow_redirects=False), session, opened)
                return
            forwards = call.path == PORT_FORWARD
            protocols = PROTOCOLS[:1] if call.options.get("stdin") else PROTOCOLS[forwards:]  # Only v5 can end input.
            try:
                socket = await pool.ws_connect(
                    url, protocols=protocols, server_hostname=node, max_msg_size=MESSAGE_BYTES_MAX
                )
            except aiohttp.WSServerHandshakeError:  # Nothing has run yet.
                if forwards:
                    raise
                await _carry_spdy(context, node, url, call, session, opened)
                return
            opened.set_result(None)
            await asyncio.gather(
                (receive_port_data if forwards else receive_output)(socket, session), send_input(socket, session)
            )
    except (aiohttp.ClientError, OSError, KubeletError) as error:
        if not opened.done():
            opened.set_result(_failure(address, error))
    finally:
        session.finish()


async def _carry_answer(response: aiohttp.ClientResponse, session: Session, opened: Opened) -> None:
    if response.status != 200:
        words = (await response.content.read(REFUSAL_BYTES_MAX)).decode(errors="replace")
        raise KubeletError(response.status, words.strip())
    session.head = {"code": 200, "headers": {"Content-Type": response.content_type}}
    session.incoming.listen(lambda frame: response.close() if frame is None else None)  # `logs -f` was ended.
    opened.set_result(None)
    await copy_log(response, session)


async def _carry_spdy(
    context: ssl.SSLContext, node: str, url: URL, call: KubeletCall, session: Session, opened: Opened
) -> None:
    reader, writer = await asyncio.open_connection(url.host, url.port, ssl=context, server_hostname=node)
    try:
        streams = SpdyStreams(reader, writer, session)
        await streams.open(url.authority, url.raw_path_qs, call.options)
        opened.set_result(None)
        await asyncio.gather(streams.ingest(), streams.say())
    finally:
        writer.close()


def _failure(address: str, error: Exception) -> Exception:
    if isinstance(error, KubeletError):
        return error
    if isinstance(error, aiohttp.WSServerHandshakeError):
        return KubeletError(error.status, f"the kubelet returned status {error.status}")
    if isinstance(error, aiohttp.ClientConnectorCertificateError):
        return DialError(f"tls: failed to verify certificate: {getattr(error.certificate_error, 'verify_message', '')}")
    is_refused = isinstance(error, aiohttp.ClientConnectorError) and not isinstance(error, aiohttp.ClientSSLError)
    return DialError(f"dial tcp {address}: {'connect: connection refused' if is_refused else error}")
