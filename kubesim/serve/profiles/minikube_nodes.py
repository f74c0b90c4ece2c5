"""The names and labels of the nodes of a cluster that was created under the name `minikube`.

The first node is named after the profile and has the control-plane role, without a taint. The others are NAME-m02,
NAME-m03 and so on.
"""

import re

SHORT_NAME = re.compile(r"m\d{2,}")


def node_name(first: str, number: int) -> str:
    """The name of a node, counted from 1. `first` is the name of the first node; "" for node-1, node-2 and so on."""
    if not first:
        return f"node-{number}"
    return first if number == 1 else f"{first}-m{number:02d}"


def node_labels(first: str, name: str) -> dict[str, str]:
    """The labels that minikube and kubeadm add to a node; none if `first` is ""."""
    if not first:
        return {}
    labels = {"minikube.k8s.io/name": first, "minikube.k8s.io/primary": str(name == first).lower()}
    if name == first:
        labels["node-role.kubernetes.io/control-plane"] = ""
    return labels


def is_named(node: str, name: str) -> bool:
    """Whether `name` refers to a node. As in minikube, m02 is short for minikube-m02."""
    return node == name or (bool(SHORT_NAME.fullmatch(name)) and node.endswith(f"-{name}"))
