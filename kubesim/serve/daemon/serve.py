"""The background process that simulates a cluster and serves it over HTTPS.

It boots in virtual time, so the ten-second boot takes only a moment, and then runs at the user's speed. The epoch is
chosen so that virtual time equals wall-clock time at the end of the boot, because kubectl computes some ages from the
local clock. SIGTERM, or Ctrl-C in the foreground, shuts it down gracefully. SIGHUP replaces the cluster of an exercise
(`kubesim.serve.profiles.daemon`). Acknowledged writes survive any kind of exit (`kubesim.serve.daemon.state`).

The command line runs `python -m kubesim.serve.daemon.serve HOME PROFILE REPORT`, where REPORT is an inherited file
descriptor, or calls `run_service` in the foreground.
"""

from __future__ import annotations

import gc

if __name__ == "__main__":
    gc.disable()  # As in the command line: imports create no garbage. `sim.run` enables it again.

import asyncio
import errno
import json
import os
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import cache, partial
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any, TextIO

import msgspec

from kubesim.addons import Addons, host_path
from kubesim.addons.dns.manifests import SERVICE_WITHOUT_COREDNS
from kubesim.api.services import SHARED_STORAGE
from kubesim.api.session import Session
from kubesim.api.wire import KubeletCall
from kubesim.apiserver import ApiServer
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.serve.control.saved_nodes import save_nodes_on_change
from kubesim.serve.daemon.control_api import Control
from kubesim.serve.daemon.description import TAKE_OVER_SECONDS, Description
from kubesim.serve.daemon.history_limit import enforce_history_limit
from kubesim.serve.daemon.host_webhooks import IN_AN_EXERCISE, HostWebhooks
from kubesim.serve.daemon.https_server import HOST, HttpsServer
from kubesim.serve.daemon.log import Log
from kubesim.serve.daemon.readiness import check_ready, coredns, follow_boot, wait_for_dns
from kubesim.serve.daemon.saved_volumes import load_volumes, save_volumes
from kubesim.serve.daemon.signing import served_trust
from kubesim.serve.daemon.state import State
from kubesim.serve.daemon.supervisor import Supervisor
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.serve.profiles.tls import admin_digest, server_context
from kubesim.sim import NANOSECONDS_PER_SECOND, SimLoop, Tasks, run
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.clock import UNIX_EPOCH, wall_now
from kubesim.system.processes import Signal, open_inherited
from kubesim.system.streams import prepare_streams

DNS = "dns"
BOOT_SECONDS_MAX = 300  # In virtual time. Every boot ends, whatever the initial state.
BOOT_SECONDS = 10  # How long a boot takes in virtual time, however many nodes there are.

if TYPE_CHECKING:  # Only some clusters use MQTT or a served or external etcd; the others do not import these.
    from kubesim.serve.daemon.bus import Bus
    from kubesim.serve.daemon.etcd_ports import EtcdPorts
    from kubesim.serve.daemon.remote_state import RemoteState

    AnyState = State | RemoteState

Tell = Callable[[dict[str, Any]], None]


