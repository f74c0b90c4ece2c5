"""Rewrites the links in proxied HTML pages, so that a browser stays behind the proxy.

`<a href="/next">` in a proxied page would lead to /next on the API server, so absolute paths get the proxy's path as a
prefix.

Upstream: k8s.io/apimachinery/pkg/util/proxy/transport.go.
"""

import re

HTML = "text/html"
TAG = re.compile(rb"<[a-zA-Z][^<>]*>")
LINK = re.compile(
    rb"""(\s(?:href|src|action|formaction|data|cite|poster|background|longdesc|manifest|usemap|codebase)\s*=\s*["']?)"""
    rb"""(/(?!/))""",
    re.IGNORECASE,
)


def rewrite_links(body: bytes, content_type: str, path: str) -> bytes:
    """Prefixes the absolute links in an HTML page with the proxy's `path`. Other content is returned unchanged."""
    if not content_type.startswith(HTML):
        return body
    prefix = path.rstrip("/").encode()

    def add_prefix(link: re.Match[bytes]) -> bytes:
        has_prefix = link.string.startswith(prefix, link.start(2))
        return link[0] if has_prefix else link[1] + prefix + link[2]

    return TAG.sub(lambda tag: LINK.sub(add_prefix, tag[0]), body)
