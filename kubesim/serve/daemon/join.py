"""Writes the files with which a real kubelet and kube-proxy join a served cluster, like `kubeadm join`.

The kubelet is the user `system:node:NAME`, so the Node authorizer applies to it. Its serving certificate is signed by
the cluster's CA, and it delegates authorization to the API server. Upstream: cmd/kubeadm/app/phases/kubelet.
"""

import shlex
from contextlib import suppress
from pathlib import Path

import msgspec
from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from kubesim.api.stored import Object
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.kubeconfig import MARK
from kubesim.serve.profiles.profile import NAME, Profile, write_atomically
from kubesim.sim.clock import wall_now

HOST = "127.0.0.1"  # The API server listens only here, so real kubelets also run on this host.
FIRST_NODE = "laptop"
NAME_LENGTH_MAX = 52  # The common name of a certificate, with "system:node:", has at most 64 characters.
KUBELET_PORT = 10250
CONFIGURATION = "kubelet.yaml"


def folder_of(profile: Profile, node: str) -> Path:
    """The directory with the files of a real node."""
    return profile.folder / "nodes" / node


def write_files(profile: Profile, node: str, port: int | None = None) -> str:
    """Writes the credentials and the configuration that the node lacks; returns how to use them."""
    settings = profile.settings()
    files = certificates.files_of(profile.folder)
    if not NAME.fullmatch(node) or len(node) > NAME_LENGTH_MAX:
        raise ServiceError(
            f'"{node}" is not a valid node name: use at most {NAME_LENGTH_MAX} lowercase letters, digits and "-"'
        )
    if node in settings.nodes:
        raise ServiceError(f"{node} is a simulated node of this cluster; choose another name")
    authority = certificates.load(files.authority, files.authority_key)
    if authority is None or not settings.port:
        raise ServiceError(f"the cluster has never been started; run `kubesim start -p {profile.name}` first")
    folder = folder_of(profile, node).absolute()
    trusted = str(files.authority.absolute())
    folder.mkdir(parents=True, exist_ok=True)
    kubelet = x509.Name(
        [
            x509.NameAttribute(NameOID.ORGANIZATION_NAME, "system:nodes"),
            x509.NameAttribute(NameOID.COMMON_NAME, f"system:node:{node}"),
        ]
    )
    _certify(folder / "serving", authority, kubelet, ExtendedKeyUsageOID.SERVER_AUTH, [x509.DNSName(node)])
    proxy = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "system:kube-proxy")])
    for program, user in (("kubelet", kubelet), ("kube-proxy", proxy)):
        _certify(folder / program, authority, user, ExtendedKeyUsageOID.CLIENT_AUTH, [])
        content = _kubeconfig(f"https://{HOST}:{settings.port}", trusted, folder / program, profile)
        write_atomically(folder / f"{program}.conf", msgspec.yaml.encode(content))
    if port is not None or not (folder / CONFIGURATION).exists():  # Its user may have changed it.
        write_atomically(
            folder / CONFIGURATION, msgspec.yaml.encode(_configuration(folder, trusted, port or KUBELET_PORT))
        )
    return (
        f"A real kubelet on this machine joins as {node}, with containerd and a CNI plugin:\n  cd "
        f"{shlex.quote(str(folder))}\n  sudo kubelet --kubeconfig kubelet.conf --config {CONFIGURATION} "
        f"--hostname-override {node}\n  sudo kube-proxy --kubeconfig kube-proxy.conf --hostname-override "
        f"{node}\nIt runs in real time: at a speed other than 1, its heartbeats and tokens do not match the "
        "cluster's clock."
    )


def _certify(
    stem: Path, authority: certificates.Pair, user: x509.Name, purpose: x509.ObjectIdentifier,
    names: list[x509.GeneralName],
) -> None:  # fmt: skip
    """Issues a certificate unless the current one is still valid.

    Otherwise, a running kubelet could read the new key together with the old certificate.
    """
    files = (stem.with_suffix(".crt"), stem.with_suffix(".key"))
    now = wall_now()
    present = certificates.load(*files)
    if present is not None and not certificates.needs_renewal(present, now):
        with suppress(ValueError, TypeError, InvalidSignature):  # The CA has changed.
            present.certificate.verify_directly_issued_by(authority.certificate)
            return
    certificates.store(certificates.leaf(authority, user, now, purpose, names), *files)


def _kubeconfig(server: str, trusted: str, stem: Path, profile: Profile) -> Object:
    mark = {"name": MARK, "extension": {"profile": str(profile.folder)}}  # `kubesim component` accepts it.
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "kubesim", "cluster": {"server": server, "certificate-authority": trusted}}],
        "users": [{"name": stem.name, "user": {"client-certificate": f"{stem}.crt", "client-key": f"{stem}.key"}}],
        "contexts": [{"name": "kubesim", "context": {"cluster": "kubesim", "user": stem.name, "extensions": [mark]}}],
        "current-context": "kubesim",
    }


def _configuration(folder: Path, trusted: str, port: int) -> Object:
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": HOST,
        "port": port,
        "tlsCertFile": str(folder / "serving.crt"),
        "tlsPrivateKeyFile": str(folder / "serving.key"),
        "authentication": {"anonymous": {"enabled": False}, "x509": {"clientCAFile": trusted}},
        "authorization": {"mode": "Webhook"},
        "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
        "clusterDomain": "cluster.local",
        "failSwapOn": False,  # Laptops have swap.
        "failCgroupV1": False,  # Since v1.35, a kubelet does not start on such a host by default.
    }