class Service:
    """One run of a profile's cluster. `tell` receives {"progress": text} and, once it is serving, {"ready": …}."""

    def __init__(self, profile: Profile, settings: Settings, tell: Tell, out: TextIO) -> None:
        self._profile = profile
        self._settings = settings
        self._tell = tell
        self._log = Log(out)
        self._ending: asyncio.Future[int] | None = None  # The signal that ends the run.
        self._booting: asyncio.Task[None] | None = None
        self._described = Description(settings, profile)
        self._exercise = self._described.exercise
        self._scenario = self._described.scenario
        self._control_plane = self._described.control_plane

    async def run(self) -> int:
        """Boots, serves until a signal arrives, shuts down, and returns the signal."""
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        self._ending = loop.create_future()
        can_begin_anew = self._exercise is not None or self._profile.exercise_file.exists()
        for number in (Signal.SIGTERM, Signal.SIGINT, *([Signal.SIGHUP] if can_begin_anew else ())):
            loop.add_signal_handler(number, self._end, number)
        state = await self._state()
        cluster = self._make_cluster(state)
        webhooks = self._limit_host_calls(cluster)
        loop.set_exception_handler(Supervisor(cluster.sim, self._log).note)
        self._booting = loop.create_task(self._boot(cluster, state), name="boot")
        try:
            await self._booting
        except asyncio.CancelledError:
            await cluster.stop()
            await state.end(cluster)
            return self._ending.result()
        webhooks.restore(is_new=state.is_new)
        save_nodes_on_change(cluster, self._described.nodes, self._keep)
        cluster.registries.subscribe(self._keep_registry_change)
        loop.pace(self._settings.speed)
        control = await self._make_control(cluster)
        lesson = await self._advance_lesson(loop, control) if state.is_new else None
        await control.reopen_dashboard()
        etcd = await self._serve_etcd(cluster)
        http_server = await self._serve(cluster, control, webhooks, state.found)
        bus = self._bus(cluster, control)
        async with Tasks("service") as tasks:
            self._reach_real_kubelets(cluster, tasks)
            tasks.spawn(enforce_history_limit(cluster, self._settings.history_bytes), "history")
            tasks.spawn(state.keep_log_short(cluster.etcd), "log")
            if self._scenario is not None and self._exercise is None and state.is_new:
                if self._profile.exercise_file.exists():  # A course page has requested it and is about to connect.
                    control.player.is_watched = lambda: True
                tasks.spawn(adopt(lesson) if lesson else control.player.play_first(self._scenario), "scenario")
            ended_by = await self._ending
        self._log.write("service_ends", signal=Signal(ended_by).name)
        loop.pace(1.0)  # `kubesim stop` waits in real seconds.
        if bus is not None:
            await bus.stop()
        if etcd is not None:
            await etcd.stop()
        await control.stop()
        await http_server.stop()
        await cluster.stop()
        if ended_by == Signal.SIGHUP:
            await cluster.etcd.end()  # The next cluster reuses none of this state.
            return ended_by
        await state.end(cluster)
        self._keep_volumes(cluster)
        await self._keep_story(cluster)
        return ended_by

    async def _advance_lesson(self, loop: SimLoop, control: Control) -> asyncio.Task[None] | None:
        """Runs the scenario up to `scenario_seconds` in virtual time. Returns the task that runs the rest."""
        seconds = self._settings.scenario_seconds
        if self._scenario is None or seconds is None:
            return None
        from kubesim.lessons.scenario.runner import ADDONS_SECONDS

        spec = self._scenario.scenario.spec
        loop.virtual()
        lesson = loop.create_task(control.player.play_first(self._scenario), name="scenario")
        await asyncio.sleep(min(seconds, spec.until) + (ADDONS_SECONDS if spec.cluster.addons else 0))
        loop.pace(self._settings.speed)
        return lesson

    def _limit_host_calls(self, cluster: SimCluster) -> HostWebhooks:
        webhooks = HostWebhooks(cluster, self._profile, self._log.write)
        cluster.sim.network.host_call_refusal = webhooks.refusal if self._exercise is None else lambda _: IN_AN_EXERCISE
        return webhooks

    def _reach_real_kubelets(self, cluster: SimCluster, tasks: Tasks) -> None:
        async def call(node: str, asked: KubeletCall) -> Session | None:
            if node in cluster.runtimes:
                return None
            from kubesim.serve.daemon.real_kubelets import call_kubelet

            return await call_kubelet(self._profile, tasks, node, asked)

        def equip(server: ApiServer | None) -> None:
            if server is not None:
                server.kubelets.outside = call

        equip(cluster.apiserver)
        cluster.on_apiserver.append(equip)

    async def _keep_story(self, cluster: SimCluster) -> None:
        """Stores the last narrated lines. The cluster's state is already saved, so a failure is only logged."""
        from kubesim.serve.daemon.story import save_story

        try:
            await save_story(self._profile, cluster)
        except OSError as error:
            self._log.write("story_not_kept", error=str(error))

    def _keep_volumes(self, cluster: SimCluster) -> None:
        """Stores the data in shared volumes. The cluster's state is already saved, so a failure is only logged."""
        try:
            if SHARED_STORAGE in self._settings.addons:
                save_volumes(self._profile.volumes_file, cluster.network_disks)
            else:
                self._profile.volumes_file.unlink(missing_ok=True)
        except OSError as error:
            self._log.write("volumes_not_kept", error=str(error))

    async def _state(self) -> AnyState:
        if not self._settings.etcd_servers:
            return State(self._profile, self._log)
        from kubesim.serve.daemon.remote_state import RemoteState

        state = RemoteState(self._settings)
        await state.reach()
        return state

    async def _boot(self, cluster: SimCluster, state: AnyState) -> None:
        await state.install(cluster.etcd, survives_power_loss=self._settings.durability == "power-loss")
        first = self._exercise.play_start if self._exercise is not None and state.is_new else None
        is_plain = state.is_new and self._exercise is None and not self._settings.scenario
        prepare = partial(self._install_addons, cluster) if is_plain and DNS in self._settings.addons else None
        await boot(cluster, self._tell, off=self._settings.off, goes_on=not state.is_new, first=first, prepare=prepare)
        if is_plain and self._settings.control_plane_pods and prepare is None:
            await cluster.apply(SERVICE_WITHOUT_COREDNS)  # Every Pod's resolv.conf names its address.

    async def _install_addons(self, cluster: SimCluster) -> None:
        """Enables a new cluster's addons in virtual time, so that names resolve as soon as it is served."""
        await Addons(cluster).restore(self._settings.addons)
        if cluster.nodes and not self._settings.without:
            await wait_for_dns(cluster)

    def _make_cluster(self, state: AnyState) -> SimCluster:
        epoch = wall_now() - timedelta(seconds=BOOT_SECONDS) - (self._exercise.age if self._exercise else timedelta())
        if not state.is_new:
            kept = UNIX_EPOCH + timedelta(seconds=state.unix_ns // NANOSECONDS_PER_SECOND + 1)
            epoch = max(wall_now() - timedelta(seconds=TAKE_OVER_SECONDS), kept)
        seed = self._settings.seed or int(
            epoch.timestamp()
        )  # A new seed at every start, so that names and UIDs do not repeat.
        trust = served_trust(self._profile.folder)
        cluster = self._described.cluster(seed, epoch=epoch, writes_policy=True, trust=trust, etcd=state.make_etcd)
        if SHARED_STORAGE in self._settings.addons and not state.is_new:
            cluster.network_disks.update({host_path.FOLDER: {}} | load_volumes(self._profile.volumes_file))
        cluster.sim.trace.subscribe(self._log.record(cluster.sim.clock))
        self._log.write("service_starts", nodes=len(cluster.nodes), seed=seed, restored=not state.is_new)
        for found in state.found:
            self._log.write("state_is_restored", found=found)
        return cluster

    async def _make_control(self, cluster: SimCluster) -> Control:
        addons = Addons(cluster, lambda names: self._keep(addons=names))
        is_exercise = bool(self._exercise and self._exercise.start)
        for name in self._settings.addons:
            # A restart keeps the user's changes to CoreDNS, such as an edited Corefile.
            is_installed = name in cluster.enabled_addons or (name == DNS and coredns(cluster) is not None)
            await addons.restore((name,), as_they_are=is_exercise or is_installed)
        if self._exercise is not None:
            await self._exercise.begin_in_profile(cluster)
        control = Control(
            cluster,
            addons=addons,
            name=self._profile.name,
            minikube_node=self._settings.minikube_node,
            made_of=lambda: self._described.made_of(self._settings),
            earlier=self._earlier_story,
            exercise=self._exercise,
            control_plane=self._control_plane,
            browsers=self._profile.browsers_file,
            log=self._log.write,
        )
        page_terminal = "kubesim.serve.dashboard.terminal:PageTerminal"
        files = {} if self._settings.scenario_seconds is None else await off_loop(self._described.given_files)
        terminal = cache(lambda: resolve_name(page_terminal)(cluster, self._profile, self._exercise, files))
        control.commands |= {  # These act on the profile, not its cluster, and are imported on first use.
            "POST course": lambda body: resolve_name("kubesim.serve.courses.course:course_overview")(
                self._profile, body
            ),
            "POST course/go": lambda body: resolve_name("kubesim.serve.courses.course:go_to_step")(self._profile, body),
            "POST terminal": lambda body: terminal().exchange(body),
            "POST terminal/edited": lambda body: terminal().end_edit(body),
        }
        return control

    def _earlier_story(self) -> list[dict[str, Any]]:
        from kubesim.serve.daemon.story import earlier_story

        return earlier_story(self._profile)

    def _bus(self, cluster: SimCluster, control: Control) -> Bus | None:
        """Starts the MQTT bus, if the profile has a broker."""
        if not self._settings.mqtt:
            return None
        from kubesim.serve.bridge.address import parse_address
        from kubesim.serve.daemon.bus import TOKEN_VARIABLE, Bus

        bus = Bus(
            cluster,
            control,
            parse_address(self._settings.mqtt, os.environ),
            self._settings.student or self._profile.name,
            commands=self._settings.mqtt_commands,
            token=os.environ.get(TOKEN_VARIABLE),
            play=control.player.play,
            log=self._log.write,
        )
        bus.start()
        return bus

    async def _serve(
        self, cluster: SimCluster, control: Control, webhooks: HostWebhooks, found: list[str]
    ) -> HttpsServer:
        folder = self._profile.folder
        owner = "" if self._exercise is None else admin_digest(folder)
        server = HttpsServer(cluster, control, server_context(folder), self._audit(), webhooks=webhooks, owner=owner)
        try:
            port = await server.start(self._settings.port)
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            raise ServiceError(port_in_use(self._settings.port)) from None
        await check_ready(HOST, port, self._profile.folder / "ca.crt")
        self._keep(port=port, control_port=server.control_port)
        self._log.write("service_is_ready", url=f"https://{HOST}:{port}")
        if self._profile.is_starting() or self._profile.is_ending():
            self._profile.mark_running()
        self._tell({"ready": {"port": port, "nodes": len(cluster.nodes), "found": found}})
        return server

    async def _serve_etcd(self, cluster: SimCluster) -> EtcdPorts | None:
        """Serves the cluster's etcd to external clients, if the profile enables that."""
        if not self._settings.etcd_port:
            return None
        from kubesim.serve.daemon.etcd_ports import EtcdPorts

        ports = EtcdPorts(cluster.etcd)
        await ports.start(self._settings.etcd_port)
        return ports

    def _audit(self) -> Callable[[bytes], Any] | None:
        """The unbuffered writer for the audit log, if there is one."""
        if not self._settings.audit_log:
            return None
        try:
            return open(self._settings.audit_log, "ab", buffering=0).write
        except OSError as error:
            raise ServiceError(
                f"the audit log {self._settings.audit_log} cannot be written ({error.strerror})"
            ) from None

    def _keep(self, **changes: Any) -> None:
        """Updates the profile's settings for this run and later ones."""
        self._settings = msgspec.structs.replace(self._settings, **changes)
        try:
            self._profile.save(self._settings)
        except OSError as error:
            self._log.write("settings_not_kept", error=str(error), changed=",".join(changes))

    def _keep_registry_change(self, change: dict[str, Any]) -> None:
        self._keep(registry_changes=(*self._settings.registry_changes, change))

    def _end(self, number: int) -> None:
        assert self._ending is not None, "signals are heard once the loop runs"
        if not self._ending.done():
            self._ending.set_result(number)
            self._profile.mark_ending()
        if self._booting is not None and not self._booting.done():
            self._booting.cancel()


async def boot(
    cluster: SimCluster,
    tell: Tell,
    *,
    off: Sequence[str] = (),
    goes_on: bool = False,
    first: Callable[[SimCluster], Awaitable[None]] | None = None,
    prepare: Callable[[], Awaitable[None]] | None = None,
) -> None:
    """Boots the cluster, and runs it until virtual time has caught up with real time.

    `goes_on` is true for a restart from stored state. `prepare` is part of the boot, and `first` follows it.
    """
    try:
        with follow_boot(cluster, tell):
            async with asyncio.timeout(BOOT_SECONDS_MAX):
                await cluster.start(off=off, prepare=prepare)
    except NotReachedError as error:
        if not goes_on:
            raise ServiceError(f"the cluster failed to start: {error}") from None
    except TimeoutError:
        raise ServiceError(f"the cluster did not start within {BOOT_SECONDS_MAX} virtual seconds") from None
    if first is not None:
        await first(cluster)
    wall_ns = (wall_now() - UNIX_EPOCH) // timedelta(microseconds=1) * 1000
    behind_seconds = (wall_ns - cluster.sim.clock.unix_ns()) / NANOSECONDS_PER_SECOND
    taking_over_seconds = TAKE_OVER_SECONDS - cluster.sim.clock.now() if goes_on else 0
    await asyncio.sleep(max(0, behind_seconds, taking_over_seconds))


async def adopt(task: asyncio.Task[None]) -> None:
    """Waits for a task, and cancels it if the caller is cancelled."""
    await task


def port_in_use(port: int) -> str:
    """The error message for a port that is in use."""
    return f"port {port} is in use by another program; choose another with --port, or 0 for a free one"


def run_service(profile: Profile, settings: Settings, tell: Tell, out: TextIO) -> int:
    """Serves a cluster in this process until it receives a signal, and returns the signal."""
    return run(lambda: Service(profile, settings, tell, out).run())


def main(arguments: list[str]) -> int:
    """The entry point of the background process: waits for its certificates, then serves."""
    home, name, report = arguments
    prepare_streams()
    profile = Profile(Path(home), name)
    with os.fdopen(open_inherited(int(report)), "w", encoding="utf-8") as reports:

        def tell(message: dict[str, Any]) -> None:
            if reports.closed:
                return
            with suppress(OSError):  # The parent process may have closed the pipe.
                print(json.dumps(message), file=reports, flush=True)
                if "ready" in message:
                    reports.close()

        if not sys.stdin.readline():
            return 1  # The parent process has aborted the start.
        try:
            service = Service(profile, profile.settings(), tell, sys.stderr)
            while run(service.run) == Signal.SIGHUP:
                profile.begin_exercise()
                service = Service(profile, profile.settings(), tell, sys.stderr)
                gc.collect()  # The previous cluster has reference cycles, and `run` freezes all existing objects.
        except ServiceError as error:
            tell({"error": str(error)})
            return 2
    return 0


if __name__ == "__main__":
    code = main(sys.argv[1:])
    gc.freeze()  # Otherwise `kubesim stop` waits until Python has freed the cluster's objects.
    sys.exit(code)
