"""Subcommands that call the API server with their Pod's ServiceAccount token.

`inclusterclient` polls /healthz and logs a digest of the token that it sent. `test-service-account-issuer-discovery`
verifies its token with the keys that the API server publishes.
"""

import base64
import json
from collections.abc import Generator
from hashlib import sha256

from kubesim.api.tokens import DISCOVERY, KEYS, is_signed_with, parse_token
from kubesim.api.traffic import ANSWERED, HttpCall
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import klog, log_line
from kubesim.containers.program import Effect, Program, Sleep
from kubesim.containers.shell.installers import PORT, SERVER, TOKEN
from kubesim.containers.shell.net_tools import dial
from kubesim.containers.shell.shell import Shell


def in_cluster_client(shell: Shell, flags: Flags) -> Program:
    """Requests /healthz every 30 seconds."""
    yield klog(shell, "main.go:63", "started")
    while True:
        yield Sleep(float(flags.number("poll-interval")))
        yield klog(shell, "main.go:83", "calling /healthz")
        token = shell.files.read(TOKEN)
        if token:
            digest = base64.urlsafe_b64encode(sha256(b"salt|Bearer " + token).digest()).rstrip(b"=").decode()
            yield klog(shell, "main.go:99", f"authz_header={digest}")
        else:
            yield klog(shell, "main.go:101", "authz_header=<empty>", "E")
        code, body = yield from _get(shell, "/healthz", (token or b"").decode())
        if code != 200:
            yield klog(shell, "main.go:86", "status=failed", "E")
            yield klog(shell, "main.go:87", f"error checking /healthz: {body.decode(errors='replace')}", "E")


def issuer_discovery(shell: Shell, flags: Flags) -> Program:
    """Exits with 0 if its token verifies against the issuer and keys that the API server publishes."""
    raw = (shell.files.read(flags.text("token-path")) or b"").decode()
    token = parse_token(raw)
    if token is None:
        yield log_line(shell, f"open {flags.text('token-path')}: no such token")
        return 1
    yield log_line(shell, "OK: Got token")
    yield log_line(shell, "validating with in-cluster discovery")
    claims = token.claims
    yield log_line(shell, f"OK: got issuer {claims['iss']}")
    credential = (shell.files.read(TOKEN) or b"").decode()  # The token under test has another audience.
    code, body = yield from _get(shell, DISCOVERY, credential)
    found = json.loads(body) if code == 200 else {}
    if found.get("issuer") != claims["iss"]:
        yield log_line(shell, f"failed to validate with in-cluster discovery: {code} {body.decode(errors='replace')}")
        return 1
    yield log_line(shell, f"OK: Constructed OIDC provider for issuer {claims['iss']}")
    code, body = yield from _get(shell, KEYS, credential)
    if code != 200 or not any(is_signed_with(token, key) for key in json.loads(body)["keys"]):
        yield log_line(shell, "failed to verify signature: failed to verify id token signature")
        return 1
    if flags.text("audience") not in claims["aud"]:
        yield log_line(shell, f'oidc: expected audience "{flags.text("audience")}" got {json.dumps(claims["aud"])}')
        return 1
    yield log_line(shell, "OK: Validated signature on JWT")
    yield log_line(shell, "OK: Got valid claims from token!")
    return 0


def _get(shell: Shell, path: str, token: str) -> Generator[Effect, bytes | None, tuple[int, bytes]]:
    """What the apiserver says: the code (0 if there is no answer) and the body."""
    call = HttpCall("GET", path, {"authorization": f"Bearer {token}", "accept": "application/json"}, tls=True)
    reply = yield from dial(shell, SERVER, PORT, data=call)
    return (reply.code, reply.body) if reply.outcome == ANSWERED else (0, reply.reason.encode())
