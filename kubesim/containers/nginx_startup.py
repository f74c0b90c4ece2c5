"""What nginx does when it starts: it resolves its upstream servers. It also reports directives that are not simulated.

Upstream: ngx_http_upstream.c, ngx_http_upstream_round_robin.c.
"""

import re
from collections.abc import Generator, Iterator

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.image_programs import words
from kubesim.containers.nginx import VARIABLE, VARIABLES, Nginx
from kubesim.containers.nginx_config import Directive
from kubesim.containers.program import ERR, Effect, Write
from kubesim.containers.shell.net_tools import is_address, parse_url, resolve
from kubesim.containers.web_servers import Readable

SIMULATED = words(
    """add_header alias default_type http index listen location proxy_pass resolver return root server server_name
    server_tokens set ssl_certificate ssl_certificate_key stub_status try_files upstream"""
)
# These tune performance or logging, and do not change a response.
TUNING = re.compile(
    r"""access_log | charset | daemon | error_log | events | gzip\w* | keepalive\w* | log_\w+ | pid | send\w+ | tcp_\w+
    | types | user | worker_\w+ | \w+_(?:buffering|buffers?|buffer_size|hash_\w+|temp_path|timeout) | proxy_http_version
    | ssl_(?:ciphers|prefer_server_ciphers|protocols|session_\w+)""",
    re.VERBOSE,
)
INTERNET = re.compile(r"\.(?:ai|cn|co|com|de|edu|gov|info|io|net|org|uk)\.?$")  # Any other name may be a Service.


def start_nginx(
    nginx: Nginx, files: Readable, environment: ContainerEnvironment
) -> Generator[Effect, bytes | None, str]:
    """Prints the notices for a configuration. Returns the error that keeps nginx from starting, or ""."""
    if ignored := unsimulated_directives(nginx.main):
        yield Write(ERR, f"kubesim: nginx: not simulated, and ignored: {', '.join(ignored)}\n".encode())
    for host, name, position in _upstream_servers(nginx.main):
        if is_address(host) or (yield from resolve(files, environment, host)).addresses:
            continue
        if not INTERNET.search(host):
            return f'host not found in upstream "{name}" in {position}'
        yield Write(ERR, f"kubesim: nginx: the internet is not simulated, so requests to {host} get 502\n".encode())
    return ""


def unsimulated_directives(main: Directive) -> list[str]:
    """The first use of each directive or variable that may change a response and is ignored."""
    directives = list(_descendants(main))
    defined = {*VARIABLES, *(each.words[1][1:] for each in directives if each.words[0] == "set" and each.words[1:])}
    found: dict[str, str] = {}
    for directive in directives:
        name = directive.words[0]
        if name not in SIMULATED:
            if not TUNING.fullmatch(name):
                found.setdefault(name, directive.position)
            continue
        if name == "upstream" and len(directive.all("server")) > 1:
            found.setdefault("all but the first server of an upstream", directive.position)
        if name == "location" and directive.all("location"):
            found.setdefault("nested locations", directive.position)
        for variable in VARIABLE.findall(" ".join(directive.words)):
            if variable not in defined and not variable.startswith("http_"):
                found.setdefault(f"${variable}", directive.position)
    return [f"{subject} ({position})" for subject, position in found.items()]


def _descendants(block: Directive) -> Iterator[Directive]:
    """The directives in a block and in its simulated blocks, in the order of the files."""
    for directive in block.block:
        yield directive
        if directive.words[0] in SIMULATED:
            yield from _descendants(directive)


def _upstream_servers(main: Directive) -> Iterator[tuple[str, str, str]]:
    """The hosts that nginx resolves at its start, each with its name in an error and its position."""
    directives = [each for each in _descendants(main) if each.words[1:] and "unix:" not in each.words[1]]
    upstreams = {each.words[1] for each in directives if each.words[0] == "upstream"}
    for directive in directives:
        name, target, *parameters = directive.words
        url = parse_url(target)
        if url is None or "$" in target or url.host.startswith("["):
            continue
        if name == "server" and "resolve" not in parameters:
            yield url.host, target, directive.position
        elif name == "proxy_pass" and url.host not in upstreams:
            yield url.host, url.host, directive.position
