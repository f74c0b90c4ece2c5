"""Which proxy is used to reach a cluster."""

import pytest

from kubesim.client.kubeconfig import Access, KubeconfigError
from kubesim.client.kubeconfig.proxy import proxy_of

# What minikube's handbook tells people behind a proxy to set.
MINIKUBE = "localhost,127.0.0.1,10.96.0.0/12,192.168.59.0/24,192.168.49.0/24,192.168.39.0/24"


def proxy(server: str, **environment: str) -> str:
    return proxy_of(Access("main", "c", "u", server), {"HTTPS_PROXY": "http://proxy:3128", **environment})


@pytest.mark.parametrize(
    ("server", "no_proxy", "is_direct"),
    [
        ("https://192.168.49.2:8443", MINIKUBE, True),
        ("https://192.168.50.2:8443", MINIKUBE, False),
        ("https://127.0.0.2:6443", "", True),
        ("https://[::1]:6443", "", True),
        ("https://LOCALHOST:6443", "", True),
        ("https://10.0.0.1", "10.0.0.1:443", True),
        ("https://10.0.0.1:6443", "10.0.0.1:443", False),
        ("https://[fd00::1]:6443", "fd00::/8", True),
        ("https://[fd00::1]:6443", "fd00::1", True),
        ("https://[fd00::1]:6443", "[fd00::1]:6443", True),
        ("https://k8s.example.com", "example.com", True),
        ("https://example.com", "example.com", True),
        ("https://k8s.example.com", " *.Example.com ", True),
        ("https://example.com", "*.example.com", False),
        ("https://example.com", ".example.com", False),
        ("https://badexample.com", "example.com", False),
        ("https://k8s.example.com:6443", "example.com:443", False),
        ("https://k8s.example.com", "a,*", True),
        ("https://k8s.example.com", "10.0.0.0/8,nonsense/99", False),
    ],
)
def test_no_proxy_is_read_as_kubectl_reads_it(server: str, no_proxy: str, is_direct: bool) -> None:
    assert proxy(server, NO_PROXY=no_proxy) == ("" if is_direct else "http://proxy:3128")


def test_a_proxy_url_may_omit_its_scheme_but_must_be_http_or_https() -> None:
    """The upper-case variable takes precedence over the lower-case one."""
    assert proxy("https://a", HTTPS_PROXY="proxy:8080", https_proxy="http://other") == "http://proxy:8080"
    assert proxy("https://a", HTTPS_PROXY="", https_proxy="http://other") == "http://other"
    assert proxy("http://a") == ""
    with pytest.raises(KubeconfigError, match=r"^HTTPS_PROXY 'socks5://a' must begin with http:// or https://$"):
        proxy("https://a", HTTPS_PROXY="socks5://a")
