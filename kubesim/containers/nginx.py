"""A simulated nginx: serves requests according to its configuration, which `nginx_config.py` parses.

Supported directives: `listen` (also with `ssl`), `ssl_certificate`, `server_name`, `root`, `alias`, `index`,
`location`, `return`, `try_files`, `proxy_pass`, `add_header`, `default_type`, `set` and `include`. `nginx_startup.py`
reports the others. A syntax error or a missing certificate makes nginx exit.
Upstream: ngx_http_core_module.c, ngx_http_ssl_module.c.
Not supported: `rewrite`, `if`, load balancing in `upstream` (the first server is used), caches, client certificates.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple
from urllib.parse import unquote

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.bind_addresses import is_loopback
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.nginx_config import PREFIX, ConfigurationError, ConfigurationReader, Directive
from kubesim.containers.web_servers import NGINX_ERROR, NGINX_PAGE, REASONS, TYPES, Readable, Tls

MAIN_CONFIG = "/etc/nginx/nginx.conf"
SITES_DIRECTORY = "/etc/nginx/conf.d"
TEMPLATES_DIRECTORY = "/etc/nginx/templates"  # The entrypoint expands these and writes them to SITES_DIRECTORY.
LOG_DIRECTORY = "/var/log/nginx"
DOCUMENT_ROOT = "/usr/share/nginx/html"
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
SERVER_HEADER = "nginx"
VARIABLE = re.compile(r"\$\{?(\w+)\}?")
VARIABLES = (
    "host", "hostname", "nginx_version", "remote_addr", "request_method", "request_uri", "scheme", "server_name",
    "server_port", "uri",
)  # fmt: skip
IP_ADDRESS = re.compile(r"[\d.]+")
EXPANDED_LENGTH_MAX = 1 << 20
INTERNAL_REDIRECTS_MAX = 5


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
        return posixpath.join(PREFIX, path) if path else ""

    @property
    def hides_version(self) -> bool:
        """Whether responses omit nginx's version."""
        return "off" in (self.http.value("server_tokens"), self.server.value("server_tokens"))

    def has_name(self, host: str) -> bool:
        """Whether a `server_name` directive lists this host."""
        return any(host in directive.words[1:] for directive in self.server.all("server_name"))


