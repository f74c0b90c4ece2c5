"""One replay of a scenario on a real cluster, from the first check to the cleanup.

    async with Session(sim, access, options, tell) as session:
        plan = await session.plan(loaded)
        result = await session.play(loaded, plan, narrate, trace_to=file)

Opening checks that the cluster is allowed and reachable, has a supported version and grants the required permissions.
Closing undoes everything, however the replay ended; `cleaner.py` collects whatever it could not undo. If the connection
is lost or stalls, a run raises LostConnectionError instead of returning a result.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, closing
from functools import partial
from types import TracebackType
from typing import Self

import msgspec

from kubesim.api.connection import Login
from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.resources import NAMESPACES, NODES, PODS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.api.wire import Transport
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster import cleanup as cleaning
from kubesim.compare.real_cluster import safety
from kubesim.compare.real_cluster.cleaner import Cleaner
from kubesim.compare.real_cluster.cluster_time import (
    ServerVersion,
    adopt_cluster_time,
    get_server_version,
    skew_warning,
)
from kubesim.compare.real_cluster.connection_monitor import ConnectionMonitor
from kubesim.compare.real_cluster.drivers import CommandFailedError, Driver, choose, operations
from kubesim.compare.real_cluster.drivers.driver import (
    CONTROL_PLANE,
    LINK,
    NODE,
    STATIC_PODS,
    UNDOES,
    Operation,
    run_command,
)
from kubesim.compare.real_cluster.errors import THIS_SCENARIO, RealClusterError, UnsuitableClusterError
from kubesim.compare.real_cluster.fitting import (
    RealNode,
    are_hollow,
    node_spec,
    real_nodes,
    seconds_until_start,
    simulated_name,
    without_skipped,
)
from kubesim.compare.real_cluster.heartbeat import send_heartbeats
from kubesim.compare.real_cluster.in_pod.client import CLIENT_CPU, ClientPod
from kubesim.compare.real_cluster.in_pod.container import IMAGE
from kubesim.compare.real_cluster.in_pod.stand_in_transport import StandInTransport
from kubesim.compare.real_cluster.in_pod.stand_ins import StandIns
from kubesim.compare.real_cluster.interruption import PendingCleanup, never_failing
from kubesim.compare.real_cluster.journal import Journal, Undo
from kubesim.compare.real_cluster.new_cluster import new_cluster_for
from kubesim.compare.real_cluster.node_repair import NodeBefore, repair_patch
from kubesim.compare.real_cluster.plan import Plan, fit_plan
from kubesim.compare.real_cluster.preparation import Pull, pull_images, pulls_for, reserve_cpu, taint_control_plane
from kubesim.compare.real_cluster.progress import kubesim_warning
from kubesim.compare.real_cluster.real_flags import fit_flags, is_default, read_flags, required_flags
from kubesim.compare.real_cluster.real_run import RealRun
from kubesim.compare.real_cluster.renamed_connection import RenamedConnection
from kubesim.compare.real_cluster.renaming import DEFAULT, RenamedTransport, Substitutions
from kubesim.compare.real_cluster.requirements import real_image
from kubesim.compare.real_cluster.safety import check_permissions
from kubesim.compare.real_cluster.settling import Predict, settle
from kubesim.compare.real_cluster.stage import USER_AGENT, RealStage
from kubesim.compare.real_cluster.static_pods import mirror_names, write_commands
from kubesim.compare.real_cluster.storage import HOST_PATH_VALUES, storage_needed
from kubesim.compare.real_cluster.wanted_images import WantedImages
from kubesim.history.compare.recorded_run import IMITATED, LESSON, REPLAY
from kubesim.history.narration.events import Line
from kubesim.history.recording import Lines
from kubesim.kubectl.remote import RemoteConnection, access_of
from kubesim.kubectl.session import OWN_USER
from kubesim.scenario import Loaded, RunResult
from kubesim.scenario.judging.expectations import allow_slack
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.spec.schema import Fault
from kubesim.sim import Simulation, Tasks
from kubesim.sim.blocking_work import off_loop

ACCOUNT_SECONDS_MAX = 60.0
SUFFIX_DIGITS = 5
LABEL_LENGTH_MAX = 63
POLL_SECONDS = 0.2
# The namespaces of kubesim's Pods. The name of a scenario's namespace cannot begin with a hyphen.
CLIENTS = "-clients"
SETUP = "-setup"


class Options(msgspec.Struct, frozen=True, kw_only=True):
    """What the user allows the run to do."""

    driver: str = "auto"
    allowed_contexts: tuple[str, ...] = ()
    allow_disruption: bool = False
    skip_impossible: bool = False
    any_version: bool = False
    slack_seconds: float = 0.0  # The extra time allowed for each expectation.


class Session:
    """A connection to a cluster, and what was done there. `tell` is called with messages about the run itself."""

    def __init__(self, sim: Simulation, access: Access, options: Options, tell: Callable[[str], None]) -> None:
        safety.check_context(access, options.allowed_contexts)
        self.access = access
        self.options = options
        self.driver: Driver = choose(options.driver, access)
        self.version: ServerVersion
        self.speed = 1.0
        self._sim = sim
        self._tell = never_failing(tell)
        self._transport = HttpTransport(access)
        self.client = Client(self._transport, USER_AGENT)
        self._connections = [self._transport]
        self._namespace = ""
        self._cleanup: PendingCleanup | None = None
        self._journal: Journal | None = None
        self._stopped: dict[str, NodeBefore] = {}  # The powered-off nodes, with their earlier state.
        self._monitor: ConnectionMonitor | None = None
        self._stand_ins: StandIns | None = None

    async def __aenter__(self) -> Self:
        try:
            self.version = await get_server_version(self._transport)
            if self.version.is_kubesim:
                self._tell(kubesim_warning(self.access.context))
            if warning := skew_warning(self.version, any_version=self.options.any_version):
                self._tell(f"warning: {warning}")
            self.speed = await adopt_cluster_time(self._sim, self._transport)
        except BaseException:
            await self._transport.close()
            raise
        self._transport.on_reachable = self._reachable
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            await self._clean_up()
        finally:
            for transport in self._connections:
                await transport.close()
        if isinstance(error, ApiError | TransportError):
            raise RealClusterError(f'a request to context "{self.access.context}" failed: {error}') from None

    # -- before -----------------------------------------------------------------------------------------

    async def plan(self, loaded: Loaded) -> Plan:
        """Plans the replay of a scenario on this cluster."""
        wanted = {key: str(text) for key, text in loaded.scenario.spec.cluster.extra_config.items()}
        new_cluster = new_cluster_for(loaded, required_flags(wanted), self.access.context)
        plan = fit_plan(loaded, self.driver, await self.read_nodes(), safety.kind_of(self.access), new_cluster)
        kubelets = [] if are_hollow(plan.real_nodes) else plan.nodes.values()
        real = await read_flags(self.client, self._transport, kubelets)
        fit = fit_flags(wanted, real, new_cluster)
        plan.lacks.extend(fit.lacks)
        plan.warnings.extend(fit.warnings)
        plan.flags.update((key, text) for key, text in real if not is_default(key, text))
        if loaded.scenario.spec.replay.host_path_storage:
            plan.lacks.extend(await storage_needed(self.client))
        return plan

    async def read_nodes(self) -> list[RealNode]:
        """The cluster's nodes, with their free resources."""
        try:
            nodes = [item.object for item in (await self.client.list(NODES)).items]
            pods = [item.object for item in (await self.client.list(PODS)).items]
        except (ApiError, TransportError) as error:
            raise RealClusterError(f"the nodes of the cluster cannot be read: {error}") from None
        return real_nodes(nodes, pods)

    async def check(self, plan: Plan) -> None:
        """Raises RealClusterError if the plan is impossible or not allowed."""
        lacks = plan.lacks
        if plan.too_few_nodes and not self.options.skip_impossible:
            lacks = [plan.too_few_nodes, *lacks]
        if lacks:
            raise UnsuitableClusterError(f"{THIS_SCENARIO} {'. It also '.join(lacks)}", lacks[0])
        if plan.min_version and not self.options.any_version and self.version.is_older_than(plan.min_version):
            needs = f"needs Kubernetes {plan.min_version} or later"
            raise UnsuitableClusterError(f"{THIS_SCENARIO} {needs}, and the cluster is {self.version.text}", needs)
        if not plan.cpu.percent:
            raise UnsuitableClusterError("other Pods have requested all the CPU of a node", "needs more free CPU")
        if plan.impossible and not self.options.skip_impossible:
            raise UnsuitableClusterError(
                f"{THIS_SCENARIO} cannot be replayed on this cluster: " + "; ".join(plan.impossible)
                + " (--skip-impossible skips these steps, --driver chooses another driver)",
                plan.impossible[0],
            )  # fmt: skip
        if plan.disrupts and not self.options.allow_disruption:
            raise UnsuitableClusterError(
                "these steps affect the whole cluster, so they need --allow-disruption: " + "; ".join(plan.disrupts),
                "needs --allow-disruption",
            )
        await check_permissions(self.client, self.access, cluster_wide=bool(plan.disrupts))

    async def clean_leftovers(self, *, everything: bool = False) -> list[str]:
        """Cleans up after earlier replays, and returns the problems."""
        await self.retry_failed_cleanups()
        return await self._cleaner().clean_leftovers(everything=everything)

    async def retry_failed_cleanups(self) -> None:
        """Cleans up after the earlier runs of this process. Raises RealClusterError if a node may still be changed."""
        await self._cleaner().retry_own()

    # -- the run ----------------------------------------------------------------------------------------

    async def play(
        self, loaded: Loaded, plan: Plan, narrate: Callable[[Line], None], *, trace_to: Lines | None = None,
        everything: bool = False, predict: Predict | None = None, needs_verdict: bool = True,
    ) -> RunResult:  # fmt: skip
        """Replays the scenario in its own namespace.

        With `predict`, each step waits until the cluster has settled, and only the recording can be judged.
        With `needs_verdict`, an expectation that fails after a short stall raises LostConnectionError.
        """
        for action in plan.left_out:
            self._tell(f"left out: {action}")

        async def replay(stage: RealStage, description: Object) -> RunResult:
            played = RealRun(
                without_skipped(loaded, description), plan, narrate, stage, lambda fault: self.inject(plan, fault),
                trace_to=trace_to, everything=everything,
            )  # fmt: skip
            played.server = self.version.text
            described = {**description, "cluster": self._kind()}
            played.recording_meta = {REPLAY: described, LESSON: Outline.of(loaded).as_object()}
            if predict is not None:
                predicted = await off_loop(partial(predict, loaded, description))
                played.before_step = partial(settle, stage.observer, predicted)
                played.judged = []
            for entry in played.judged:
                allow_slack(entry, self.options.slack_seconds, loaded.scenario.spec.until)
            await self._prepare_traffic(plan, played)
            if seconds := seconds_until_start(loaded.scenario.spec, self._sim.clock.unix_ns() / 1e9):
                self._tell(f"waiting {seconds:.0f} s, so that CronJobs run at the same times as in the simulation")
                await asyncio.sleep(seconds)
            await self._write_static_pods(plan, stage)
            return await played.play()

        result = await self.run(loaded, plan, replay)
        if needs_verdict and result.has_failed and self._monitor is not None:
            self._monitor.check_no_delay()
        return result

    async def _prepare_traffic(self, plan: Plan, played: RealRun) -> None:
        namespace = self._related_namespace(CLIENTS)
        if plan.programs.senders.nodes:
            self._tell(f"starting the client Pods before the clock starts; they need the image {IMAGE}")
            await self._create_related_namespace(namespace)
        fills_nodes = played.scenario.spec.replay.free_cpu is not None
        await played.prepare_traffic(
            partial(ClientPod, self.client, self._transport, namespace, "0" if fills_nodes else CLIENT_CPU),
            lambda name: self._namespace if name == DEFAULT else self._related_namespace(name),
        )
        for problem in played.client_problems():
            self._tell(f"warning: {problem}")

    def _kind(self) -> str:
        """The kind of cluster for a recording. The server decides whether it is a kubesim."""
        if self.version.is_kubesim:
            return safety.KUBESIM
        kind = safety.kind_of(self.access)
        return "" if kind == safety.KUBESIM else kind

    async def run[Result](
        self, loaded: Loaded, plan: Plan, work: Callable[[RealStage, Object], Awaitable[Result]]
    ) -> Result:
        """Prepares the scenario's namespace and nodes, and calls `work` with them and with their description."""
        async with self._using_new_namespace(loaded.scenario.metadata.name):
            return await self._run_in_namespace(loaded, plan, work)

    async def pull_in_advance(self, scenarios: Sequence[tuple[Loaded, Plan]]) -> None:
        """Pulls the images of scenarios that other sessions will run. Raises UnavailableRegistryError."""
        wanted = WantedImages(scenarios, self.access.context)
        _, plan = scenarios[0]
        if pulls := pulls_for(plan.real_nodes, wanted):
            async with self._using_new_namespace("images"):
                await pull_images(self.client, self._namespace, pulls, wanted, self._tell)

    @asynccontextmanager
    async def _using_new_namespace(self, name: str) -> AsyncIterator[None]:
        """Creates the session's namespace, and shows other machines that it is in use. Closing deletes it."""
        suffix = self._sim.chance.uid().replace("-", "")[:SUFFIX_DIGITS]
        self._namespace = safety.run_namespace(name, suffix)
        self._cleanup = self._cleanup or PendingCleanup()
        run = safety.run_of(self._namespace)
        await self._create_namespace(self._namespace, run, {safety.OWNER_ANNOTATION: cleaning.owner()})
        self._journal = Journal(self.client, self._namespace, self.driver.name)
        async with Tasks("heartbeat") as tasks:
            tasks.spawn(send_heartbeats(self.client, self._namespace, self.speed), "heartbeat")
            yield

    async def _run_in_namespace[Result](
        self, loaded: Loaded, plan: Plan, work: Callable[[RealStage, Object], Awaitable[Result]]
    ) -> Result:
        run = safety.run_of(self._namespace)
        settings = loaded.scenario.spec.replay
        real_images = {image: real_image(loaded, image) for image in plan.images}
        wanted = WantedImages([(loaded, plan)], self.access.context)
        failed_pulls = await self._prepare(plan, wanted)
        await check_missing_images(plan, failed_pulls, wanted)
        namespaces = {name: self._related_namespace(name) for name in settings.namespaces}
        if (stand_ins := plan.programs.stand_ins) is not None:
            self._stand_ins = stand_ins.in_namespaces({DEFAULT: self._namespace, **namespaces})
        names = plan.nodes | plan.aliases | mirror_names(plan.static_pods, plan.nodes)
        values = HOST_PATH_VALUES if settings.host_path_storage else {}
        stage = RealStage(
            self._sim, self._with_stand_ins(self._transport), names, self._namespace, run,
            may_disrupt=self.options.allow_disruption, journal=self._journal,
            substitutions=Substitutions(namespaces, settings.stand_ins, plan.cpu.percent, values),
        )  # fmt: skip
        stage.client.make_transport = partial(self._connect_as, stage.transport)

        async def observe_and_work() -> Result:
            await stage.observer.wait_synced()
            return await work(stage, describe_replay(plan, real_images, failed_pulls))

        self._monitor = ConnectionMonitor(self.client, stage.namespace_observer, self.access.context, self.speed)
        async with Tasks("stage") as tasks:
            tasks.spawn(stage.observer.run(), "observer")
            return await self._monitor.guard(observe_and_work)

    @property
    def connection_problem(self) -> str:
        """Why the run has no verdict; "" while the connection works."""
        return self._monitor.problem if self._monitor is not None else ""

    @property
    def stall(self) -> str:
        """Describes a stall that was too short to abort the run, but may have shifted its times; "" if it had none."""
        return self._monitor.stall if self._monitor is not None else ""

    async def _prepare(self, plan: Plan, wanted: WantedImages) -> list[Pull]:
        """Taints nodes, pulls the images and reserves surplus CPU. Returns the pulls that failed."""
        assert self._journal is not None, "the journal is created with the namespace"
        pulls = pulls_for(plan.real_nodes, wanted)
        namespace = self._related_namespace(SETUP)
        try:
            for name in plan.tainted:
                await taint_control_plane(self.client, self._journal, name)
            if not pulls and not plan.cpu.reserved_milli_cpu:
                return []
            await self._create_related_namespace(namespace)
            await reserve_cpu(self.client, namespace, plan.cpu.reserved_milli_cpu)
            return await pull_images(self.client, namespace, pulls, wanted, self._tell) if pulls else []
        except (ApiError, TransportError) as error:
            raise RealClusterError(f"the nodes cannot be prepared for the replay: {error}") from None

    async def _write_static_pods(self, plan: Plan, stage: RealStage) -> None:
        assert self._journal is not None, "the journal is created with the namespace"
        for number, pod in enumerate(plan.static_pods):
            operation = Operation(STATIC_PODS, "write", plan.nodes[pod.node])
            manifest = stage.transport.substituted(pod.manifest)
            await self._journal.record(operation)
            await run_commands(write_commands(self.driver, operation, number, manifest), pod.text)

    def connection(self, renamed: RenamedTransport, login: Login) -> RenamedConnection:
        """A connection for all commands of kubectl, unlike the client of a stage."""
        transport = renamed if login.user == OWN_USER else self._connect_as(renamed, login)
        pages = RemoteConnection(login._replace(user=renamed.substituted(login.user)), self.access)
        return RenamedConnection(transport, pages, self._sim.clock.unix_ns)

    def _connect_as(self, renamed: RenamedTransport, login: Login) -> RenamedTransport:
        """A connection for a step that impersonates a user, as with `kubectl --as`."""
        login = login._replace(user=renamed.substituted(login.user))
        transport = HttpTransport(access_of(login, self.access))
        transport.patience = self._transport.patience
        transport.on_reachable = self._reachable
        self._connections.append(transport)
        return renamed.over(self._with_stand_ins(transport))

    def _with_stand_ins(self, transport: Transport) -> Transport:
        return transport if self._stand_ins is None else StandInTransport(transport, self._stand_ins)

    def _related_namespace(self, name: str) -> str:
        """The real name of another namespace of this replay."""
        return f"{self._namespace}-{name}"[:LABEL_LENGTH_MAX].rstrip("-")

    async def inject(self, plan: Plan, fault: Fault) -> None:
        """Injects a fault with the driver's commands. Raises RealClusterError if it is not planned, or not allowed."""
        planned = [act.operation for step in plan.steps for act in step.acts]
        for operation in operations(fault) or ():
            node = plan.control_plane if operation.node == CONTROL_PLANE else plan.nodes.get(operation.node, "")
            commands = self.driver.commands(operation, node) if node else None
            if commands is None:
                self._tell(f"left out: {operation.text}")
                continue
            if operation not in planned or not self.options.allow_disruption:
                raise RealClusterError(f"the fault {operation.text} was not planned, or needs --allow-disruption")
            assert self._journal is not None, "the journal is created with the namespace"
            if operation.what == NODE and operation.verb in ("crash", "stop"):
                self._stopped[node] = await self._journal.look(node)
            is_repair = operation.verb in UNDOES.values()
            if not is_repair:
                await self._journal.record(operation._replace(node=node))
            link = {"target": CONTROL_PLANE} if operation.what == LINK else {}
            self._sim.trace.emit("fault", verb=operation.verb, name=operation.target, **link)
            assert self._monitor is not None, "a fault is injected during a run"
            async with self._monitor.during_fault(is_repair=is_repair):
                await run_commands(commands, operation.text)
            if is_repair:  # The cleanup must repeat a repair that failed or was interrupted.
                await self._journal.record(operation._replace(node=node))
            if operation.verb == "restart" and operation.what == NODE and node in self._stopped:
                await self._welcome(node, self._stopped.pop(node))

    async def _welcome(self, name: str, before: NodeBefore) -> None:
        """Restores a restarted node: minikube's VMs rejoin as new Nodes, without the changes users made to the old."""
        try:
            node = await cleaning.wait_for_node(self.client, name)
        except TimeoutError:
            raise RealClusterError(f"node {name} was started but has not joined the cluster") from None
        if node.uid != before.uid and (patch := repair_patch(node.object, before)):
            self._tell(f"node {name} rejoined as a new Node object: restoring its labels, taints and cordon")
            await self.client.merge_patch(NODES, name, patch)

    async def _create_related_namespace(self, name: str) -> None:
        assert self._journal is not None, "the journal is created with the namespace"
        await self._journal.about_to_create(NAMESPACES, name)
        await self._create_namespace(name, safety.run_of(self._namespace), {})

    async def _create_namespace(self, name: str, run: str, annotations: dict[str, str]) -> None:
        metadata = {"name": name, "labels": {safety.RUN_LABEL: run}, "annotations": annotations}
        try:
            await self.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
            async with asyncio.timeout(ACCOUNT_SECONDS_MAX):
                await self._account_of(name)
        except TimeoutError:
            raise RealClusterError(
                f"namespace {name} has no ServiceAccount after {ACCOUNT_SECONDS_MAX:g} s: is "
                "kube-controller-manager running?"
            ) from None
        except (ApiError, TransportError) as error:
            if isinstance(error, AlreadyExistsError) and name == self._namespace:
                self._namespace = ""  # The cleanup must not delete it.
            raise RealClusterError(f"the namespace {name} cannot be created: {error}") from None

    async def _account_of(self, namespace: str) -> None:
        """Waits for the `default` ServiceAccount, without which Pods cannot be created in the namespace."""
        while True:
            try:
                await self.client.get(SERVICE_ACCOUNTS, "default", namespace)
                return
            except NotFoundError:
                await asyncio.sleep(POLL_SECONDS)

    # -- after ------------------------------------------------------------------------------------------

    async def _clean_up(self) -> None:
        if self._cleanup is None:
            return
        undo = self._journal.undo if self._journal else Undo()
        with closing(self._cleanup):
            if self._namespace and self._cleanup.is_aborted:
                self._cleaner().skip(self._namespace, undo)
            elif self._namespace:
                await self._cleaner().clean(self._namespace, undo)

    def _cleaner(self) -> Cleaner:
        words = []
        if self.access.context in self.options.allowed_contexts:
            words += ["--allow-context", self.access.context]
        if self.options.driver != "auto":
            words += ["--driver", self.options.driver]
        if self.options.any_version:
            words.append("--any-version")
        return Cleaner(self.client, self.access, self.driver, words, self.speed, self._sim.clock, self._tell)

    def _reachable(self, lost: TransportError | None) -> None:
        if lost is None:
            return
        self._tell(f"the cluster does not respond: {lost}")
        if self._monitor is not None:
            self._monitor.note_failed_request(lost)


