"""A simulated `curl` with the options, messages and exit codes that lessons use.

Upstream: curl 8.17 with OpenSSL. Not supported: HTTP/2, proxies, cookies, client certificates, file uploads.
"""

import re
from base64 import b64encode
from collections.abc import Generator, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from kubesim.api.certificates import (
    VERIFY_CODES,
    curl_name_problem,
    is_ip,
    openssl_problem,
    openssl_summary,
)
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, Addresses, HttpCall, Reply
from kubesim.containers.program import ERR, OUT, Effect, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import REASONS, Url, dial, location_of, look_up, parse_url, seconds_of
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import ignore_options
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import date_of

AGENT = "curl/8.17.0"
REDIRECTS = (301, 302, 303, 307, 308)
REDIRECTS_MAX = 50
URL_RANGE = re.compile(r"\[\w+-\w+\]|\{[^{},]*,")
METER = (
    "  % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current\n"
    "                                 Dload  Upload   Total   Spent    Left  Speed\n"
)
UNTRUSTED_HELP = (
    "\nMore details here: https://curl.se/docs/sslcerts.html\n\n"
    "curl failed to verify the legitimacy of the server and therefore could not\n"
    "establish a secure connection to it. To learn more about this situation and\nhow to fix it, please visit the "
    "webpage mentioned above."
)
NO_TLS_WORDS = "TLS connect error: error:0A0000C6:SSL routines::packet length too long"


@dataclass
class Transfer:
    """The result of fetching one URL."""

    url: Url
    call: HttpCall = field(default_factory=HttpCall)
    address: str = ""
    reply: Reply | None = None
    error: str = ""
    code: int = 0
    seconds: float = 0.0
    redirects: int = 0


def curl(shell: Shell, words: Sequence[str]) -> Program:
    """Fetches URLs."""
    if words[:1] in (["--version"], ["-V"]):
        yield Write(OUT, b"curl 8.17.0 (x86_64-pc-linux-gnu)\nProtocols: http https\n")
        return 0
    options = parse_options(words)
    if options.problem:
        yield Write(ERR, f"curl: {options.problem}\ncurl: try 'curl --help' for more information\n".encode())
        return 2
    if not options.urls:
        yield Write(ERR, b"curl: (2) no URL specified\ncurl: try 'curl --help' for more information\n")
        return 2
    ignore_options(shell, "curl", options.values, "cert", "interface", "referer")
    code = 0
    for text in options.urls:
        url = parse_url(text)
        if url is None:
            yield from _complain(options, "(3) URL rejected: Malformed input to a URL function")
            code = 3
            continue
        if url.scheme not in ("http", "https"):
            raise NotSimulatedError(f"the protocol {url.scheme}")
        if "@" in url.host:
            raise NotSimulatedError("a user in the URL", "Use --user.")
        if "globoff" not in options.flags and URL_RANGE.search(text):
            shell.notice("curl: a range or list in a URL", "one request is sent")
        transfer = yield from _with_retries(shell, options, url)
        code = yield from _show(shell, options, transfer)
    return code


# -- the transfer -----------------------------------------------------------------------------------------


def _with_retries(shell: Shell, options: Options, url: Url) -> Generator[Effect, bytes | None, Transfer]:
    """--retry: retries transient failures after 1, 2, 4 … seconds."""
    left = int(float(options.values.get("retry", 0)))
    pause = float(options.values.get("retry-delay", 0))
    delay = pause or 1.0
    last_ns = shell.unix_ns() + 1e9 * (float(options.values.get("retry-max-time", 0)) or float("inf"))
    while True:
        transfer = yield from _follow(shell, options, url)
        status = transfer.reply.code if transfer.reply is not None and not transfer.code else 0
        passes = transfer.code == 28 or status in (408, 429, 500, 502, 503, 504)
        passes = passes or (transfer.code == 7 and "retry-connrefused" in options.flags)
        left *= shell.unix_ns() < last_ns
        if not left or not (passes or (transfer.code and "retry-all-errors" in options.flags)):
            return transfer
        if "silent" not in options.flags:
            why = "timeout" if transfer.code == 28 else "HTTP error" if status else transfer.error.split(")")[0]
            yield Write(ERR, f"Warning: Problem: {why}. Will retry in {delay:g} second{'s' * (delay != 1)}. {left} retr"
                             f"{'ies' if left > 1 else 'y'} left.\n".encode())  # fmt: skip
        yield Sleep(delay)
        left = left - 1
        delay = pause or delay * 2


