"""The cluster of the browser version, for one segment of its journal: boots it and applies the student's inputs.

It is a served cluster without the HTTP server: it has the same settings, control endpoint and exercise. It uses the
dates and seed of `kubesim run`, so a live lesson continues exactly like its recording.
"""

import asyncio
import sys
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from functools import partial
from hashlib import sha256
from heapq import merge
from pathlib import Path
from typing import Any

import msgspec

from kubesim.addons import Addons
from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.stored import Object
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.defaults import EARLIER_DEFAULTS, STORAGE_ADDONS, STORAGE_CLASS, STORAGE_PROVISIONER
from kubesim.etcd.balancer import current_state, load_state
from kubesim.kubectl.shell.bash import describe_error
from kubesim.lessons.course import LIBRARY
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.loading.load import load_scenario
from kubesim.scenario.setup.nodes import node_names
from kubesim.serve.checkpoint.restart import Restart, take_checkpoint
from kubesim.serve.control.saved_nodes import save_nodes_on_change
from kubesim.serve.control.scenario_player import seconds_to_reach
from kubesim.serve.courses.exercise import read_exercise
from kubesim.serve.courses.exercise_cluster import settings_of
from kubesim.serve.courses.hints import give_hint, hints_given
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.daemon.description import Description
from kubesim.serve.daemon.history_limit import enforce_history_limit
from kubesim.serve.daemon.log import Log
from kubesim.serve.daemon.supervisor import Supervisor
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import NANOSECONDS_PER_SECOND, Mode, Tasks
from kubesim.sim.clock import UNIX_EPOCH, VIRTUAL_EPOCH
from kubesim.sim.idle import Skip
from kubesim.sim.turns import TurnLoop
from kubesim.site.browser.generated_values import GeneratedValues
from kubesim.site.browser.journal import Input, OpeningError, Segment, Snapshot, Start
from kubesim.site.browser.links import published_consent, unpack
from kubesim.site.browser.terminal import Post, Workspace

STUDENT = User("student", groups=(MASTERS,))
HISTORY_BYTES_MAX = 24 * 10**6  # WebAssembly's memory never shrinks.
PLAIN = Settings(addons=STORAGE_ADDONS, control_plane_pods=True, complete_manifests=True, kube_proxy_pods=True)