class Nginx:
    """A running nginx, with the configuration that it read at its start. Raises ConfigurationError if it is invalid."""

    def __init__(self, files: Readable, version: str = "", path: str = MAIN_CONFIG) -> None:
        self._files = files
        self._version = version
        self._last: tuple[object, HttpAnswer] | None = None
        reader = ConfigurationReader(files)
        self.main = reader.read(path)
        self.texts = reader.texts  # The content of each configuration file, for `nginx -T`.
        self.sites = [
            Site(server, http, tuple(_listen_ports(server)) or (80,), tuple(_listen_ports(server, "ssl")))
            for http in self.main.all("http")
            for server in http.all("server")
        ]
        for site in self.sites:
            if site.tls_ports:
                self._check_certificate(site)
        self.ports = tuple(dict.fromkeys(port for site in self.sites for port in site.ports))
        public = {port for site in self.sites for host, port in _listen_addresses(site.server) if not is_loopback(host)}
        named = {port for site in self.sites for _, port in _listen_addresses(site.server)}
        self.loopback_ports = named - public  # Only processes in its Pod can connect to these.
        self._tls_ports = {port for site in self.sites for port in site.tls_ports}

    def answer(self, request: HttpRequest, hostname: str, port: int) -> HttpAnswer:
        """Handles a request on a port. A probe repeats its request, so the last response is cached."""
        version = self._files.version
        key = (version, request, hostname, port)
        if version is None or self._last is None or self._last[0] != key:
            self._last = (key, self._handle(request, hostname, port))
        return self._last[1]

    def _handle(self, request: HttpRequest, hostname: str, port: int) -> HttpAnswer:
        host = request.headers.get("host", "").partition(":")[0]
        site = self._select_site(host, port)
        if site is None:
            return error_page(404)
        variables = {
            "hostname": hostname,
            "host": host,
            "request_uri": request.path,
            "scheme": "https" if port in site.tls_ports else "http",
            "remote_addr": request.client,
            "server_port": str(port),
            "request_method": request.method,
            "server_name": site.server.value("server_name"),
            "nginx_version": self._version,
            **{f"http_{name.replace('-', '_')}": value for name, value in request.headers.items()},
        }
        response = _RequestHandler(self._files, site, request, variables).handle(request.path.partition("?")[0])
        return response if site.hides_version else self._with_version(response)

    def tls(self, port: int) -> Tls | None:
        """The TLS settings of a port; None if it serves plain HTTP."""
        if port not in self._tls_ports:
            return None

        def certificates(server_name: str) -> str:
            site = self._select_site(server_name, port)
            if site is None:
                return ""
            return (self._files.read(site.certificate_file) or b"").decode(errors="replace")

        return Tls(certificates, error_page(400, explanation="The plain HTTP request was sent to HTTPS port"))

    def _select_site(self, host: str, port: int) -> Site | None:
        """The server block with this name, or else the first one on the port."""
        on_port = [site for site in self.sites if port in site.ports]
        named = [site for site in on_port if site.has_name(host)] if len(on_port) > 1 else []
        return next(iter(named or on_port), None)

    def _with_version(self, response: HttpAnswer) -> HttpAnswer:
        """Adds the version to the Server header, and to the footer of an error page."""
        name = f"nginx/{self._version}" if self._version else SERVER_HEADER
        body = response.body.replace(b"<hr><center>nginx<", f"<hr><center>{name}<".encode())
        return response._replace(headers={**response.headers, "Server": name}, body=body)

    def _check_certificate(self, site: Site) -> None:
        path = site.certificate_file
        if not path:
            message = f'no "ssl_certificate" is defined for the "listen ... ssl" directive in {site.server.position}'
            raise ConfigurationError(message)
        data = self._files.read(path)
        if data is None:
            message = (
                f"BIO_new_file() failed (SSL: error:80000002:system library::No such file or directory:calling "
                f"fopen({path}, r) error:10000080:BIO routines::no such file)"
            )
            raise ConfigurationError(f'cannot load certificate "{path}": {message}')
        if b"-----BEGIN" not in data:
            message = "PEM_read_bio_X509_AUX() failed (SSL: error:0480006C:PEM routines::no start line"
            raise ConfigurationError(f'cannot load certificate "{path}": {message}:Expecting: TRUSTED CERTIFICATE)')


