"""Node drivers: tables that map faults to commands, and the code that runs those commands.

A fault in a scenario becomes an `Operation`: a verb and a node (`crash node-2`, `stop kubelet/node-2`, `partition
node-2 control-plane`). A driver supports an operation if it has a template for it, which is checked before the replay.
"""

import asyncio
import os
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from kubesim.compare.real_cluster.drivers.programs import host_environment, real_minikube_needed
from kubesim.scenario.spec.schema import Fault
from kubesim.system.processes import detached, find_program, split_command

OUTPUT_SHOWN = 300
CONTROL_PLANE = "control-plane"
NODE = "node"
KUBELET = "kubelet"
RUNTIME = "runtime"
STATIC_PODS = "static-pods"
LINK = "link"
COMPONENTS = ("scheduler", "controller-manager")  # Their node is CONTROL_PLANE.
# The action that undoes each fault at the end of a run.
UNDOES = {"crash": "restart", "stop": "restart", "pause": "resume", "partition": "repair", "write": "remove"}
MANIFESTS = "/etc/kubernetes/manifests"

Templates = Mapping[tuple[str, str], Sequence[str]]  # (NODE, "crash") → command lines with {node}, {profile}, …


class Operation(NamedTuple):
    """One fault on one node."""

    what: str  # NODE, KUBELET, RUNTIME, STATIC_PODS, one of COMPONENTS, or LINK: between a node and the control plane.
    verb: str
    node: str

    @property
    def text(self) -> str:
        """The operation as a scenario writes it."""
        return f"{self.verb} {self.target}" + (f", {CONTROL_PLANE}" if self.what == LINK else "")

    @property
    def target(self) -> str:
        """`node-2`, `kubelet/node-2` or `scheduler`."""
        if self.what in COMPONENTS:
            return self.what
        return self.node if self.what in (NODE, LINK) else f"{self.what}/{self.node}"


class CommandFailedError(Exception):
    """A driver's command failed; the message has the command and its output."""


class Driver(msgspec.Struct, frozen=True):
    """One way to inject faults into nodes. `fields` are the placeholders for its templates, besides {node}."""

    name: str
    templates: Templates
    fields: dict[str, str]
    limit: str = ""  # Why the driver supports fewer faults than usual.

    def with_fields(self, **fields: str) -> Driver:
        """The same driver with values for more placeholders."""
        return msgspec.structs.replace(self, fields=self.fields | fields)

    def commands(self, operation: Operation, node: str) -> list[list[str]] | None:
        """The commands for an operation on the cluster's `node`; None if this driver cannot do it."""
        lines = self.templates.get((operation.what, operation.verb))
        if lines is None:
            return None
        fields = {**self.fields, "node": node}
        return [[word.format(**fields) for word in split_command(line)] for line in lines]


def kubeadm_templates(on_node: str, *, has_shell: bool = False) -> Templates:
    """The commands that stop and start the components of a kubeadm cluster. `on_node` runs one as root on a node.

    The scheduler and the controller manager are static Pods, which the kubelet stops when their manifest is moved away.
    With `has_shell`, a shell on the node splits the command into words again, as with SSH.
    """

    def in_shell(script: str) -> str:
        word = shlex.quote(script) if has_shell else script
        return f'sh -c "{word}"'

    commands = {
        KUBELET: ("systemctl stop kubelet", "systemctl start kubelet"),
        RUNTIME: ("systemctl stop containerd", "systemctl start containerd"),
    }
    for component in COMPONENTS:
        running = f"{MANIFESTS}/kube-{component}.yaml"
        stopped = f"/etc/kubernetes/kube-{component}.yaml.stopped"
        commands[component] = (f"mv {running} {stopped}", in_shell(f"test -e {running} || mv {stopped} {running}"))
    templates = {
        (what, verb): (f"{on_node} {command}",)
        for what, (stop, start) in commands.items()
        for verb, command in (("crash", stop), ("stop", stop), ("restart", start))
    }
    scripts = {
        "write": f"echo {{base64}} | base64 -d >{MANIFESTS}/kubesim-replay.{{namespace}}.{{number}}.json",
        "remove": f"rm -f {MANIFESTS}/kubesim-replay.{{namespace}}.*.json",
    }
    for verb, script in scripts.items():
        templates[STATIC_PODS, verb] = (f"{on_node} {in_shell(script)}",)
    return templates


def operations(fault: Fault) -> list[Operation] | None:
    """The node operations for a fault; None if the fault cannot be injected into a real node."""
    verb = fault.verbs[0]
    value: Any = getattr(fault, verb)
    if verb in ("crash", "stop", "restart", "pause", "resume"):
        if value in COMPONENTS:
            return [Operation(value, verb, CONTROL_PLANE)]
        what, _, name = value.rpartition("/")
        if what not in ("", KUBELET, RUNTIME) or name in (CONTROL_PLANE, "apiserver"):
            return None
        return [Operation(what or NODE, verb, name)]
    if verb in ("partition", "repair") and not fault.one_way and "*" not in value:
        ends = {end.removeprefix("kubelet/") for end in value}
        others = ends - {CONTROL_PLANE, "apiserver"}
        if len(others) == 1 and len(ends) == 2 and "/" not in min(others):
            return [Operation(LINK, verb, others.pop())]
    return None


def undo_of(done: Sequence[Operation]) -> list[Operation]:
    """The operations that undo these faults, in reverse order."""
    open_: dict[Operation, None] = {}
    for operation in done:
        undo = UNDOES.get(operation.verb)
        if undo is not None:
            open_[operation._replace(verb=undo)] = None
        else:
            open_.pop(operation, None)
    return list(reversed(open_))


async def run_command(command: Sequence[str]) -> str:
    """Runs a command and returns its output. Raises CommandFailedError if it fails.

    Ctrl-C does not reach the command, and the first cancellation waits for it to finish. An interrupted `minikube node
    stop` would leave a node that still looks as if it were running, and that powers off after the cleanup.
    """
    # The shield includes the start, because asyncio kills a process whose creation is cancelled.
    running = asyncio.ensure_future(_run_to_end(command))
    try:
        return await asyncio.shield(running)
    except asyncio.CancelledError:
        with suppress(CommandFailedError):
            await running
        raise


async def _run_to_end(command: Sequence[str]) -> str:
    shown = shlex.join(command)
    if need := real_minikube_needed(command[0]):  # `--clean-up` has no plan that would have checked it.
        raise CommandFailedError(f"`{shown}` {need}")
    try:
        process = await asyncio.create_subprocess_exec(
            find_program(command[0]), *command[1:], stdin=asyncio.subprocess.DEVNULL, stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT, env=host_environment(os.environ), **detached(),
        )  # fmt: skip
    except OSError as error:
        raise CommandFailedError(f"`{shown}` cannot be run ({error.strerror})") from None
    try:
        printed, _ = await process.communicate()
    finally:
        if process.returncode is None:
            process.terminate()
            await process.wait()
    text = printed.decode(errors="replace").strip()
    if process.returncode:
        said = f": {text[-OUTPUT_SHOWN:]}" if text else ""
        raise CommandFailedError(f"`{shown}` failed with exit code {process.returncode}{said}")
    return text