async def run_commands(commands: list[list[str]], purpose: str) -> None:
    """Runs a driver's commands in order. Raises RealClusterError if one fails."""
    for command in commands:
        try:
            await run_command(command)
        except CommandFailedError as error:
            raise RealClusterError(f"{purpose}: {error}") from None


async def check_missing_images(plan: Plan, failed_pulls: list[Pull], wanted: WantedImages) -> None:
    """Raises RealClusterError if a run would only show that an image exists in kubesim alone."""
    for image in dict.fromkeys(image for _, image in failed_pulls):
        if image in plan.programs.missing and await wanted.is_needed(image):
            raise RealClusterError(
                f"the nodes lack the image {image}, and no stand-in can imitate its container; load the image with "
                "`minikube image load`, or see `kubesim manual reference/real-clusters#stand-ins`"
            )


def describe_replay(plan: Plan, real_images: dict[str, str], failed_pulls: list[Pull]) -> Object:
    """Describes the real nodes and the adaptations for the recording. `simulated_counterpart` reads this."""
    names = plan.scenario_names
    nodes = []
    # With --skip-impossible, the simulated side needs the scenario's own nodes for the skipped steps.
    for node in () if plan.too_few_nodes else plan.real_nodes:
        cached = [image for image, real in real_images.items() if (node.name, real) not in failed_pulls]
        cached += plan.programs.unused  # The node has their stand-in.
        nodes.append(node_spec(node, names.get(node.name, node.name), plan.cpu, cached))
    nodes.sort(key=lambda node: node["name"])
    adaptations = [*plan.warnings, *plan.adaptations]
    adaptations += [f"`{action}` is skipped" for action in plan.left_out]
    return {
        "nodes": nodes,
        "hollow": are_hollow(plan.real_nodes),
        "flags": plan.flags,
        "adaptations": adaptations,
        IMITATED: plan.programs.imitated,
        "senders": {load: simulated_name(names.get(node, node)) for load, node in plan.programs.senders.nodes.items()},
        "skippedCommands": plan.impossible_commands,
        "skippedActions": {
            str(step.number): [*step.impossible_actions] for step in plan.steps if step.impossible_actions
        },
    }