def _follow(shell: Shell, options: Options, url: Url) -> Generator[Effect, bytes | None, Transfer]:
    """Performs one transfer, following redirects with -L."""
    started = shell.unix_ns()
    redirects = 0
    while True:
        transfer = yield from _transfer(shell, options, url, started)
        transfer.redirects = redirects
        reply = transfer.reply
        target = location_of(reply) if reply is not None else ""
        if "location" not in options.flags or not target or reply is None or reply.code not in REDIRECTS:
            return transfer
        if "verbose" in options.flags:
            yield from _verbose(shell, transfer)
        following = parse_url(target if "://" in target else f"{url.scheme}://{url.authority}{target}")
        redirects += 1
        if following is None or redirects > REDIRECTS_MAX:
            transfer.code = 47
            transfer.error = f"Maximum ({REDIRECTS_MAX}) redirects followed"
            return transfer
        url = following


def _transfer(shell: Shell, options: Options, url: Url, started: int) -> Generator[Effect, bytes | None, Transfer]:
    transfer = Transfer(url)
    limit = _limit(options)
    authorities = ""
    if "cacert" in options.values:
        data = shell.files.read(shell.path(options.values["cacert"]))
        if data is None:
            file = options.values["cacert"]
            transfer.code = 77
            transfer.error = f"error adding trust anchors from file: {file}"
            return transfer
        authorities = data.decode(errors="replace") or "none"
    found = _given(options, url)
    if found is None:
        found = yield from look_up(shell, url.host, limit)
    if not found.addresses:
        if found.reason == "timeout" and limit:
            transfer.code = 28
            transfer.error = f"Resolving timed out after {limit * 1000:.0f} milliseconds"
        else:
            transfer.code = 6
            transfer.error = f"Could not resolve host: {url.host}"
        return transfer
    begun = shell.unix_ns()
    transfer.address = found.addresses[0]
    transfer.call = _request(shell, options, url, authorities)
    reply = yield from dial(shell, found.addresses[0], url.port, data=transfer.call, seconds=limit)
    transfer.reply = reply
    transfer.seconds = (shell.unix_ns() - started) / NANOSECONDS_PER_SECOND
    _judge(transfer, options, (shell.unix_ns() - begun) // 1_000_000, limit)
    return transfer


def _limit(options: Options) -> float:
    limits = [float(options.values[name]) for name in ("max-time", "connect-timeout") if name in options.values]
    return min((limit for limit in limits if limit), default=0.0)


def _given(options: Options, url: Url) -> Addresses | None:
    """The addresses that --resolve specifies for a URL's host and port."""
    for each in reversed(options.resolve):
        host, port, addresses = (*each.lstrip("+").split(":", 2), "", "")[:3]
        if host.lower() in (url.host.lower(), "*") and port == str(url.port):
            return Addresses(tuple(address.strip("[]") for address in addresses.split(",")), url.host)
    return None


def _request(shell: Shell, options: Options, url: Url, authorities: str) -> HttpCall:
    headers = {"host": url.authority, "user-agent": options.values.get("user-agent", AGENT), "accept": "*/*"}
    body = "&".join(options.data).encode()
    if options.data:
        headers |= {"content-length": str(len(body)), "content-type": "application/x-www-form-urlencoded"}
    if "user" in options.values:
        headers["authorization"] = f"Basic {b64encode(options.values['user'].encode()).decode()}"
    for header in options.headers:
        name, _, value = header.partition(":")
        headers[name.strip().lower()] = value.strip()
    method = "POST" if options.data else "GET"
    if "head" in options.flags:
        method = "HEAD"
    now = _now(shell)

    def check(certificates: str) -> str:
        if problem := openssl_problem(certificates, authorities, now):
            return f"SSL certificate problem: {problem}"
        return curl_name_problem(certificates, url.host)

    return HttpCall(
        options.values.get("request", method), url.path, headers, body, tls=url.scheme == "https",
        server_name="" if is_ip(url.host) else url.host, check=None if "insecure" in options.flags else check,
    )  # fmt: skip


def _judge(transfer: Transfer, options: Options, milliseconds: int, limit: float) -> None:
    """The exit code and error message of a failed transfer."""
    reply = transfer.reply
    url = transfer.url
    assert reply is not None, "a missing reply was reported as an error"
    if reply.outcome in (ANSWERED, CONNECTED):
        if reply.outcome == CONNECTED:  # The server speaks neither HTTP nor TLS.
            transfer.code, transfer.error = (35, NO_TLS_WORDS) if transfer.call.tls else (52, "Empty reply from server")
        elif reply.code >= 400 and options.flags & {"fail", "fail-with-body"}:
            transfer.code = 22
            transfer.error = f"The requested URL returned error: {reply.code}"
    elif reply.outcome == NO_TLS:
        transfer.code = 35
        transfer.error = NO_TLS_WORDS
    elif reply.outcome == UNTRUSTED:
        transfer.code = 60
        transfer.error = f"{reply.reason}{UNTRUSTED_HELP}"
    elif reply.outcome == LOST and limit:
        transfer.code = 28
        transfer.error = f"Connection timed out after {limit * 1000:.0f} milliseconds"
    else:
        transfer.code = 28 if reply.outcome == LOST else 7
        transfer.error = (
            f"Failed to connect to {url.host} port {url.port} after {milliseconds} ms: Could not connect to server"
        )


# -- output -----------------------------------------------------------------------------------------------


def _show(shell: Shell, options: Options, transfer: Transfer) -> Program:
    reply = transfer.reply
    body = reply.body if reply is not None and reply.outcome == ANSWERED and not _hides(options, transfer) else b""
    target = options.values.get("output", "")
    if "remote-name" in options.flags:
        target = transfer.url.path.partition("?")[0].rpartition("/")[2] or "index.html"
    if "verbose" in options.flags:
        yield from _verbose(shell, transfer)
    quiet = options.flags & {"silent", "no-progress-meter"}
    if not quiet and (target or not shell.is_terminal):
        yield Write(ERR, _meter(len(body), failed=bool(transfer.code)).encode())
    if transfer.code:
        yield from _complain(options, f"({transfer.code}) {transfer.error}")
    if reply is not None and reply.outcome == ANSWERED and not _hides(options, transfer):
        head = _head(reply) if options.flags & {"include", "head"} else b""
        if dump := options.values.get("dump-header", ""):
            if dump == "-":
                yield Write(OUT, _head(reply))
            else:
                shell.files.write(shell.path(dump), _head(reply))
        body = b"" if "head" in options.flags else body
        if not target or target == "-":
            if head + body:
                yield Write(OUT, head + body)
        elif target != "/dev/null" and (problem := shell.files.write(shell.path(target), head + body)):
            yield from _complain(options, f"(23) Failure writing output to destination: {problem}")
            return 23
    if "write-out" in options.values:
        yield Write(OUT, _write_out(options.values["write-out"], transfer).encode())
    return transfer.code


def _verbose(shell: Shell, transfer: Transfer) -> Program:
    """Prints the output of -v: the connection, the certificate, and the request and response headers."""
    url = transfer.url
    call = transfer.call
    reply = transfer.reply
    if reply is None:
        yield Write(ERR, f"* {transfer.error}\n* closing connection #-1\n".encode())
        return 0
    where = f"{url.host}:{url.port}"
    lines = []
    if not is_ip(url.host):
        lines += [f"* Host {where} was resolved.", "* IPv6: (none)", f"* IPv4: {transfer.address}"]
    lines.append(f"*   Trying {transfer.address}:{url.port}...")
    if call.tls and reply.outcome in (ANSWERED, CONNECTED, UNTRUSTED, NO_TLS):
        lines += _tls_lines(shell, call, reply)
    if reply.outcome not in (ANSWERED, CONNECTED):
        lines += [f"* {transfer.error.partition(chr(10))[0]}", "* closing connection #0"]
        yield Write(ERR, "".join(f"{line}\n" for line in lines).encode())
        return 0
    ends = f"({transfer.address} port {url.port}) from {shell.environment.pod_ip} port 40000 "
    lines += [f"* Established connection to {url.host} {ends}", "* using HTTP/1.x"]
    lines += [
        f"> {call.method} {call.path} HTTP/1.1",
        *(f"> {name.title()}: {call.headers[name]}" for name in call.headers),
    ]
    lines += ["> ", "* Request completely sent off"]
    if reply.outcome == ANSWERED:
        lines.append(f"< HTTP/1.1 {reply.code} {REASONS.get(reply.code, '')}")
        lines += [*(f"< {name}: {value}" for name, value in reply.headers.items()), "< "]
        lines.append(f"* Connection #0 to host {where} left intact")
    yield Write(ERR, "".join(f"{line}\n" for line in lines).encode())
    return 0


def _tls_lines(shell: Shell, call: HttpCall, reply: Reply) -> list[str]:
    lines = ["* ALPN: curl offers h2,http/1.1", "* TLSv1.3 (OUT), TLS handshake, Client hello (1):"]
    if reply.outcome in (NO_TLS, UNTRUSTED):
        return lines
    lines += [f"* {line}" for line in openssl_summary(reply.certificates)]
    problem = openssl_problem(reply.certificates, "", _now(shell)) if call.check is None else ""
    if not problem:
        return [*lines, "* SSL certificate verified via OpenSSL."]
    words = f"SSL certificate OpenSSL verify result: {problem} ({VERIFY_CODES[problem]})"
    return [*lines, f"* {words}", "*  SSL certificate verification failed, continuing anyway!"]


def _now(shell: Shell) -> datetime:
    return date_of(shell.unix_ns())


def _hides(options: Options, transfer: Transfer) -> bool:
    """Whether the response is suppressed: -f hides HTTP errors, and nothing is read from an untrusted server."""
    return bool(transfer.code) and not (transfer.code == 22 and "fail-with-body" in options.flags)


def _complain(options: Options, words: str) -> Program:
    if "silent" not in options.flags or "show-error" in options.flags:
        yield Write(ERR, f"curl: {words}\n".encode())
    return 0


def _head(reply: Reply) -> bytes:
    lines = "".join(f"{name}: {value}\r\n" for name, value in reply.headers.items())
    return f"HTTP/1.1 {reply.code} {REASONS.get(reply.code, '')}\r\n{lines}\r\n".encode()


def _meter(size: int, *, failed: bool) -> str:
    """The progress meter, which is shown while the output goes to a pipe or a file."""
    idle = "  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0"
    if failed or not size:
        return f"{METER}\r{idle}\r{idle}\n"
    rate = f"{size * 1000 // 1024}k" if size * 1000 >= 100_000 else str(size * 1000)
    share = f"100 {size:>5}  100 {size:>5}    0     0 {rate:>6}      0 --:--:-- --:--:-- --:--:-- {rate:>5}"
    return f"{METER}\r{idle}\r{share}\n"


def _write_out(text: str, transfer: Transfer) -> str:
    reply = transfer.reply
    known = {
        "http_code": f"{reply.code if reply else 0:03d}",
        "response_code": f"{reply.code if reply else 0:03d}",
        "time_total": f"{transfer.seconds:.6f}",
        "remote_ip": reply.address if reply else "",
        "remote_port": str(reply.port if reply else 0),
        "size_download": str(len(reply.body) if reply else 0),
        "num_redirects": str(transfer.redirects),
        "exitcode": str(transfer.code),
        "errormsg": transfer.error,
        "url_effective": f"{transfer.url.scheme}://{transfer.url.authority}{transfer.url.path}",
    }
    if unknown := [name for name in re.findall(r"%\{(\w+)\}", text) if name not in known]:
        raise NotSimulatedError(f"the variable %{{{unknown[0]}}} of --write-out")
    for name, value in known.items():
        text = text.replace(f"%{{{name}}}", value)
    return text.replace("\\n", "\n").replace("\\t", "\t").replace("\\r", "\r")


# -- options ----------------------------------------------------------------------------------------------

FLAGS = {
    "s": "silent", "S": "show-error", "k": "insecure", "f": "fail", "i": "include", "I": "head", "L": "location",
    "v": "verbose", "O": "remote-name", "4": "ipv4", "N": "no-buffer", "g": "globoff", "j": "junk",
    "q": "disable",
}  # fmt: skip
VALUES = {
    "m": "max-time", "o": "output", "w": "write-out", "X": "request", "d": "data", "H": "header", "A": "user-agent",
    "u": "user", "e": "referer", "E": "cert", "D": "dump-header",
}  # fmt: skip
LONG_VALUES = {
    *VALUES.values(),
    "connect-timeout",
    "interface",
    "noproxy",
    "retry",
    "retry-delay",
    "retry-max-time",
    "resolve",
    "data-raw",
    "data-binary",
    "json",
    "url",
    "cacert",
    "cert",
    "key",
}
LONG_FLAGS = {*FLAGS.values(), "fail-with-body", "no-progress-meter", "compressed", "http1.1", "retry-connrefused",
              "retry-all-errors"}  # fmt: skip


@dataclass
class Options:
    """The parsed command line."""

    flags: set[str] = field(default_factory=set)
    values: dict[str, str] = field(default_factory=dict)
    headers: list[str] = field(default_factory=list)
    data: list[str] = field(default_factory=list)
    resolve: list[str] = field(default_factory=list)  # HOST:PORT:ADDRESS.
    urls: list[str] = field(default_factory=list)
    problem: str = ""


def parse_options(words: Sequence[str]) -> Options:
    """Parses the command line."""
    options = Options()
    queue = list(words)
    while queue and not options.problem:
        word = queue.pop(0)
        if word.startswith("--") and len(word) > 2:
            _long(options, word[2:], queue)
        elif word.startswith("-") and len(word) > 1:
            _short(options, word[1:], queue)
        else:
            options.urls.append(word)
    return options


def _long(options: Options, name: str, queue: list[str]) -> None:
    if name in LONG_FLAGS:
        options.flags.add(name)
    elif name not in LONG_VALUES:
        raise NotSimulatedError(f"the option --{name}")
    elif not queue:
        options.problem = f"option --{name}: requires parameter"
    else:
        _keep(options, name, queue.pop(0))


def _short(options: Options, letters: str, queue: list[str]) -> None:
    for place, letter in enumerate(letters):
        if letter in FLAGS:
            options.flags.add(FLAGS[letter])
        elif letter in VALUES:
            rest = letters[place + 1 :]
            if not rest and not queue:
                options.problem = f"option -{letter}: requires parameter"
            else:
                _keep(options, VALUES[letter], rest or queue.pop(0))
            return
        else:
            raise NotSimulatedError(f"the option -{letter}")


def _keep(options: Options, name: str, value: str) -> None:
    if name == "header":
        options.headers.append(value)
    elif name == "resolve":
        options.resolve.append(value)
    elif name in ("data", "data-raw", "data-binary", "json"):
        if value.startswith("@") and name != "data-raw":
            raise NotSimulatedError("reading the request body from a file", 'Use --data "$(cat FILE)".')
        options.data.append(value)
        if name == "json":
            options.headers.append("Content-Type: application/json")
    elif name == "url":
        options.urls.append(value)
    elif (
        name in ("max-time", "connect-timeout", "retry", "retry-delay", "retry-max-time") and seconds_of(value) is None
    ):
        options.problem = f"option {'-m' if name == 'max-time' else f'--{name}'}: expected a proper numerical parameter"
    else:
        options.values[name] = value
