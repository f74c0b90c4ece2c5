"""The credentials of the cluster's administrator, of its controllers and of its Pod network."""

from kubesim.api.wire import ClientCertificate

ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))
# Controllers that use another controller's ServiceAccount, as upstream.
SHARED_ACCOUNTS = {"taint-eviction-controller": "node-controller"}
WITHOUT_SERVICE_ACCOUNT = ("tokens-controller",)  # Uses the controller manager's credentials.


def controller_credential(name: str) -> ClientCertificate:
    """That of a controller's ServiceAccount, or with no name that of the controller manager itself."""
    if not name or name in WITHOUT_SERVICE_ACCOUNT:
        return ClientCertificate("system:kube-controller-manager")
    return ClientCertificate(f"system:serviceaccount:kube-system:{SHARED_ACCOUNTS.get(name, name)}")


def network_credential(name: str) -> ClientCertificate:
    """That of a policy agent, or of another client of the Pod network."""
    return ADMIN if name.startswith("network-policy") else ClientCertificate("system:kube-proxy")
