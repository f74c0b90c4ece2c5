"""Which clusters may be used."""

from __future__ import annotations

import pytest

from kubesim.client.kubeconfig import Access
from kubesim.interop.realcluster.errors import RealClusterError
from kubesim.interop.realcluster.safety import check_context, kind_of, run_namespace

NEAR = "https://127.0.0.1:6443"


def access(context: str, server: str = NEAR, **fields: str) -> Access:
    return Access(context, "c", "u", server, **fields)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("given", "kind"),
    [
        (access("minikube", "https://192.168.49.2:8443"), "minikube"),
        (access("lesson", provider="minikube.sigs.k8s.io"), "minikube"),
        (access("kind-kind"), "kind"),
        (access("k3d-lab", "https://0.0.0.0:6550"), "k3d"),
        (access("docker-desktop", "https://kubernetes.docker.internal:6443"), "docker-desktop"),
        (access("anything", profile="/home/me/.local/state/kubesim/anything"), "kubesim"),
    ],
)
def test_local_development_clusters_are_allowed(given: Access, kind: str) -> None:
    """They are recognized by the context name, or by the provider that wrote the context."""
    assert kind_of(given) == kind
    check_context(given, ())


@pytest.mark.parametrize("context", ["prod", "gke_shop_europe", "minikube-of-the-boss", "kindergarten"])
def test_every_other_context_must_be_allowed_by_name(context: str) -> None:
    with pytest.raises(RealClusterError, match=rf'^context "{context}" .* --allow-context {context}$'):
        check_context(access(context), ("another",))
    check_context(access(context), (context,))


def test_a_development_context_name_with_a_public_server_is_rejected() -> None:
    with pytest.raises(RealClusterError, match=r"is neither on this machine nor in a private network"):
        check_context(access("kind-prod", "https://34.90.1.2:443"), ())
    with pytest.raises(RealClusterError, match=r"is neither on this machine nor in a private network"):
        check_context(access("minikube", "https://api.shop.example"), ())


def test_the_namespace_of_a_run_is_a_dns_label() -> None:
    assert run_namespace("node-failure", "a1b2c") == "kubesim-node-failure-a1b2c"
    assert len(run_namespace("x" * 80, "a1b2c")) <= 63
