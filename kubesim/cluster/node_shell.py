"""A shell on a simulated node, with the programs that act on the cluster itself.

`systemctl` starts and stops the kubelet, which also watches /etc/kubernetes/manifests.
"""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from kubesim.api.session import STDERR, STDOUT, Session
from kubesim.cluster.control_plane_pods import flag_notices
from kubesim.cluster.etcd_tools import etcd_programs
from kubesim.cluster.sim_cluster import SimCluster
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import ERR, Await, Program, Sleep, Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.files import Files, Volume
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import Tool
from kubesim.containers.sockets import Sockets
from kubesim.containers.terminal import Terminal
from kubesim.kubelet import Kubelet, NodeConfig
from kubesim.kubelet.node.node_files import PROGRAM, ignored_kubelet_settings, machine_environment, written_manifests
from kubesim.runtime.disks import shared_mounts
from kubesim.runtime.machine_programs import NAMES, systemctl_of
from kubesim.runtime.streaming import end, exit_status
from kubesim.sim import Tasks

LOOK_SECONDS = 1.0  # Polling replaces inotify, which a real kubelet uses to detect a changed manifest.


async def run_shell(cluster: SimCluster, node: NodeConfig, words: list[str], session: Session, *, tty: bool) -> None:
    """Runs a program on the host of `node` until it exits, the host is powered off or the session ends."""
    runtime = cluster.runtimes[node.name]
    host = cluster.faults.hosts[node.name]
    files = Files([Volume("", runtime.written_files), *map(Volume._make, shared_mounts(cluster.network_disks))])
    manifests = written_manifests(runtime)
    notices = flag_notices(node, runtime)

    def look_at_manifests() -> None:
        nonlocal manifests, notices
        if manifests == (current := written_manifests(runtime)):
            return
        earlier = notices
        manifests, notices = current, flag_notices(node, runtime)
        for text in (text for name, text in notices.items() if text != earlier.get(name)):
            session.send(STDOUT if tty else STDERR, (text.replace("\n", "\r\n") if tty else text).encode())
        if isinstance(kubelet := cluster.running(f"kubelet/{node.name}"), Kubelet):
            kubelet.read_manifests()

    async def keep_looking() -> None:
        while True:
            await cluster.sim.loop.sleep_period(LOOK_SECONDS)
            look_at_manifests()

    async with Tasks(f"shell/{node.name}") as tasks:
        tasks.spawn(keep_looking(), "manifests")
        environment = partial(environment_of, cluster, node, tasks)
        shell = Interpreter(environment(), files, cluster.sim.clock.unix_ns, is_terminal=tty)
        terminal = Terminal(session, stdin=True, tty=tty, sockets=Sockets(cluster.sim.network, node.name))
        unsubscribe = runtime.subscribe(lambda *_: files.show(environment()))  # Log files appear and disappear.
        host.on_power_off.append(terminal.hang_up)
        try:
            code = await terminal.run(shell.command(words))
            look_at_manifests()  # Its notices must be sent before the session ends.
            end(session, exit_status(code))
        finally:
            host.on_power_off.remove(terminal.hang_up)
            unsubscribe()
            look_at_manifests()


def environment_of(cluster: SimCluster, node: NodeConfig, tasks: Tasks) -> ContainerEnvironment:
    """The host's files and programs, including the programs that act on the cluster."""
    machine = machine_environment(node, cluster.runtimes[node.name])
    programs: dict[str, Tool] = {
        "/usr/bin/systemctl": partial(systemctl, cluster, node, tasks),
        **etcd_programs(cluster),
    }
    files = {**machine.files, **dict.fromkeys(programs, PROGRAM)}
    return replace(machine, programs={**machine.programs, **programs}, files=files)


def systemctl(cluster: SimCluster, node: NodeConfig, tasks: Tasks, shell: Shell, words: Sequence[str]) -> Program:
    """Starts, stops and restarts the kubelet. Read-only commands go to the node's regular systemctl."""
    verb, *units = [word for word in words if not word.startswith("-")] or [""]
    process = f"kubelet/{node.name}"
    if verb == "daemon-reload":
        return 0
    if verb not in ("start", "stop", "restart", "enable") or len(units) != 1 or units[0] not in NAMES:
        return (yield from systemctl_of(cluster.runtimes[node.name].journal)(shell, words))
    if process not in cluster.faults.targets():
        yield Write(ERR, f"Failed to {verb} kubelet.service: Unit kubelet.service not found.\n".encode())
        return 5
    if verb in ("stop", "restart") and cluster.running(process) is not None:
        # Polling would take virtual time, which does not pass in a paused cluster.
        yield Await(lambda: tasks.spawn(cluster.faults.stop(process), "stop"))
    starts = verb in ("start", "restart") or (verb == "enable" and "--now" in words)
    if starts and cluster.running(process) is None:
        for setting in ignored_kubelet_settings(node, cluster.runtimes[node.name]):
            shell.notice("reading the kubelet's configuration", f"the changes to {setting} have no effect")
        cluster.faults.restart(process)
        yield Sleep(0)  # Lets the kubelet start before the next command runs.
    return 0
