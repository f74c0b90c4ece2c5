"""Installs the machine's software: a root file system from Debian, and Kubernetes and minikube from conda-forge."""

import subprocess
from pathlib import Path

from tools.kubernetes_programs import given_directory
from tools.minikube.cache import cached

KUBERNETES_PROGRAMS = (
    "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubeadm", "kubectl",
)  # fmt: skip
CONDA_KUBERNETES = "1.34.3"
CONDA_PACKAGES = (
    "minikube=1.38.1",
    f"kubernetes-server={CONDA_KUBERNETES}",
    f"kubernetes-node={CONDA_KUBERNETES}",
    f"kubernetes-client={CONDA_KUBERNETES}",
    "etcd=3.4.16",
    "coredns=1.8.4",
    "python=3.15",
)
# The Docker of Debian 12 gives a privileged container all capabilities, and fails because the machine drops some.
DEBIAN_RELEASE = "trixie"
DEBIAN_PACKAGES = (
    "systemd,systemd-sysv,dbus,procps,kmod,sudo,openssh-server,ca-certificates",  # The operating system.
    "containerd,runc,containernetworking-plugins,iproute2,iptables,conntrack,ethtool,socat",  # For the kubelet.
    "docker.io,docker-cli",  # For clusters with several nodes.
    "busybox,catatonit,curl,nginx,memcached,nats-server",  # For the images.
)
# minikube starts the services that it needs, and logs in to a node as the user `docker`.
CUSTOMIZATION = """
find /etc/systemd/system -path '*.wants/*' ! -name ssh.service -delete
useradd --create-home --gid docker --shell /bin/bash docker
install -d -o docker -g docker -m 700 /home/docker/.ssh
echo 'docker ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/docker
mkdir -p /opt/cni /opt/conda /opt/kubernetes /lib/modules /etc/cni/net.d
ln -s /usr/lib/cni /opt/cni/bin
rm -f /etc/cni/net.d/* /var/lib/dbus/machine-id
: >/etc/machine-id
"""


def debian_root() -> Path:
    """The root file system of the machine and of its nodes."""
    return cached("debian", (DEBIAN_RELEASE, *DEBIAN_PACKAGES, CUSTOMIZATION), _install_debian)


def conda_environment() -> Path:
    """The directory whose `bin` contains minikube and the Kubernetes components."""
    return cached("conda", CONDA_PACKAGES, _install_conda)


def given_kubernetes() -> Path | None:
    """The user's directory of Kubernetes programs. Exits if it lacks one."""
    if (directory := given_directory()) is None:
        return None
    if missing := [name for name in KUBERNETES_PROGRAMS if not (directory / name).is_file()]:
        raise SystemExit(f"{directory} does not contain {', '.join(missing)}")
    return directory


def _install_debian(root: Path) -> None:
    # With these namespaces, an interrupted installation leaves no mounts or processes behind.
    isolated = ("unshare", "--mount", "--pid", "--mount-proc", "--kill-child")
    options = ("--quiet", "--variant=minbase", "--dpkgopt=force-unsafe-io", f"--include={','.join(DEBIAN_PACKAGES)}")
    subprocess.run([*isolated, "mmdebstrap", *options, DEBIAN_RELEASE, root], check=True)
    subprocess.run(["chroot", root, "sh", "-ec", CUSTOMIZATION], check=True)


def _install_conda(prefix: Path) -> None:
    options = ("--yes", "--quiet", "--channel=conda-forge", f"--prefix={prefix}")
    subprocess.run(["micromamba", "create", *options, *CONDA_PACKAGES], check=True)