class _RequestHandler:
    """Handles one request to one site."""

    def __init__(self, files: Readable, site: Site, request: HttpRequest, variables: dict[str, str]) -> None:
        self._files = files
        self._site = site
        self._request = request
        self._variables = variables
        self._scopes: list[Directive] = []  # The blocks that apply to the current path, innermost first.

    def handle(self, path: str, redirects: int = 0) -> HttpAnswer:
        """The response for a path. `redirects` counts the internal redirects by `try_files` that led to it."""
        self._variables["uri"] = path
        try:
            location = select_location(self._site.server.all("location"), path)
        except TooComplexError:
            return error_page(500)  # As nginx does at PCRE's match limit.
        self._scopes = [scope for scope in (location, self._site.server, self._site.http) if scope is not None]
        for scope in reversed(self._scopes):
            for directive in scope.block:
                if directive.words[0] == "set" and directive.words[2:]:
                    self._variables[directive.words[1][1:]] = self._expand(directive.words[2])
        for scope in self._scopes[:-1]:  # `return` is not allowed in `http`.
            if returns := scope.all("return"):
                return self._return(returns[0].words[1:])
        if location is not None:
            if url := location.value("proxy_pass"):
                return self._proxy_pass(url, location, path)
            if location.all("stub_status"):
                headers = {"Server": SERVER_HEADER, "Content-Type": "text/plain"}
                return HttpAnswer(200, headers, b"Active connections: 1 \n")
        return self._serve_static(location, path, redirects)

    def _serve_static(self, location: Directive | None, path: str, redirects: int) -> HttpAnswer:
        if self._request.method not in ("GET", "HEAD"):
            return error_page(405)
        root = posixpath.join(PREFIX, self._inherited_value("root", "html"))
        file_path = root + path
        if location is not None:
            if try_files := location.all("try_files"):
                return self._try_files(try_files[0], root, redirects)
            if alias := location.value("alias"):
                file_path = alias + path[len(location.words[-1]) :]
        return self._serve_file(file_path) or error_page(404)

    def _try_files(self, directive: Directive, root: str, redirects: int) -> HttpAnswer:
        """Serves the first file that exists. The last argument is the fallback: `=CODE`, or a path to redirect to."""
        for candidate in directive.words[1:-1]:
            response = self._serve_file(root + self._expand(candidate))
            if response is not None and response.code == 200:
                return response
        fallback = self._expand(directive.words[-1])
        if fallback.startswith("="):
            return error_page(int(fallback[1:]) if fallback[1:].isdigit() else 404)
        if redirects >= INTERNAL_REDIRECTS_MAX:
            return error_page(500)
        return self.handle(fallback, redirects + 1)

    def _serve_file(self, path: str) -> HttpAnswer | None:
        """The response for a file or directory; None if it does not exist."""
        path = posixpath.normpath(unquote(path)) + ("/" if path.endswith("/") else "")
        if self._files.is_directory(path.rstrip("/") or "/"):
            return self._serve_directory(path)
        data = self._files.read(path)
        if data is None:
            return None
        content_type = TYPES.get(path.rpartition(".")[2], self._default_type())
        return HttpAnswer(200, self._headers(content_type), data)

    def _serve_directory(self, path: str) -> HttpAnswer:
        if not path.endswith("/"):
            return error_page(301, {"Location": f"{self._variables['uri']}/"})
        indexes = self._inherited("index")
        for name in indexes[0].words[1:] if indexes else ("index.html",):
            if (response := self._serve_file(path + name)) is not None:
                return response
        return error_page(403)

    def _return(self, arguments: Sequence[str]) -> HttpAnswer:
        """The response of `return CODE [TEXT]`, `return CODE URL` or `return URL`."""
        code = int(arguments[0]) if arguments and arguments[0].isdigit() else 302
        text = self._expand(arguments[-1]) if len(arguments) > 1 or code == 302 else ""
        if 300 <= code < 400:
            return error_page(code, {"Location": text})
        if not text and code != 200:
            return error_page(code)
        return HttpAnswer(code, self._headers(self._default_type()), text.encode())

    def _proxy_pass(self, target: str, location: Directive, path: str) -> HttpAnswer:
        """Names the URL to which the caller sends the request, with `nginx_proxy.py`."""
        scheme, _, rest = self._expand(target).partition("://")
        authority, slash, base_path = rest.partition("/")
        host, colon, port = authority.partition(":")
        upstreams = [each for each in self._site.http.all("upstream") if each.words[1:2] == (authority,)]
        if upstreams:
            authority = upstreams[-1].value("server", authority)
        elif "$" in target.split("://")[-1].partition("/")[0] and not IP_ADDRESS.fullmatch(host):
            if not self._inherited("resolver"):
                return error_page(502)
            authority = f"{host.rstrip('.')}.{colon}{port}"  # A `resolver` does not use the search path.
        prefix = location.words[-1]
        if slash and "$" in target:  # With variables, a path in `proxy_pass` replaces the whole path.
            return HttpAnswer(0, {}, b"", f"{scheme}://{authority}/{base_path}")
        if slash and path.startswith(prefix):  # Without them, it replaces the location's prefix.
            path = f"/{base_path}{path.removeprefix(prefix)}"
        _, question_mark, query = self._request.path.partition("?")
        return HttpAnswer(0, {}, b"", f"{scheme}://{authority}{path}{question_mark}{query}")

    def _headers(self, content_type: str) -> dict[str, str]:
        headers = {"Server": SERVER_HEADER, "Content-Type": content_type}
        for directive in self._inherited("add_header"):
            if len(directive.words) > 2:
                headers[directive.words[1]] = self._expand(directive.words[2])
        return headers

    def _default_type(self) -> str:
        return self._inherited_value("default_type", "text/plain")

    def _inherited(self, name: str) -> list[Directive]:
        """The directives with this name in the innermost block that has any. They replace those of outer blocks."""
        for scope in self._scopes:
            if directives := scope.all(name):
                return directives
        return []

    def _inherited_value(self, name: str, default: str) -> str:
        for scope in self._scopes:
            if value := scope.value(name):
                return value
        return default

    def _expand(self, text: str) -> str:
        """Substitutes the variables in a text. Their total length is limited, since `try_files` can multiply it."""
        value_length_max = EXPANDED_LENGTH_MAX // max(1, text.count("$"))
        return VARIABLE.sub(lambda match: self._variables.get(match[1], "")[:value_length_max], text)


