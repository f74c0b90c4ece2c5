"""Rewrites the links in proxied HTML pages, so that a browser stays behind the proxy.

`<a href="/next">` in a proxied page would lead to /next on the API server, so absolute paths get the proxy's path as a
prefix.

Upstream: k8s.io/apimachinery/pkg/util/proxy/transport.go.
"""

from __future__ import annotations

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
    return TAG.sub(lambda tag: LINK.sub(rb"\1" + prefix.replace(b"\\", rb"\\") + rb"\2", tag[0]), body)
