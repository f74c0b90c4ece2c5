"""A simulated nginx: parses its configuration and serves requests accordingly.

Supported directives: `listen` (also with `ssl`), `ssl_certificate`, `server_name`, `root`, `alias`, `index`,
`location`, `return`, `try_files`, `proxy_pass`, `add_header`, `default_type` and `include`. Others are ignored. A
syntax error or a missing certificate makes nginx exit.
Upstream: ngx_conf_file.c, ngx_http_core_module.c, ngx_http_ssl_module.c.
Not supported: `rewrite`, `if`, load balancing in `upstream` (the first server is used), caches, client certificates.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.limited import LimitedMatcher, matching_names
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.web_servers import NGINX_ERROR, NGINX_PAGE, REASONS, TYPES, Readable, Tls

MAIN = "/etc/nginx/nginx.conf"
FOLDER = "/etc/nginx/conf.d"
ROOT = "/usr/share/nginx/html"
DEFAULT_MAIN = """user  nginx;
worker_processes  auto;

events {
    worker_connections  1024;
}

http {
    default_type  application/octet-stream;
    include /etc/nginx/conf.d/*.conf;
}
"""
DEFAULT_SITE = """server {
    listen       %d;
    server_name  localhost;

    location / {
        root   /usr/share/nginx/html;
        index  index.html index.htm;
    }
}
"""
TOKEN = re.compile(r"""\s+|\#[^\n]*|(\{|\}|;)|"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|((?:\$\{\w+\}|[^\s;{}])+)""")
BLOCKS = ("events", "http", "server", "location", "upstream", "map", "types", "if", "stream", "geo", "limit_except")
INCLUDES_MAX = 20
FILLED_LENGTH_MAX = 1 << 20
SERVER = "nginx"
LOGS = "/var/log/nginx"
TEMPLATES = "/etc/nginx/templates"  # The entrypoint substitutes variables in these and writes them to FOLDER.


class ConfigurationError(Exception):
    """An invalid configuration, with nginx's error message."""


class Directive(NamedTuple):
    """A simple directive (`root /www;`) or a block directive (`location / { … }`)."""

    words: tuple[str, ...]
    block: tuple[Directive, ...] = ()
    place: str = ""  # FILE:LINE, for a block.

    def all(self, name: str) -> list[Directive]:
        """The child directives with this name."""
        return [each for each in self.block if each.words[0] == name]

    def value(self, name: str, otherwise: str = "") -> str:
        """The first argument of the last child directive with this name, or `otherwise`."""
        found = self.all(name)
        return found[-1].words[1] if found and len(found[-1].words) > 1 else otherwise


@lru_cache(maxsize=256)
def parse(text: str, path: str) -> tuple[Directive, ...]:
    """Parses a configuration file; raises ConfigurationError if it is invalid."""
    tokens: list[tuple[str, bool, int]] = []  # (text, whether it is punctuation, line)
    place = 0
    line = 1
    while place < len(text):
        match = TOKEN.match(text, place)
        if match is None:
            raise ConfigurationError(f'unexpected end of file, expecting ";" or "}}" in {path}:{line}')
        if match[0].strip() and not match[0].startswith("#"):
            word = match[1] or match[4] or unescape(match[2] or match[3] or "")
            tokens.append((word, bool(match[1]), line))
        line += match[0].count("\n")
        place = match.end()
    found, rest = _block(tokens, 0, path, line, is_top=True)
    assert rest == len(tokens), "all of it was read"
    return found


def unescape(text: str) -> str:
    """Resolves the escape sequences of a quoted word."""
    return re.sub(r"\\(.)", lambda match: {"n": "\n", "t": "\t", "r": "\r"}.get(match[1], match[1]), text)


def _block(
    tokens: Sequence[tuple[str, bool, int]], place: int, path: str, last: int, *, is_top: bool
) -> tuple[tuple[Directive, ...], int]:
    found: list[Directive] = []
    words: list[str] = []
    while place < len(tokens):
        text, is_sign, line = tokens[place]
        place += 1
        if not is_sign:
            words.append(text)
        elif text == "}":
            if words or is_top:
                raise ConfigurationError(f'unexpected "}}" in {path}:{line}')
            return tuple(found), place
        elif not words:
            raise ConfigurationError(f'unexpected "{text}" in {path}:{line}')
        elif text == "{":
            if words[0] not in BLOCKS:
                raise ConfigurationError(f'unexpected "{{" in {path}:{line}')
            block, place = _block(tokens, place, path, last, is_top=False)
            found.append(Directive(tuple(words), block, f"{path}:{line}"))
            words = []
        else:
            if words[0] in ("server", "location", "http", "events") and len(words) == 1:
                raise ConfigurationError(f'directive "{words[0]}" has no opening "{{" in {path}:{line}')
            found.append(Directive(tuple(words)))
            words = []
    if words or not is_top:
        raise ConfigurationError(f'unexpected end of file, expecting "}}" in {path}:{last}')
    return tuple(found), place


class Site(NamedTuple):
    """A `server` block with its ports and the enclosing `http` block."""

    server: Directive
    http: Directive
    ports: tuple[int, ...]
    tls_ports: tuple[int, ...] = ()

    @property
    def certificate_file(self) -> str:
        """The file with its certificates; "" if the configuration names none."""
        path = self.server.value("ssl_certificate", self.http.value("ssl_certificate"))
        return posixpath.join("/etc/nginx", path) if path else ""


def files_of_image(port: int) -> dict[str, bytes]:
    """The image's default files, with a site on the given port."""
    site = (DEFAULT_SITE % port).encode()
    return {
        f"{LOGS}/": b"",
        "/var/cache/nginx/": b"",
        MAIN: DEFAULT_MAIN.encode(),
        f"{FOLDER}/default.conf": site,
        f"{ROOT}/index.html": NGINX_PAGE.encode(),
    }


class Nginx:
    """One configuration, as read when nginx started."""

    def __init__(self, files: Readable, version: str = "", path: str = MAIN) -> None:
        self.texts: dict[str, str] = {}  # The content of each configuration file that was read.
        self._name = f"nginx/{version}" if version else SERVER
        self._files = files
        self._included = 0
        text = files.read(path)
        if text is None:
            raise ConfigurationError(f'open() "{path}" failed (2: No such file or directory)')
        main = Directive(("main",), self._read(text.decode(errors="replace"), path))
        servers = [(http, server) for http in main.all("http") for server in http.all("server")]
        self.sites = [
            Site(server, http, tuple(_ports(server)) or (80,), tuple(_ports(server, "ssl"))) for http, server in servers
        ]
        for site in self.sites:
            if site.tls_ports:
                self._check_certificate(site)

    @property
    def ports(self) -> tuple[int, ...]:
        """The ports that it listens on."""
        return tuple(dict.fromkeys(port for site in self.sites for port in site.ports))

    def _read(self, text: str, path: str) -> tuple[Directive, ...]:
        self.texts[path] = text
        return tuple(self._with_includes(parse(text, path)))

    def _with_includes(self, directives: Sequence[Directive]) -> Iterator[Directive]:
        for each in directives:
            if each.words[0] != "include" or len(each.words) < 2:
                yield each._replace(block=tuple(self._with_includes(each.block)))
                continue
            self._included += 1
            if self._included <= INCLUDES_MAX:
                for path, text in self._included_files(posixpath.join("/etc/nginx", each.words[1])):
                    yield from self._read(text, path)

    def _included_files(self, pattern: str) -> Iterator[tuple[str, str]]:
        folder, _, name = pattern.rpartition("/")
        for each in matching_names(name, list(self._files.entries(folder))):
            data = self._files.read(f"{folder}/{each}")
            if data is not None:
                yield f"{folder}/{each}", data.decode(errors="replace")

    def tls(self, port: int) -> Tls | None:
        """The TLS settings of a port; None if it serves plain HTTP."""
        if not any(port in site.tls_ports for site in self.sites):
            return None

        def certificates(server_name: str) -> str:
            site = self._site(server_name, port)
            return (self._files.read(site.certificate_file) or b"").decode(errors="replace") if site is not None else ""

        return Tls(certificates, error(400, more="The plain HTTP request was sent to HTTPS port"))

    def _check_certificate(self, site: Site) -> None:
        path = site.certificate_file
        if not path:
            words = f'no "ssl_certificate" is defined for the "listen ... ssl" directive in {site.server.place}'
            raise ConfigurationError(words)
        data = self._files.read(path)
        if data is None:
            words = (
                f"BIO_new_file() failed (SSL: error:80000002:system library::No such file or directory:calling "
                f"fopen({path}, r) error:10000080:BIO routines::no such file)"
            )
            raise ConfigurationError(f'cannot load certificate "{path}": {words}')
        if b"-----BEGIN" not in data:
            words = "PEM_read_bio_X509_AUX() failed (SSL: error:0480006C:PEM routines::no start line"
            raise ConfigurationError(f'cannot load certificate "{path}": {words}:Expecting: TRUSTED CERTIFICATE)')

    def _site(self, host: str, port: int) -> Site | None:
        """The server block with this name, or else the first one on the port."""
        sites = [site for site in self.sites if port in site.ports]
        named = [site for site in sites if any(host in each.words[1:] for each in site.server.all("server_name"))]
        return next(iter(named or sites), None)

    def answer(self, request: HttpRequest, hostname: str, port: int) -> HttpAnswer:
        """Handles a request on a port."""
        host = request.headers.get("host", "").partition(":")[0]
        site = self._site(host, port)
        if site is None:
            return error(404)
        path = request.path.partition("?")[0]
        values = {
            "hostname": hostname, "host": host, "uri": path, "request_uri": request.path,
            "scheme": "https" if port in site.tls_ports else "http",
            "remote_addr": request.client, "server_port": str(port), "request_method": request.method,
            "server_name": site.server.value("server_name"), "nginx_version": self._name.partition("/")[2],
            **{f"http_{name.replace('-', '_')}": value for name, value in request.headers.items()},
        }  # fmt: skip
        found = _RequestHandler(self._files, site, request, values).at(path)
        if "off" in (site.http.value("server_tokens"), site.server.value("server_tokens")):
            return found
        body = found.body.replace(b"<hr><center>nginx<", f"<hr><center>{self._name}<".encode())
        return found._replace(headers={**found.headers, "Server": self._name}, body=body)


class _RequestHandler:
    """Handles one request to one site."""

    def __init__(self, files: Readable, site: Site, request: HttpRequest, values: dict[str, str]) -> None:
        self._files = files
        self._site = site
        self._request = request
        self._values = values

    def at(self, path: str, depth: int = 0) -> HttpAnswer:
        """The response for a path."""
        self._values["uri"] = path
        try:
            location = location_of(self._site.server.all("location"), path)
        except TooComplexError:
            return error(500)  # As nginx does at PCRE's match limit.
        scopes = [scope for scope in (location, self._site.server, self._site.http) if scope is not None]
        for scope in scopes[:-1]:
            for each in scope.all("return"):
                return self._returned(each.words[1:], scopes)
        if location is not None and (upstream := location.value("proxy_pass")):
            return HttpAnswer(0, {}, b"", self._upstream(upstream, location, path))
        if location is not None and location.all("stub_status"):
            return HttpAnswer(200, {"Server": SERVER, "Content-Type": "text/plain"}, b"Active connections: 1 \n")
        if self._request.method not in ("GET", "HEAD"):
            return error(405)
        root = next((value for scope in scopes if (value := scope.value("root"))), "html")
        root = posixpath.join("/etc/nginx", root)
        tries = location.all("try_files") if location is not None else []
        for name in tries[0].words[1:-1] if tries else ():
            tried = self._filled(name)
            if (found := self._file(root + tried, scopes)) is not None and found.code == 200:
                return found
        if tries:
            last = self._filled(tries[0].words[-1])
            if last.startswith("="):
                return error(int(last[1:]) if last[1:].isdigit() else 404)
            return self.at(last, depth + 1) if depth < 5 else error(500)
        if location is not None and (alias := location.value("alias")):
            return self._file(alias + path[len(location.words[-1]) :], scopes) or error(404)
        return self._file(root + path, scopes) or error(404)

    def _file(self, path: str, scopes: Sequence[Directive]) -> HttpAnswer | None:
        path = posixpath.normpath(path) + ("/" if path.endswith("/") else "")
        if self._files.is_directory(path.rstrip("/") or "/"):
            if not path.endswith("/"):
                return error(301, {"Location": f"{self._values['uri']}/"})
            indexes = next((each.words[1:] for scope in scopes for each in scope.all("index")), ("index.html",))
            for name in indexes:
                if (found := self._file(path + name, scopes)) is not None:
                    return found
            return error(403)
        data = self._files.read(path)
        if data is None:
            return None
        plain = next((value for scope in scopes if (value := scope.value("default_type"))), "text/plain")
        return HttpAnswer(200, self._headers(scopes, TYPES.get(path.rpartition(".")[2], plain)), data)

    def _headers(self, scopes: Sequence[Directive], content_type: str) -> dict[str, str]:
        added = next((found for scope in scopes if (found := scope.all("add_header"))), [])
        own = {each.words[1]: self._filled(each.words[2]) for each in added if len(each.words) > 2}
        return {"Server": SERVER, "Content-Type": content_type, **own}

    def _returned(self, words: Sequence[str], scopes: Sequence[Directive]) -> HttpAnswer:
        code = int(words[0]) if words and words[0].isdigit() else 302
        text = self._filled(words[-1]) if len(words) > 1 or code == 302 else ""
        if 300 <= code < 400:
            return error(code, {"Location": text})
        if not text and code != 200:
            return error(code)
        plain = next((value for scope in scopes if (value := scope.value("default_type"))), "text/plain")
        return HttpAnswer(code, self._headers(scopes, plain), text.encode())

    def _upstream(self, url: str, location: Directive, path: str) -> str:
        """The URL to which the request is proxied."""
        url = self._filled(url)
        scheme, _, rest = url.partition("://")
        host, slash, inside = rest.partition("/")
        for each in self._site.http.all("upstream"):
            if each.words[1:2] == (host,):
                host = each.value("server", host)
        prefix = location.words[-1]
        wanted = slash + inside + path[len(prefix) :] if slash and path.startswith(prefix) else path
        query = self._request.path.partition("?")
        return f"{scheme}://{host}{wanted}{query[1]}{query[2]}"

    def _filled(self, text: str) -> str:
        """Substitutes the variables in a text. Their total length is limited, since `try_files` can multiply it."""
        value_length = FILLED_LENGTH_MAX // max(1, text.count("$"))
        return re.sub(r"\$\{?(\w+)\}?", lambda match: self._values.get(match[1], "")[:value_length], text)


def location_of(locations: Sequence[Directive], path: str) -> Directive | None:
    """Selects the `location` for a path: exact match, then regular expression, then longest prefix."""
    best: Directive | None = None
    for each in locations:
        sign, prefix = (each.words[1], each.words[-1]) if len(each.words) > 2 else ("", each.words[-1])
        if sign == "=" and path == prefix:
            return each
        if sign in ("", "^~") and path.startswith(prefix) and (best is None or len(prefix) > len(best.words[-1])):
            best = each
    if best is not None and best.words[1] == "^~":
        return best
    matcher = LimitedMatcher()
    for each in locations:
        if each.words[1] in ("~", "~*") and _matches_path(matcher, each, path):
            return each
    return best


def _matches_path(matcher: LimitedMatcher, location: Directive, path: str) -> bool:
    try:
        return matcher.contains(location.words[-1], path, flags="i" if location.words[1] == "~*" else "")
    except PatternError:
        return False


def _ports(server: Directive, parameter: str = "") -> Iterator[int]:
    """The ports of a server's `listen` directives; with `parameter`, only of those that have it."""
    for each in server.all("listen"):
        if parameter and parameter not in each.words:
            continue
        number = each.words[1].rpartition(":")[2] if len(each.words) > 1 else ""
        yield int(number) if number.isdigit() else 80


def error(code: int, headers: Mapping[str, str] | None = None, *, more: str = "") -> HttpAnswer:
    """The default error page for a status code; `more` replaces the title and adds a second line."""
    text = NGINX_ERROR.format(code=code, reason=REASONS.get(code, ""))
    if more:
        text = text.replace(REASONS[code], more, 1).replace("<hr>", f"<center>{more}</center>\r\n<hr>")
    return HttpAnswer(code, {"Server": SERVER, "Content-Type": "text/html", **(headers or {})}, text.encode())