def select_location(locations: Sequence[Directive], path: str) -> Directive | None:
    """Selects the `location` for a path: exact match, then regular expression, then longest prefix."""
    longest: Directive | None = None
    for location in locations:
        modifier = location.words[1] if len(location.words) > 2 else ""
        prefix = location.words[-1]
        if modifier == "=" and path == prefix:
            return location
        is_longer = longest is None or len(prefix) > len(longest.words[-1])
        if modifier in ("", "^~") and path.startswith(prefix) and is_longer:
            longest = location
    if longest is not None and longest.words[1] == "^~":  # This modifier skips the regular expressions.
        return longest
    matcher = LimitedMatcher()
    for location in locations:
        if location.words[1] in ("~", "~*") and _matches_path(matcher, location, path):
            return location
    return longest


def _matches_path(matcher: LimitedMatcher, location: Directive, path: str) -> bool:
    try:
        return matcher.contains(location.words[-1], path, flags="i" if location.words[1] == "~*" else "")
    except PatternError:
        return False


def _listen_ports(server: Directive, parameter: str = "") -> Iterator[int]:
    """The ports of a server's `listen` directives; with `parameter`, only of those that have it."""
    return (port for _, port in _listen_addresses(server, parameter))


def _listen_addresses(server: Directive, parameter: str = "") -> Iterator[tuple[str, int]]:
    """The hosts and ports of a server's `listen` directives. The host "" stands for all addresses."""
    for listen in server.all("listen"):
        if parameter and parameter not in listen.words:
            continue
        address = "".join(listen.words[1:2])
        host, _, port = address.rpartition(":")
        yield (host, int(port)) if port.isdecimal() else (address, 80)


def error_page(code: int, headers: Mapping[str, str] | None = None, *, explanation: str = "") -> HttpAnswer:
    """The default page for a status code; `explanation` replaces the title and adds a second line."""
    text = NGINX_ERROR.format(code=code, reason=REASONS.get(code, ""))
    if explanation:
        text = text.replace(REASONS[code], explanation, 1).replace("<hr>", f"<center>{explanation}</center>\r\n<hr>")
    return HttpAnswer(code, {"Server": SERVER_HEADER, "Content-Type": "text/html", **(headers or {})}, text.encode())


def files_of_image(port: int) -> dict[str, bytes]:
    """The image's default files, with a site on the given port."""
    return {
        f"{LOG_DIRECTORY}/": b"",
        "/var/cache/nginx/": b"",
        MAIN_CONFIG: DEFAULT_MAIN.encode(),
        f"{SITES_DIRECTORY}/default.conf": (DEFAULT_SITE % port).encode(),
        f"{DOCUMENT_ROOT}/index.html": NGINX_PAGE.encode(),
    }
