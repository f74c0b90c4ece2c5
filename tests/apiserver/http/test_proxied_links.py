"""Pages that come through the apiserver's proxy."""

import aiohttp
import pytest

from kubesim.api.errors import MethodNotSupportedError
from kubesim.apiserver.http import HttpServer
from kubesim.apiserver.http.paths import parse_path, verb_of
from kubesim.apiserver.http.proxy_links import rewrite_links
from kubesim.cluster import ADMIN, SimCluster
from kubesim.sim import run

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


def test_the_kubelet_can_be_reached_with_curl_and_with_the_python_client() -> None:
    """For curl, the API server indents only its own JSON. The Python client escapes the slashes of a path."""

    async def main() -> None:
        async with SimCluster(nodes=1) as cluster:
            cluster.sim.loop.pace(1.0)
            server = HttpServer(cluster.apiserver, credentials=lambda _request: ADMIN)
            node = f"http://127.0.0.1:{await server.start()}/api/v1/nodes/node-1/proxy"
            try:
                async with aiohttp.ClientSession(headers={"User-Agent": "curl/8"}) as session:
                    for path, start in (("pods", '{"kind":"PodList"'), ("stats%2Fsummary", '{"node":')):
                        async with session.get(f"{node}/{path}") as response:
                            assert (await response.text()).startswith(start)
            finally:
                await server.stop()
                cluster.sim.loop.virtual()

    run(main)
