"""Options of `minikube start` that `kubesim start` accepts: a node's size, addons, driver and Kubernetes version."""

import re
from collections.abc import Callable
from typing import Any

import click

from kubesim import KUBERNETES_VERSION
from kubesim.cli.cluster.minikube_commands import note_addon

Command = Callable[..., Any]
AMOUNT = re.compile(r"(\d+(?:\.\d+)?)([kmg]?)i?b?", re.IGNORECASE)
MEBIBYTES = {"k": 1 / 1024, "": 1, "m": 1, "g": 1024}
MEBIBYTES_MIN = 512
UNLIMITED = ("max", "no-limit")  # Simulated nodes then have the size of a typical laptop.
CPUS_OF_MAX = 8
MEMORY_OF_MAX = "16g"
WITHOUT_EFFECT = {  # Keyed by reason; a name with "=" takes a value, and one after "|" is a short name.
    "the nodes are simulated, in one process": "driver|d= vm-driver= vm disk-size= base-image= iso-url= native-ssh "
    "no-vtx-check force-systemd auto-update-drivers bootstrapper|b= docker-env= docker-opt= hyperv-virtual-switch= "
    "hyperv-use-external-switch host-only-cidr= rootless gpus|g=",
    "the nodes' addresses are simulated; `kubesim service` opens a Service": "ports= listen-address= network= subnet= "
    "static-ip= apiserver-ips= apiserver-name= apiserver-names=",
    "a simulated node cannot read this machine's files": "mount mount-string=",
    "the feature gates have their default values": "feature-gates=",
    "use --etcd-members and --apiservers for a highly available control plane": "ha",
    "the new context always becomes current": "keep-context",
    "the certificates are always embedded in the kubeconfig": "embed-certs",
    "there are no prompts to skip": "force interactive delete-on-failure",
    "`start` always waits until the cluster is ready": "wait= wait-timeout=",
    "no image is downloaded": "cache-images preload image-repository= registry-mirror= insecure-registry= "
    "image-mirror-country= binary-mirror=",
    "the Pod network is simulated, with NetworkPolicies": "cni= network-plugin=",
    "use --addons to select addons": "install-addons",
    "`kubesim logs` prints the log": "alsologtostderr logtostderr v|v=",
}
OUR_VERSIONS = ("stable", "latest", KUBERNETES_VERSION.rpartition(".")[0])


class RuntimeType(click.Choice[str]):
    """A container runtime. minikube also accepts `crio`."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Checks the name."""
        return super().convert("cri-o" if value == "crio" else value, param, ctx)


class CpusType(click.IntRange):
    """A number of CPUs, or minikube's word for all of them."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Checks the range."""
        return super().convert(CPUS_OF_MAX if value in UNLIMITED else value, param, ctx)


class MemoryType(click.ParamType[str]):
    """A memory size in minikube's format (`4096`, `4g`, `4096mb`) or Kubernetes' (`4Gi`), as a quantity."""

    name = "memory"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Parses a memory size, and rejects one that is too small for a node."""
        found = AMOUNT.fullmatch(MEMORY_OF_MAX if value in UNLIMITED else str(value))
        if found is None:
            self.fail(f'"{value}" is not a memory size; use 4096 (MB), 4g or 4Gi', param, ctx)
        mebibytes = int(float(found[1]) * MEBIBYTES[found[2].lower()])
        if mebibytes < MEBIBYTES_MIN:
            self.fail(f"{value} is too small for a node; the minimum is {MEBIBYTES_MIN}m", param, ctx)
        return f"{mebibytes}Mi"


def addon_names(ctx: click.Context, param: click.Parameter, value: tuple[str, ...]) -> tuple[str, ...] | None:
    """Parses `--addons a,b --addons c`; None if no addon is given."""
    names = tuple(dict.fromkeys(name for names in value for name in names.split(",") if name))
    names = tuple(name for name in names if not note_addon(name))
    if names:
        from kubesim.addons import ADDONS

        for name in names:
            if name not in ADDONS:
                raise click.BadParameter(f'unknown addon "{name}"; available: {", ".join(ADDONS)}', ctx, param)
    return names or None


def ignored_option(name: str, why: str) -> Callable[[Command], Command]:
    """An option that is accepted and ignored with a note. A flag can also have a value: `--force=true`."""
    long, *short = name.removesuffix("=").split("|")
    option = f"--{long}"

    def note(_ctx: click.Context, _param: click.Parameter, values: tuple[str, ...]) -> None:
        if values:
            click.echo(f"{option} {values[-1]}".rstrip() + f" has no effect: {why}.", err=True)

    switch: dict[str, Any] = {} if name.endswith("=") else {"is_flag": False, "flag_value": ""}
    names = (option, *(f"-{letter}" for letter in short))
    return click.option(*names, multiple=True, hidden=True, expose_value=False, callback=note, **switch)


def note_version(_ctx: click.Context, _param: click.Parameter, value: str | None) -> None:
    """Notes that `--kubernetes-version` has no effect, unless it is the emulated version."""
    if value is not None and not f"v{value.removeprefix('v')}".startswith(OUR_VERSIONS) and value not in OUR_VERSIONS:
        click.echo(f"--kubernetes-version {value} has no effect: kubesim emulates {KUBERNETES_VERSION}.", err=True)


def minikube_options(command: Command) -> Command:
    """Adds minikube's options. The command gets `addons`, `cpus` and `memory`, each None if it was not given."""
    silent: dict[str, Any] = {"expose_value": False, "is_eager": False}
    options: tuple[Callable[[Command], Command], ...] = (
        click.option(
            "--kubernetes-version",
            metavar="V",
            callback=note_version,
            help="Accepted as in minikube, but has no effect.",
            **silent,
        ),
        *(ignored_option(name, why) for why, names in WITHOUT_EFFECT.items() for name in names.split()),
        click.option("--memory", type=MemoryType(), help="Memory of each node (default 4Gi)."),
        click.option("--cpus", type=CpusType(1, 1024), help="CPUs of each node (default 2)."),
        click.option(
            "--addons",
            metavar="NAMES",
            multiple=True,
            callback=addon_names,
            help="Enable these addons, separated by commas; `kubesim addons list` names them.",
        ),
    )
    for option in options:
        command = option(command)
    return command
