"""Pages that come through the apiserver's proxy."""

from __future__ import annotations

import pytest

from kubesim.api.errors import MethodNotSupportedError
from kubesim.apiserver.http.paths import parse_path, verb_of
from kubesim.apiserver.http.proxy_links import rewrite_links

PROXY = "/api/v1/namespaces/default/pods/web/proxy/"


@pytest.mark.parametrize(
    ("page", "shown"),
    [
        ('<a href="/next">', '<a href="/api/v1/namespaces/default/pods/web/proxy/next">'),
        ("<img alt='/x' src='/a.png'>", "<img alt='/x' src='/api/v1/namespaces/default/pods/web/proxy/a.png'>"),
        ('<a href="next">', '<a href="next">'),
        (f'<a href="{PROXY}next">', f'<a href="{PROXY}next">'),
        ('<a href="//elsewhere/">', '<a href="//elsewhere/">'),
        ('href="/no-tag"', 'href="/no-tag"'),
    ],
)
def test_links_lead_back_through_the_proxy(page: str, shown: str) -> None:
    assert rewrite_links(page.encode(), "text/html; charset=utf-8", PROXY) == shown.encode()
    assert rewrite_links(page.encode(), "text/plain", PROXY) == page.encode()


def test_a_proxy_forwards_every_http_method() -> None:
    target, pod = parse_path(f"{PROXY}x"), parse_path(PROXY.removesuffix("/proxy/"))
    assert target is not None
    assert pod is not None
    assert verb_of("OPTIONS", target, {}) == "options"
    with pytest.raises(MethodNotSupportedError):
        verb_of("OPTIONS", pod, {})


@pytest.mark.parametrize("rest", ["", "docs", "docs/", "a%20b%3F"])
def test_a_proxied_path_keeps_its_trailing_slash_and_its_escapes(rest: str) -> None:
    target = parse_path(PROXY + rest)
    assert target is not None
    assert target.rest == rest
