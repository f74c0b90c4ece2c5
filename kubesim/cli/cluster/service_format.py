"""minikube's options for the URLs that `service` prints: --format and --https."""

import re
from collections.abc import Callable
from urllib.parse import urlsplit

import click

DEFAULT_FORMAT = "http://{{.IP}}:{{.Port}}"
FIELD = re.compile(r"\{\{\s*\.(IP|Port)\s*\}\}")

Format = Callable[[str], str]  # `format_url` with the options of a command.


def checked_format(_: click.Context, __: click.Parameter, template: str) -> str:
    """The callback of --format, which rejects the rest of Go's template language."""
    if "{{" in FIELD.sub("", template):
        raise click.BadParameter("only {{.IP}} and {{.Port}} are supported")
    return template


def format_url(template: str, url: str, *, https: bool) -> str:
    """Puts the address and the port of `url` into a template."""
    parts = urlsplit(url)
    text = FIELD.sub(lambda field: str(parts.hostname if field[1] == "IP" else parts.port), template)
    return re.sub("^http:", "https:", text) if https else text
