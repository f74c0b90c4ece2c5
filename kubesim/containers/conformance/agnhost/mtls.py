"""`mtlsserver` and `mtlsclient`: two programs that authenticate each other with Pod certificates.

The client requests a URL every 10 seconds. The server responds with the SPIFFE identity in the client's certificate.
Left out: key usages, and the details of why the server rejects a certificate.
"""

from collections.abc import Generator

from kubesim.api.certificates import go_problem, has_cryptography, loaded, openssl_problem, uris_of
from kubesim.api.key_pair import key_pair_error
from kubesim.api.pem import pem_blocks, pem_encode
from kubesim.api.traffic import HttpCall
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import DialError, klog, log_line, path_of, send, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import ERR, Effect, HttpHandling, Program, ServeHttp, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import REASONS, Url, parse_url
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import now

SERVER_FLAGS = {"listen": "", "server-creds": "", "spiffe-trust-bundle": ""}
CLIENT_FLAGS = {"fetch-url": "", "server-trust-bundle": "", "client-cred-bundle": ""}
POLL_SECONDS = 10.0
UNAUTHENTICATED = text("SPIFFE client certificate authentication required\n", 401)


class MtlsError(Exception):
    """A step has failed; the message is agnhost's."""


def mtls_server(shell: Shell, flags: Flags) -> Program:
    """Serves /spiffe-echo with the certificate that it has read at its start."""
    if not all(map(flags.text, SERVER_FLAGS)):
        return (yield from _fail("missing required flags"))
    host, _, port = flags.text("listen").rpartition(":")
    if not port.isdecimal():
        raise NotSimulatedError("--listen without a port number", "Use ADDRESS:PORT.")
    try:
        chain = _load_server_certificate(shell, flags)
    except MtlsError as error:
        return (yield from _fail(f"error while serving: {error}"))

    def answer(request: HttpRequest) -> HttpHandling:
        if path_of(request) != "/spiffe-echo":
            return text("404 page not found\n", 404)
        if request.method not in ("GET", "HEAD"):
            return text("Method Not Allowed\n", 405)
        return (yield from _spiffe_echo(shell, flags, request.client_certificates))

    yield ServeHttp(int(port), answer, True, chain, "" if host == "0.0.0.0" else host)
    yield Sleep(None)
    return 0


def _load_server_certificate(shell: Shell, flags: Flags) -> str:
    if not _certificates(_read(shell, flags.text("spiffe-trust-bundle"), "while reading SPIFFE trust anchors")):
        raise MtlsError("failed to append client certs from PEM")
    credentials = _read(shell, flags.text("server-creds"), "while loading server key pair")
    if error := key_pair_error(credentials, credentials):
        raise MtlsError(f"while loading server key pair: {error}")
    return _certificates(credentials)


def _spiffe_echo(shell: Shell, flags: Flags, chain: str) -> HttpHandling:
    if not loaded(chain):
        return UNAUTHENTICATED
    roots = _certificates(shell.files.read(flags.text("spiffe-trust-bundle")) or b"")
    if problem := openssl_problem(chain, roots, now(shell)):
        yield log_line(shell, f"Error while verifying SPIFFE client certificate: {problem}")
        return UNAUTHENTICATED
    uris = uris_of(loaded(chain)[0])
    if len(uris) != 1:
        yield log_line(shell, f"SPIFFE client certificate did not have 1 URI SAN, count: {len(uris)}")
        return text("Malformed SPIFFE certificate\n", 401)
    return text(f"Client Identity: {uris[0]}")


def mtls_client(shell: Shell, flags: Flags) -> Program:
    """Logs each response. It reads its files again for each request."""
    if not all(map(flags.text, CLIENT_FLAGS)):
        return (yield from _fail("missing required flags"))
    url = parse_url(flags.text("fetch-url"))
    if url is None or url.scheme != "https":
        raise NotSimulatedError("--fetch-url without https", "Use https://HOST/PATH.")
    while True:
        yield Sleep(POLL_SECONDS)
        try:
            body = yield from _poll_once(shell, flags, url)
        except MtlsError as error:
            yield klog(shell, "client.go:71", f"while sending requests to the server: {error}", "E")
        else:
            yield log_line(shell, f"Got response body: {body}")


def _poll_once(shell: Shell, flags: Flags, url: Url) -> Generator[Effect, bytes | None, str]:
    roots = _certificates(_read(shell, flags.text("server-trust-bundle"), "while reading service trust bundle"))
    credentials = _read(shell, flags.text("client-cred-bundle"), "while reading client credential bundle")
    if not any(block.type == "PRIVATE KEY" for block in pem_blocks(credentials)):
        raise MtlsError("client credential bundle had no private key")
    chain = _certificates(credentials)
    if not chain:
        raise MtlsError("client credential bundle had no certificates")
    request = f'while getting URL: Get "{flags.text("fetch-url")}"'
    if key_pair_error(credentials, credentials):  # The handshake proves that the client has the certificate's key.
        raise MtlsError(f"{request}: remote error: tls: error decrypting message")
    moment = now(shell)
    call = HttpCall(
        path=url.path,
        headers={"host": url.authority, "user-agent": "Go-http-client/1.1"},
        tls=True,
        server_name=url.host,
        check=lambda presented: go_problem(presented, roots, url.host, moment),
        client_certificates=chain,
    )
    try:
        reply = yield from send(shell, url.host, url.port, call)
    except DialError as error:
        raise MtlsError(f"{request}: {error}") from None
    if not 200 <= reply.code < 300:
        raise MtlsError(f'non-2xx status {reply.code} "{reply.code} {REASONS.get(reply.code, "")}"')
    return reply.body.decode(errors="replace")


def _read(shell: Shell, path: str, step: str) -> bytes:
    if not has_cryptography():
        raise NotSimulatedError("mutual TLS in the browser version")
    content = shell.files.read(path)
    if content is None:
        raise MtlsError(f"{step}: open {path}: no such file or directory")
    return content


def _certificates(pem: bytes) -> str:
    """The certificates in a file, without its key."""
    blocks = (block for block in pem_blocks(pem) if block.type == "CERTIFICATE")
    return b"".join(pem_encode(block.type, block.content) for block in blocks).decode()


def _fail(message: str) -> Program:
    yield Write(ERR, f"Error: {message}\n".encode())
    return 1
