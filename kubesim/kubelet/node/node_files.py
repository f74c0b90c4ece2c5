"""The node's own filesystem, as seen through `kubesim ssh` and `hostPath` volumes.

It has the machine's identity, the kubelet's binary and configuration, static Pod manifests, placeholders for the
certificates that these name, and container logs. Of the files that users change there, the kubelet reads only the
manifests.
"""

import re
from collections.abc import Mapping
from functools import partial
from hashlib import md5
from typing import Any

import yaml

from kubesim.api import go_yaml, yaml_writer
from kubesim.api.durations import go_duration
from kubesim.api.stored import Object
from kubesim.kubelet.container.pod_names import NODE_SERVERS
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.static_manifest import MANIFEST_ERRORS, parse_manifest
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import DIRECTORY, ContainerEnvironment, File, Resolver, generated_file

MANIFESTS = "/etc/kubernetes/manifests"
PKI = "/etc/kubernetes/pki"
CONFIG = "/var/lib/kubelet/config.yaml"
PLACEHOLDER = "kubesim: the content of this file is not simulated. The cluster's CA is in the profile's directory.\n"
# The kubelet's systemd unit, its drop-ins, the files with its flags, and its kubeconfig.
KUBELET_FILES = re.compile(
    r"(etc|run|lib|usr/lib)/systemd/system/kubelet\.service(\.d/.+\.conf)?|etc/(default|sysconfig)/kubelet"
    r"|etc/kubernetes/kubelet(\.conf|\.env)?|var/lib/kubelet/kubeadm-flags\.env"
)
PROGRAM = File(mode=0o755)
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
IMAGE = "kicbase"  # The image that provides the node's other files and programs.


def node_files(node: NodeConfig, runtime: ContainerRuntime) -> dict[str, File]:
    """The node's files by path."""
    machine = md5(node.name.encode(), usedforsecurity=False).hexdigest()
    texts = {
        "/etc/hostname": f"{node.name}\n",
        "/etc/hosts": f"127.0.0.1\tlocalhost\n{node.internal_ip()}\t{node.name}\n",
        "/etc/machine-id": f"{machine}\n",
        "/etc/os-release": os_release(node.os_image),
        "/etc/resolv.conf": "".join(f"nameserver {server}\n" for server in NODE_SERVERS),
        **dict.fromkeys(certificate_paths(node), PLACEHOLDER),
    }
    documents = {
        CONFIG: configuration(node, runtime),
        **{f"{MANIFESTS}/{each['metadata']['name']}.yaml": each for each in node.configuration.static_pods},
    }
    return {
        **runtime.image_files(IMAGE),
        **{path: File(text.encode()) for path, text in texts.items()},
        **{path: generated_file(partial(_as_yaml, document)) for path, document in documents.items()},
        **dict.fromkeys(("/usr/bin/kubelet", *runtime.machine_programs()), PROGRAM),
        **dict.fromkeys((f"{MANIFESTS}/", "/var/log/containers/", "/var/log/pods/"), DIRECTORY),
        **runtime.log_files(),
    }


def certificate_paths(node: NodeConfig) -> list[str]:
    """The certificates and keys that the node's initial static Pods name in flags, and the kubeconfigs they mount."""
    containers = (each for pod in node.configuration.static_pods for each in pod["spec"]["containers"])
    values = (word.partition("=")[2] for each in containers for word in each.get("command") or ())
    volumes = (each for pod in node.configuration.static_pods for each in pod["spec"].get("volumes") or ())
    kubeconfigs = [each["hostPath"]["path"] for each in volumes if each["name"] == "kubeconfig" and "hostPath" in each]
    return [value for value in values if value.startswith(f"{PKI}/")] + kubeconfigs


