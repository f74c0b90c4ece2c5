"""The control API under /kubesim/v1/: operations on a running cluster that the Kubernetes API does not have.

Each command is one row of `Control.commands`; the command line sends it with `client.ask`.

Only members of system:masters are authorized, and `kubesim.serve.daemon.https_server` restricts that further for
exercises and simulated shells. Only `step` and `skip` need virtual time, so the API works while the clock is paused.
"""

import inspect
from collections.abc import Awaitable, Callable, Mapping
from functools import cached_property
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any

from kubesim.addons import Addons
from kubesim.api.errors import BadRequestError, ForbiddenError, NotFoundError, ServiceUnavailableError, TransportError
from kubesim.api.stored import Object
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.control import components, full_disk, images, nodes, scheduling
from kubesim.serve.control.etcd import stored_keys
from kubesim.serve.control.time import TimeControl

if TYPE_CHECKING:
    from kubesim.cluster.control_plane_pods import ControlPlanePods
    from kubesim.serve.control.action_runner import ActionRunner
    from kubesim.serve.control.local_ports import LocalPorts
    from kubesim.serve.control.node_ports import NodePorts
    from kubesim.serve.control.scenario_player import Player
    from kubesim.serve.control.watch import NarrationStreams
    from kubesim.serve.courses.exercise import ServedExercise
    from kubesim.serve.dashboard.server import Dashboard

PREFIX = "/kubesim/v1/"

# Receives the request body, then the path segment for each `*`. It may be async, and may raise ApiError.
Command = Callable[..., Object | Awaitable[Object]]


