"""Notices for files and programs that are missing here, but that a real container or node may have."""

from collections.abc import Sequence
from itertools import pairwise

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.shell.files import KERNEL, Files

NODE_IMAGE = "kicbase"  # The image that provides a node's general-purpose programs.
NODE_DIRECTORIES = ("/etc/", "/lib/", "/opt/", "/run/", "/usr/", "/var/lib/", "/var/log/", "/var/run/")
COMPLETE_DIRECTORIES = ("/etc/kubernetes/manifests/", "/var/lib/etcd", "/var/log/pods/")
ETCD_DATA = "/var/lib/etcd"
PACKET_FILTERS = ("conntrack", "ip6tables", "ipset", "iptables", "ipvsadm", "nft")
EDITORS = ("emacs", "nano", "vi", "vim")
CONTAINER_CLIENTS = ("ctr", "docker", "nerdctl", "podman")
CRICTL_HINTS = {
    **dict.fromkeys(("container", "containers", "ps"), "Use `crictl ps`."),
    **dict.fromkeys(("image", "images"), "Use `crictl images`."),
    "logs": "Use `crictl logs CONTAINER_ID`, with an ID from `crictl ps`.",
    "exec": "Use `kubectl exec` outside the node; `crictl ps` shows the Pod of each container.",
    "inspect": "Use `kubectl describe pod` outside the node; `crictl ps` shows the Pod of each container.",
}
# The options of these clients that can precede the verb and take a value.
CLIENT_VALUE_OPTIONS = ("--address", "--config", "--context", "--host", "--log-level", "--namespace", "-H", "-c", "-n")
ARGUMENTS_CHECKED = 20
UPGRADE_LESSON = "The lesson cluster-upgrade shows an upgrade."
NODE_PROCESSES = (
    "the processes of a node are not simulated. Use `systemctl status kubelet` and `crictl ps`, and "
    "`kubesim proxy rules` for kube-proxy."
)


def is_node(environment: ContainerEnvironment) -> bool:
    """Whether a process runs on a node rather than in a container."""
    return environment.image == NODE_IMAGE


def missing_file_notice(environment: ContainerEnvironment, files: Files, arguments: Sequence[str]) -> str:
    """The notice for a failed command with an argument that names a file which kubesim may lack; "" if none does."""
    known = environment.known
    for path in arguments[:ARGUMENTS_CHECKED]:
        if not path.startswith("/") or files.status(path) is not None:
            continue
        if f"{path}/".startswith(tuple(f"{each}/" for each in KERNEL)):
            return f"{path}: only a few files in /proc and /sys are simulated."
        if is_node(environment):
            if f"{path}/".startswith(NODE_DIRECTORIES) and not path.startswith(COMPLETE_DIRECTORIES):
                return f"{path}: only some files of a node are simulated. A real node may have this one."
        elif environment.image and not (known is not None and known.is_complete) and files.may_be_there(path):
            return f"{path}: the files of the image {environment.image} are not simulated. It may have this one."
    return ""


def etcd_data_notice(environment: ContainerEnvironment, words: Sequence[str]) -> str:
    """The notice for a command that would destroy etcd's data on a real node; otherwise ""."""
    if words[0] in ("mv", "rm") and is_node(environment) and any(word.startswith(ETCD_DATA) for word in words):
        return f"etcd does not store its data in {ETCD_DATA} here, so this has no effect on the cluster."
    return ""


def node_program_notice(words: Sequence[str]) -> str:
    """The notice for a command whose program is not simulated on a node."""
    name = words[0].rpartition("/")[2]
    hint = ""
    if name.startswith(PACKET_FILTERS):
        hint = " `kubesim proxy rules` prints the rules of kube-proxy."
    elif name == "kubeadm":
        hint = f" {UPGRADE_LESSON}"
    elif name in EDITORS:
        hint = " Edit files with `sed -i` or `cat > FILE`."
    elif name in CONTAINER_CLIENTS:
        hint = f" {_crictl_hint(words[1:])}"
    return f"{name}: only some programs of a node are simulated.{hint}"


def _crictl_hint(arguments: Sequence[str]) -> str:
    """Names the command that replaces one of `docker` or a similar client."""
    words = (
        word
        for before, word in pairwise(("", *arguments))
        if not word.startswith("-") and before not in CLIENT_VALUE_OPTIONS
    )
    verb = next(words, "")
    if verb in ("container", "containers", "image"):  # `docker container logs`, `docker image pull`
        second = next(words, "ls")
        verb = verb if second in ("list", "ls") else second
    if verb in ("container", "containers", "ps") and not {"-a", "-aq", "-qa", "--all"}.isdisjoint(arguments):
        return "Use `crictl ps -a`."
    return CRICTL_HINTS.get(verb, "Use `crictl ps`, `crictl pods`, `crictl images` or `crictl logs CONTAINER_ID`.")