def ignored_kubelet_settings(node: NodeConfig, runtime: ContainerRuntime) -> list[str]:
    """What a user has changed in the kubelet's files, as `PATH (KEY, …)`. The kubelet reads none of them."""
    found = []
    for path, file in sorted(runtime.written_files.items()):
        if f"/{path}" == CONFIG:
            names = ["removed"] if file is None else _changed_keys(configuration(node, runtime), file.data)
            if not names:
                continue
        elif file is not None and KUBELET_FILES.fullmatch(path):
            names = re.findall(
                r"(?<![\w-])--[a-z][\w-]*", re.sub(r"(?m)^\s*#.*", "", file.data.decode(errors="replace"))
            )
        else:
            continue
        found.append(f"/{path} ({', '.join(dict.fromkeys(names))})" if names else f"/{path}")
    return found


def _changed_keys(original: Object, content: bytes) -> list[str]:
    try:
        edited = go_yaml.load(content)
    except yaml.YAMLError, ValueError:
        edited = None
    if not isinstance(edited, dict):
        return ["not a valid configuration"]
    return [str(key) for key in original | edited if original.get(key) != edited.get(key)]


def written_manifests(runtime: ContainerRuntime) -> dict[str, bytes | None]:
    """The files written to the static Pod directory, by name. None marks a removed file."""
    return {
        name: None if file is None else file.data
        for path, file in runtime.written_files.items()
        for directory, _, name in [f"/{path}".rpartition("/")]
        if directory == MANIFESTS and name[:1] not in ("", ".")
    }


def static_manifests(node: NodeConfig, runtime: ContainerRuntime) -> list[Mapping[str, Any]]:
    """The current static Pod manifests. An invalid file is skipped, with an error in the kubelet's journal."""
    found = {f"{each['metadata']['name']}.yaml": each for each in node.configuration.static_pods}
    for name, content in written_manifests(runtime).items():
        found.pop(name, None)
        try:
            if content is not None:
                found[name] = parse_manifest(content)
        except MANIFEST_ERRORS as error:
            why = " ".join(str(error).split())
            runtime.journal.complain(f'"Could not process manifest file" err="{why}" path="{MANIFESTS}/{name}"')
    # If two files define the same Pod, such as a manifest and its backup, the last one by name is used.
    winners = {_pod_key(found[name]): name for name in sorted(found)}
    return [manifest for name, manifest in found.items() if name in winners.values()]


def _pod_key(manifest: Mapping[str, Any]) -> tuple[str, str]:
    return manifest["metadata"].get("namespace") or "default", manifest["metadata"]["name"]


def os_release(image: str) -> str:
    """The content of /etc/os-release for an OS image such as "Debian GNU/Linux 12 (bookworm)"."""
    name, version = re.split(r" (?=\d)|$", image, maxsplit=1)
    return (
        f'PRETTY_NAME="{image}"\nNAME="{name}"\nVERSION_ID="{version.partition(" ")[0]}"\nVERSION="{version}"\n'
        f"ID={name.partition(' ')[0].lower()}\n"
    )


def machine_environment(node: NodeConfig, runtime: ContainerRuntime) -> ContainerEnvironment:
    """The environment of a root process on the node itself."""
    return ContainerEnvironment(
        hostname=node.name,
        pod_ip=node.internal_ip(),
        variables={"HOME": "/root", "HOSTNAME": node.name, "PATH": PATH},
        files=node_files(node, runtime),
        programs=runtime.machine_programs(),
        working_dir="/root",
        host_network=True,
        is_net_admin=True,
        is_privileged=True,
        main_command="/sbin/init",
        image=IMAGE,
        resolver=Resolver(NODE_SERVERS, (), ()),
    )


def configuration(node: NodeConfig, runtime: ContainerRuntime) -> Object:
    """The content of the kubelet's configuration file."""
    heartbeats = node.configuration.heartbeats
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "cgroupDriver": runtime.cgroup_driver,
        "containerRuntimeEndpoint": f"unix://{runtime.socket}",
        "evictionHard": dict(node.configuration.eviction_hard),
        "nodeLeaseDurationSeconds": heartbeats.lease_duration_seconds,
        "nodeStatusReportFrequency": go_duration(heartbeats.status_report_frequency),
        "nodeStatusUpdateFrequency": go_duration(heartbeats.status_update_frequency),
        "staticPodPath": MANIFESTS,
    }


def _as_yaml(document: Mapping[str, Any]) -> bytes:
    return yaml_writer.dump(dict(document)).encode()
