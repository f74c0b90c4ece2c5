"""The `minikube start` command for a cluster that can run a scenario.

For an existing profile, that command adds no nodes, and replaces the profile's flags. So each configuration gets a
separate profile, and one command provides all that the scenario needs.

Upstream: `updateExistingConfigFromFlags` in minikube's cmd/minikube/cmd/start_flags.go.
"""

import hashlib
import shlex
from collections.abc import Mapping

import msgspec

from kubesim.compare.real_cluster.drivers import operations
from kubesim.compare.real_cluster.drivers.driver import RUNTIME
from kubesim.compare.real_cluster.requirements import requirements_of
from kubesim.flags.table import FLAGS
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import node_names


class NewCluster(msgspec.Struct, frozen=True):
    """The cluster to create instead of the one in `current_context`."""

    current_context: str
    nodes: int
    needs_containerd: bool = False
    flags: Mapping[str, str] = {}

    @property
    def profile(self) -> str:
        """The name of its profile and of its context, such as `replay-3` or `replay-3-containerd`."""
        name = f"replay-{self.nodes}"
        if self.needs_containerd:
            name += "-containerd"
        if self.flags:
            settings = " ".join(f"{key}={text}" for key, text in sorted(self.flags.items()))
            name += f"-{hashlib.sha256(settings.encode()).hexdigest()[:6]}"
        return f"{name}-new" if name == self.current_context else name

    @property
    def advice(self) -> str:
        """How to create and use it."""
        command = ["minikube", "start", "-p", self.profile, f"--nodes={self.nodes}"]
        if self.needs_containerd:
            command.append("--container-runtime=containerd")
        fields = []
        for key, text in self.flags.items():
            if key in FLAGS and FLAGS[key].is_file_only:
                fields.append(f"`{FLAGS[key].name}: {text}`")
            else:
                command.append(f"--extra-config={key}={text}")
        advice = f"create a cluster with `{shlex.join(command)}`"
        if fields:
            advice += f", set {' and '.join(fields)} in each node's /var/lib/kubelet/config.yaml, restart its kubelet"
        return f"{advice}, and use `--context {self.profile}`"


def new_cluster_for(loaded: Loaded, flags: Mapping[str, str], current_context: str) -> NewCluster:
    """The cluster for a scenario that requires these flags."""
    required = requirements_of(loaded)
    # No fault may target the node of the control plane.
    nodes = max(len(node_names(loaded.scenario)), required.min_nodes, len(required.faulted_nodes) + 1)
    if required.faults_node_of_pod:  # Then that node runs none of the scenario's Pods.
        nodes = max(nodes, required.min_nodes + 1)
    faults = [step.fault for step in loaded.scenario.spec.steps if step.fault is not None]
    stops_runtime = any(operation.what == RUNTIME for fault in faults for operation in operations(fault) or ())
    return NewCluster(current_context, nodes, stops_runtime, flags)
