"""Reads the flags of a real cluster, and compares them with those of a scenario.

The control plane's are in the commands of its static Pods, and a kubelet serves its configuration at /configz.
"""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import NamedTuple

import msgspec

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.compare.real_cluster.errors import THE_SCENARIO
from kubesim.compare.real_cluster.new_cluster import NewCluster
from kubesim.flags.command_line import simulated_flags
from kubesim.flags.table import ADDONS, FLAGS

READ_SECONDS_MAX = 5.0
KUBELET_FIELDS = {
    "kubelet.node-status-update-frequency": "nodeStatusUpdateFrequency",
    "kubelet.nodeStatusReportFrequency": "nodeStatusReportFrequency",
    "kubelet.nodeLeaseDurationSeconds": "nodeLeaseDurationSeconds",
}
DEFAULTS = {key: flag.format(flag.default) for key, flag in FLAGS.items()}
# minikube turns these off, and the lessons state the effect on their times.
LEADER_ELECTION = ("controller-manager.leader-elect", "scheduler.leader-elect")

Setting = tuple[str, str]  # COMPONENT.NAME and its value. Two instances of a component can have different values.


class FlagFit(NamedTuple):
    """The differences in flags that prevent a replay, and those that do not."""

    lacks: list[str]
    warnings: list[str]


async def read_flags(client: Client, transport: HttpTransport, nodes: Iterable[str]) -> list[Setting]:
    """The flags of the control plane and of these nodes' kubelets. Those that cannot be read are left out."""
    found: list[Setting] = []
    with suppress(ApiError, TransportError):
        pods = await client.list(PODS, "kube-system", options=Options(label_selector="tier=control-plane"))
        for pod in pods.items:
            found += flags_of_pod(pod.object).items()
    with suppress(ApiError, TransportError, TimeoutError, json_codec.JSONDecodeError):
        for node in nodes:
            async with asyncio.timeout(READ_SECONDS_MAX * transport.patience):
                answer = json_codec.loads(await transport.read(f"/api/v1/nodes/{node}/proxy/configz"))
            configuration = field(answer, "kubeletconfig") or {}
            found += [(key, str(configuration[name])) for key, name in KUBELET_FIELDS.items() if name in configuration]
    return list(dict.fromkeys(found))


def flags_of_pod(pod: Object) -> dict[str, str]:
    """The simulated flags of a control-plane Pod, including those that it leaves at their defaults."""
    component = str(field(pod, "metadata.labels.component")).removeprefix("kube-")
    defaults = {key: text for key, text in DEFAULTS.items() if FLAGS[key].component == component}
    container = pod["spec"]["containers"][0]
    words = [*(container.get("command") or ()), *(container.get("args") or ())]
    return defaults | simulated_flags(component, words)


def fit_flags(wanted: Mapping[str, str], real: list[Setting], new_cluster: NewCluster) -> FlagFit:
    """Compares the flags. A replay requires those that the scenario changes, and assumes the defaults of the rest."""
    expected = {key: text for key, text in DEFAULTS.items() if key not in LEADER_ELECTION} | dict(wanted)
    differing = {key: text for key, text in real if key in expected and not is_same(key, text, expected[key])}
    special = required_flags(wanted)
    advice = msgspec.structs.replace(new_cluster, flags=special | {key: expected[key] for key in differing}).advice
    differences = " and ".join(f"{key}={expected[key]} (the cluster has {text})" for key, text in differing.items())
    fit = FlagFit([], [])
    if differing.keys() & special.keys():
        fit.lacks.append(f"needs {differences}; {advice}")
    elif differing:
        fit.warnings.append(f"{THE_SCENARIO} assumes {differences}; if that matters, {advice}")
    if unknown := [key for key in special if key not in dict(real)]:
        fit.warnings.append(f"the cluster's {' and '.join(unknown)} could not be checked; if in doubt, {advice}")
    return fit


def required_flags(wanted: Mapping[str, str]) -> dict[str, str]:
    """Those of a scenario's flags that a cluster does not have by default. A replay installs no addons."""
    flags = {key: text for key, text in wanted.items() if key.partition(".")[0] not in ADDONS}
    return {key: text for key, text in flags.items() if key in LEADER_ELECTION or not is_default(key, text)}


def is_same(key: str, one: str, other: str) -> bool:
    """Whether two values of a flag are equal, like `120s` and `2m0s`."""
    try:
        return FLAGS[key].parse(one) == FLAGS[key].parse(other)
    except ValueError:
        return False


def is_default(key: str, text: str) -> bool:
    """Whether a value is known to be the flag's default."""
    return key in DEFAULTS and is_same(key, text, DEFAULTS[key])