class TabCluster:
    """A cluster that boots on construction, from the snapshot `first` if given. `folder` is an empty scratch directory.

    `post` receives what the page shows: output, an editor or a notice. The inputs that are already in `segment` are
    replayed. For a teacher's replay, `file` is the exercise to use instead of `start`, and `values` adapts the inputs.
    """

    def __init__(
        self,
        start: Start,
        folder: Path,
        post: Post,
        segment: Segment,
        first: Snapshot | None = None,
        *,
        file: Path | None = None,
        values: GeneratedValues | None = None,
    ) -> None:
        self._values = values
        self.segment = segment
        self.first = first
        self._post = post
        self._profile = Profile(folder)
        self._begins_ns = 0
        self.loop = TurnLoop()
        self._life = self.loop.create_task(self._live(start, file), name="tab")
        self._life.add_done_callback(lambda _: self.loop.pause())
        self.loop.run_forever()  # Until the boot ends and the clock is paced.
        if self._life.done():
            self.loop.close()
            try:
                self._life.result()
            except (ServiceError, ScenarioError, NotReachedError) as error:
                raise OpeningError(str(error).replace(f"{folder}/shared/", "")) from None
        self.loop.replay_skip(Skip(self.loop.now_ns, self._begins_ns))  # A long lesson skips its idle time.
        self.control.player.is_watched = lambda: True  # The recording has already asked the earlier questions.
        self._skips_at_boot = len(self.loop.idle.skips)
        entries: tuple[Iterable[Input | Skip], ...] = (segment.inputs, segment.skips)
        for each in merge(*entries, key=start_of):
            if isinstance(each, Input):
                self.loop.run_to(each.time_ns)
                self._carry_out(each, lambda _: None)
            else:
                self.loop.replay_skip(each)
        self.loop.run_to(segment.end_ns)

    def take(self, path: str, body: Object, reply: Post) -> None:
        """Records and applies an input. `reply` receives {"answer"} or {"error"}, in this turn or a later one."""
        self.segment.inputs.append(Input(self.loop.now_ns, path, body))
        self._carry_out(self.segment.inputs[-1], reply)

    def skips(self) -> list[Skip]:
        """The idle time that steps have skipped since the boot."""
        return self.loop.idle.skips[self._skips_at_boot :]

    def digest(self) -> str:
        """The SHA-256 of every key, value and revision in etcd."""
        store = self.cluster.etcd.store
        return sha256(msgspec.msgpack.encode((store.revision, store.current_kvs()))).hexdigest()

    def snapshot(self) -> Snapshot:
        """The state that is needed for a restart."""
        return Snapshot(
            current_state(self.cluster.etcd),
            self.cluster.sim.clock.unix_ns(),
            msgspec.structs.replace(self._settings, speed=self.loop.speed),
            self.workspace.shell.save(),
            hints_given(self._profile),
            is_paused=self.loop.mode is Mode.PAUSED,
            checkpoint=take_checkpoint(self.cluster, self.described, suspends=True),
        )

    def fast_forward(self) -> None:
        """Resumes a paused cluster. From now on time passes as fast as possible, and not in turns."""
        self._carry_out(Input(self.loop.now_ns, "do/resume", {}), lambda _: None)
        self.loop.virtual()

    def close(self) -> None:
        """Stops the cluster and closes its loop."""
        self.loop.virtual()
        with asyncio.Runner(loop_factory=lambda: self.loop) as runner:  # It cancels the tasks that are left.
            runner.run(self.cluster.stop())

    async def ask(self, method: str, path: str, body: Object) -> Object:
        """Sends a request to the control API. Raises ApiError."""
        if path.startswith("dashboard"):  # It would open a port, even on a teacher's machine.
            raise NotFoundError("the dashboard is on this page")
        return await self.control.handle(STUDENT, method, PREFIX + path, body)

    # -- inputs ---------------------------------------------------------------------------------------

    def _carry_out(self, given: Input, reply: Post) -> None:
        self.loop.call_soon(self._tasks.spawn, self._answer(given, reply), "input")
        self.loop.run_to(given.time_ns)

    async def _answer(self, given: Input, reply: Post) -> None:
        try:
            if given.path == "do/act" and self._values is not None:
                body = {field: self._values.in_argument(text, self.cluster) for field, text in given.body.items()}
                reply({"answer": await self.ask("POST", "act", body)})
            elif given.path.startswith("do/"):
                reply({"answer": await self.ask("POST", given.path.removeprefix("do/"), given.body)})
            else:
                reply({"answer": self.workspace.take(given.path, given.body)})
        except (ApiError, TransportError, OSError) as error:
            reply({"error": str(error)})
        except Exception as error:  # Only this request fails; the cluster keeps running.
            reply({"error": describe_error(error)})

    # -- boot -----------------------------------------------------------------------------------------

    async def _live(self, start: Start, file: Path | None) -> None:
        home = self._profile.home
        self._settings = settings_for(file or file_for(start, home), start.settings, home, self.first)
        if self.first is None and self.segment.has_earlier_defaults:
            self._settings = earlier_settings(self._settings, self.segment)
        self._profile.save(self._settings)
        self.described = described = Description(self._settings, self._profile)
        self.cluster = cluster = self._make_cluster()
        self.loop.set_exception_handler(partial(self._note_failure, Supervisor(cluster.sim, Log(sys.stderr))))
        self.workspace = Workspace(
            cluster, self.ask, self._post, self.segment.attempts, described.given_files(), self._values
        )
        await self._boot()
        if self._values is not None:
            self._values.follow(cluster)
        async with Tasks("tab") as self._tasks:
            self._tasks.spawn(self.workspace.run(), "workspace")
            self._tasks.spawn(enforce_history_limit(cluster, HISTORY_BYTES_MAX), "history")
            self.loop.pace(self._settings.speed)
            if self.first is not None and self.first.is_paused:
                await self.ask("POST", "pause", {})
            if described.scenario is not None and described.exercise is None:
                await self._play(described.scenario, start)
            await self.loop.create_future()

    def _make_cluster(self) -> SimCluster:
        loaded = self.described.scenario
        first = self.first
        seed = loaded.scenario.spec.seed if loaded is not None else 1
        epoch = VIRTUAL_EPOCH
        if first is not None:
            seed = first.unix_ns // NANOSECONDS_PER_SECOND + 1  # A new seed, so that names and UIDs do not repeat.
            epoch = UNIX_EPOCH + timedelta(seconds=seed)
        make = partial(self.described.cluster, seed, is_new=first is None, epoch=epoch)
        if not self.segment.has_earlier_defaults:
            return make()
        cluster = make(default_storage=EARLIER_DEFAULTS.default_storage, writes_policy=not self._settings.scenario)
        use_earlier_rules(cluster)
        return cluster

    async def _boot(self) -> None:
        cluster = self.cluster
        exercise = self.described.exercise
        cluster.registries.subscribe(lambda new: self._keep(registry_changes=(*self._settings.registry_changes, new)))
        addons = Addons(cluster, lambda names: self._keep(addons=names))
        if self.first is not None:
            await self._restart(self.first)
        else:
            await cluster.start(prepare=self.described.start_system_pods)
            if exercise is not None:
                await exercise.play_start(cluster)
            if not self._settings.scenario:  # A lesson enables its addons itself.
                await addons.restore(self._settings.addons, as_they_are=bool(exercise and exercise.start))
            if exercise is not None:
                await exercise.begin(cluster, self.workspace.text_of)
        save_nodes_on_change(cluster, self.described.nodes, self._keep)
        self.control = Control(
            cluster, addons=addons, name="tab", exercise=exercise, control_plane=self.described.control_plane,
            made_of=lambda: self.described.made_of(self._settings),
        )  # fmt: skip

    async def _restart(self, snapshot: Snapshot) -> None:
        load_state(self.cluster.etcd, snapshot.etcd)
        self.workspace.restore(snapshot.shell)
        for _ in range(snapshot.hints):
            give_hint(self._profile, snapshot.hints)
        saved = snapshot.to_checkpoint()
        restart = Restart(self.cluster, self.described, saved)
        await restart.boot()
        if self.described.exercise is not None:
            await self.described.exercise.begin(self.cluster, self.workspace.text_of, saved.exercise)
        await restart.finish()

    async def _play(self, lesson: Loaded, start: Start) -> None:
        player = self.control.player
        if self.first is not None:
            player.hand_over(lesson)
            return
        seconds = seconds_to_reach(lesson, start.seconds)
        self._begins_ns = self.loop.now_ns + round(seconds * NANOSECONDS_PER_SECOND)
        await (player.play_for(lesson, seconds) if start.ends_lesson else player.play_first(lesson))

    def _note_failure(self, supervisor: Supervisor, loop: asyncio.AbstractEventLoop, context: Object) -> None:
        supervisor.note(loop, context)
        self._post({"trouble": f"A cluster component has failed: {describe_error(context.get('exception'))}"})

    def _keep(self, **changes: Any) -> None:
        self._settings = msgspec.structs.replace(self._settings, **changes)