class Control:
    """Executes control commands on the cluster called `name`.

    `made_of` returns the cluster section of a saved scenario, except the nodes, and the files that it refers to.
    `earlier` returns the last narrated lines of earlier runs. `exercise` is the exercise that the cluster was created
    for, and `control_plane` has the control plane's Pods. `browsers` is the file that stores the dashboard's sessions.
    `folder` is the directory in which etcd stores the cluster.
    """

    def __init__(
        self,
        cluster: SimCluster,
        *,
        addons: Addons | None = None,
        name: str = "kubesim",
        minikube_node: str = "",
        made_of: Callable[[], tuple[Object, dict[str, str]]] = lambda: ({}, {}),
        earlier: Callable[[], list[Object]] = list,
        exercise: ServedExercise | None = None,
        control_plane: ControlPlanePods | None = None,
        browsers: Path | None = None,
        folder: Path | None = None,
        log: Callable[..., None] = lambda *_, **__: None,
    ) -> None:
        self._log = log
        self._browsers = browsers
        self._folder = folder
        self._exercise = exercise
        self._control_plane = control_plane
        self._name = name
        self._minikube_node = minikube_node  # New nodes are named after it, if it is set.
        self._made_of = made_of
        self._earlier = earlier
        self._dashboard: Dashboard | None = None
        self._local_ports: LocalPorts | None = None
        self.node_ports: NodePorts | None = None
        self._cluster = cluster
        self._time = TimeControl(cluster)
        self.commands = self._table(cluster, addons or Addons(cluster))

    def _table(self, cluster: SimCluster, addons: Addons) -> dict[str, Command]:
        """Maps method and path to a handler. Each handler documents its request body."""

        def late(name: str) -> Command:
            """A handler of (cluster, body) whose module is imported on the first request, to keep `start` fast."""
            return lambda body: resolve_name(name)(cluster, body)

        pods = self._control_plane
        return {
            "GET status": self._status,
            "GET flags": lambda _: {"flags": cluster.extra_config.flags},
            "GET clock": self._time.clock,
            "POST pause": self._time.pause,
            "POST resume": self._time.resume,
            "GET step": self._time.progress,
            "POST step": self._time.step,
            "POST skip": self._time.skip,
            "POST speed": self._time.speed,
            "GET nodes": lambda _: nodes.list_nodes(cluster),
            "POST nodes": lambda body: nodes.add_node(cluster, body, self._minikube_node),
            "POST nodes/*/*": lambda _, name, verb: nodes.switch_node(cluster, name, verb, pods),
            "DELETE nodes/*": lambda _, name: nodes.delete_node(cluster, name, pods),
            "POST components/*/start": lambda body, name: components.switch(cluster, pods, name, "start", body),
            "POST components/*/stop": lambda body, name: components.switch(cluster, pods, name, "stop", body),
            "POST fault": late("kubesim.serve.control.faults:cause_fault"),
            "GET addons": lambda _: {"addons": addons.all()},
            "POST addons/*/enable": lambda _, name: addons.enable(name),
            "POST addons/*/disable": lambda _, name: addons.disable(name),
            "GET images": lambda _: images.list_images(cluster),
            "POST images": lambda body: images.load_image(cluster, body),
            "GET registry": lambda _: {"changes": cluster.registries.changes()},
            "POST registry": lambda body: images.change_registry(cluster, body),
            "POST etcd/get": lambda body: stored_keys(cluster, body),
            "GET attempts": lambda _: {"pods": scheduling.list_attempts(cluster)},
            "POST last-attempt": lambda body: scheduling.last_attempt(cluster, body),
            "POST explain-schedule": lambda body: scheduling.explain_asked(cluster, body),
            "POST proxy/rules": late("kubesim.serve.control.network:proxy_rules"),
            "POST trace-packet": late("kubesim.serve.control.network:trace_packet_path"),
            "GET namespaces/*/services/*/backends": self._describe_backends,
            "POST namespaces/*/services/*/local-ports/*": self._open_local_port,
            "GET node-ports": self._describe_node_ports,
            "POST events": late("kubesim.serve.control.events:events_about"),
            "POST why": self._explain,
            "GET deadlines": late("kubesim.serve.control.why:what_is_due"),
            "POST watch": lambda body: self._watching.lines(body),
            "POST scenario": self._save_scenario,
            "GET exercise": lambda _: self._served_exercise().sheet(),
            "POST exercise": lambda _: self._exercise.page_sheet() if self._exercise is not None else {},
            "POST exercise/files": lambda body: {"files": self._exercise.take_files(body) if self._exercise else {}},
            "POST exercise/hint": lambda _: self._served_exercise().give_hint(),
            "POST exercise/position": lambda body: self._served_exercise().move_to(body),
            "POST lesson": lambda _: self.player.sheet(),
            "POST logs": late("kubesim.serve.control.dashboard_actions:logs"),
            "POST yaml": late("kubesim.serve.control.dashboard_actions:encode_yaml"),
            "POST scale": late("kubesim.serve.control.dashboard_actions:scale"),
            "POST actions": late("kubesim.serve.control.actions:list_actions"),
            "POST act": lambda body: self._actions.run(body),
            "POST dashboard": self._open_dashboard,
            "POST dashboard/news": lambda body: self._begun_dashboard().news(str(body.get("after") or "")),
        }

    async def handle(self, user: User, method: str, path: str, body: Any) -> Object:
        """Handles one request, whose `path` starts with PREFIX. Raises ApiError if it is rejected."""
        if MASTERS not in user.groups:
            raise ForbiddenError(f'User "{user.name}" cannot {method.lower()} path "{path}"')
        if not isinstance(body, Mapping | None):
            raise BadRequestError("the body must be a JSON object")
        try:
            return await self._act(method, path, dict(body or {}))
        except TransportError as error:
            raise ServiceUnavailableError(
                f"this command needs the API server ({error}); `kubesim status` shows what is stopped"
            ) from None
        finally:
            if self._dashboard is not None:
                self._dashboard.wake()  # The clock's mode or speed may have changed.

    async def stop(self) -> None:
        """Closes the dashboard's connections and the local ports of Services."""
        if self._local_ports is not None:
            await self._local_ports.stop()
        if self.node_ports is not None:
            await self.node_ports.stop()
        if self._dashboard is not None:
            await self._dashboard.stop()

    async def _act(self, method: str, path: str, body: Object) -> Object:
        asked = f"{method} {path.removeprefix(PREFIX).rstrip('/')}".split("/")
        for pattern, command in self.commands.items():
            parts = pattern.split("/")
            if len(parts) == len(asked) and all(part in ("*", word) for part, word in zip(parts, asked, strict=True)):
                answer = command(body, *(word for part, word in zip(parts, asked, strict=True) if part == "*"))
                return await answer if inspect.isawaitable(answer) else answer
        raise NotFoundError(f"there is no {method} {path}")

    async def _status(self, body: Object) -> Object:
        clock = await self._time.clock(body)
        status = {"clock": clock, "components": components.states(self._cluster), **nodes.list_nodes(self._cluster)}
        if problem := await full_disk.full_disk_problem(self._folder):
            status["problem"] = f"{problem} {full_disk.REMEDY}"
        return status

    async def _explain(self, body: Object) -> Object:
        from kubesim.serve.control.why import explain_object, is_about_earlier_time

        answer = await explain_object(self._cluster, body)
        problem = "" if is_about_earlier_time(body) else await full_disk.full_disk_problem(self._folder)
        return full_disk.with_full_disk(answer, problem) if problem else answer

    @cached_property
    def player(self) -> Player:
        """The scenario runner of the cluster."""
        from kubesim.serve.control.scenario_player import Player

        return Player(self._cluster, lambda: self._time.pause({}), self._log)

    @cached_property
    def _watching(self) -> NarrationStreams:
        from kubesim.serve.control.watch import NarrationStreams

        return NarrationStreams(self._cluster)

    @cached_property
    def _actions(self) -> ActionRunner:
        from kubesim.serve.control.action_runner import ActionRunner

        return ActionRunner(self._cluster, self._on_button)

    def _describe_backends(self, _: Object, namespace: str, name: str) -> Object:
        from kubesim.serve.control.service_tunnel import describe_backends

        return describe_backends(self._cluster, f"{namespace}/{name}")

    def _open_local_port(self, _: Object, namespace: str, name: str, port: str) -> Object:
        if self._local_ports is None:
            from kubesim.serve.control.local_ports import LocalPorts

            self._local_ports = LocalPorts(self._cluster, self._log)
        return self._local_ports.open(f"{namespace}/{name}", port)

    async def open_node_ports(self) -> list[str]:
        """Keeps the node ports open on 127.0.0.1 from now on. Returns the notices about those that are not."""
        from kubesim.serve.control.node_ports import NodePorts

        self.node_ports = NodePorts(self._cluster, self._log)
        await self.node_ports.start()
        return [port["notice"] for port in await self.node_ports.describe() if port["notice"]]

    async def _describe_node_ports(self, _: Object) -> Object:
        return {"ports": [] if self.node_ports is None else await self.node_ports.describe()}

    async def _save_scenario(self, _: Object) -> Object:
        from kubesim.serve.control.saved_scenario import saved_scenario

        return {"name": self._name, "files": await saved_scenario(self._cluster, self._name, *self._made_of())}

    def _served_exercise(self) -> ServedExercise:
        if self._exercise is None:
            raise NotFoundError("this cluster is not an exercise; `kubesim exercise start` starts one")
        return self._exercise

    async def _open_dashboard(self, _: Object) -> Object:
        return {"url": await self._begun_dashboard().address()}

    async def reopen_dashboard(self) -> None:
        """Admits the browsers that were logged in to the dashboard of an earlier run, if there were any."""
        if self._browsers is not None and self._browsers.exists():
            await self._begun_dashboard().reopen()

    def pod_letters(self) -> dict[str, str]:
        """The key of each Pod, by its letter in the dashboard's figure."""
        return {} if self._dashboard is None else self._dashboard.pod_letters()

    def _begun_dashboard(self) -> Dashboard:
        if self._dashboard is None:
            from kubesim.serve.dashboard.server import Dashboard

            self._dashboard = Dashboard(self._cluster, self._name, self._on_button, self._earlier(), self._browsers)
        return self._dashboard

    async def _on_button(self, path: str, body: object) -> Object:
        """Executes the request of a dashboard button."""
        return await self.handle(User("kubesim-dashboard", groups=(MASTERS,)), "POST", PREFIX + path, body)