def start_of(entry: Input | Skip) -> int:
    """The virtual time of an entry of the journal."""
    return entry.time_ns if isinstance(entry, Input) else entry.start_ns


def file_for(start: Start, folder: Path) -> Path | None:
    """The scenario or exercise of a link; None for three empty nodes."""
    if not start.shared:
        return LIBRARY.file_of(start.step) if start.step else None
    file = unpack(start.shared, folder / "shared")
    if start.settings:  # They can select Python that the defaults do not use, and a download is run on the host.
        from kubesim.site.browser.experiment_runs import load_run

        with suppress(ScenarioError):  # It is reported when the cluster is created.
            load_run(file, start.settings, published_consent(file))
    return file


def settings_for(file: Path | None, chosen: tuple[str, ...], folder: Path, first: Snapshot | None) -> Settings:
    """The settings for a link's cluster, or `PLAIN` without a file. After a restart, it keeps its nodes and addons."""
    settings = PLAIN
    if file is not None and file.name == "scenario.yaml":
        settings = scenario_settings(file, chosen)
    elif file is not None:
        settings = settings_of(read_exercise(file), folder)
    if first is None:
        return settings
    return msgspec.structs.replace(first.settings, scenario=settings.scenario, exercise=settings.exercise)


def earlier_settings(settings: Settings, segment: Segment) -> Settings:
    """The settings with which a journal of `EARLIER_DEFAULTS` began. Only its lessons had no strict images."""
    if settings == PLAIN:
        is_complete = segment.has_kube_proxy
        addons = (STORAGE_CLASS, STORAGE_PROVISIONER)
        settings = msgspec.structs.replace(
            settings, addons=addons, complete_manifests=is_complete, kube_proxy_pods=is_complete
        )
    return msgspec.structs.replace(
        settings, rate_limits=EARLIER_DEFAULTS.rate_limits, strict_images=not settings.scenario
    )


def scenario_settings(file: Path, chosen: tuple[str, ...]) -> Settings:
    """The initial nodes and addons of a lesson, or of an experiment with the `chosen` settings."""
    if chosen:
        from kubesim.site.browser.experiment_runs import load_run  # A lesson starts without it.

        scenario = load_run(file, chosen).scenario
    else:
        scenario = load_scenario(file).scenario
    return Settings(
        nodes=tuple(node_names(scenario)),
        addons=tuple(scenario.spec.cluster.addons),
        scenario=str(file),
        scenario_overrides=chosen,
    )
