"""The MQTT bus of a served cluster: publishes its state and trace, and executes commands.

    cmd/fault     {"id": "1", "crash": "node-2"}        a fault, written as in a scenario's step
    cmd/clock     {"id": "2", "do": "step", "seconds": 60}    pause, resume, step, speed
    cmd/scenario  {"id": "3", "name": "node-failure"}   runs the steps of a scenario on this cluster

Every command is answered at answers/ID. Commands are off unless the cluster was started with --mqtt-commands; with
KUBESIM_MQTT_TOKEN set, each must include it as `token`, since a classroom's broker often has no authentication.
"""

import hmac
import os
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from kubesim import KUBERNETES_VERSION
from kubesim.api import json_codec
from kubesim.api.errors import ApiError, TransportError
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.history.recording import Change, RecordingWriter
from kubesim.history.recording.moments import follow
from kubesim.scenario import Loaded, ScenarioError, find_scenario, load_scenario
from kubesim.scenario.library import library
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.posting import Poster
from kubesim.serve.bridge.publisher import Publisher, from_thread
from kubesim.serve.bridge.topics import QOS_STATE, Fields, Message, Topics, encode_payload
from kubesim.serve.control.faults import cause_fault
from kubesim.serve.control.watch import narrator_of
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.errors import ServiceError
from kubesim.sim import SimulationError, Tasks, UnknownTargetError
from kubesim.sim.clock import wall_seconds

if TYPE_CHECKING:
    from kubesim.serve.bridge.mqtt import Connection

IDLE_STEP_SECONDS = 10  # Rounds the idle time, so that the message changes less often.
TOKEN_VARIABLE = "KUBESIM_MQTT_TOKEN"
COMMAND_BYTES_MAX = 64 << 10
BUS = User("kubesim-bus", groups=(MASTERS,))
DRAIN_SECONDS = 3.0

Body = Mapping[str, Any]
Play = Callable[[Loaded], Awaitable[Fields]]


class CommandError(Exception):
    """A command is rejected; the message is the response."""


class Bus:
    """Publishes a cluster and executes commands. `token` is None if no token is required.

    Without `has_trace`, it publishes only the states, as a classroom needs them.
    """

    def __init__(
        self,
        cluster: SimCluster,
        control: Control,
        address: BrokerAddress,
        name: str,
        *,
        has_trace: bool,
        commands: bool,
        token: str | None,
        play: Play,
        log: Callable[..., None],
    ) -> None:
        self._cluster = cluster
        self._control = control
        self._commands = commands
        self._token = token
        self._play = play
        self._tasks = Tasks("bus")
        self._topics = Topics(address.prefix, name)
        self._connection = self._connect(address, log)
        self._has_trace = has_trace and not address.is_teacher
        self._publisher = Publisher(cluster, self._topics, self._connection.outbox, has_trace=self._has_trace)
        self._moved_seconds = wall_seconds()  # When the student last changed something, or reached a goal.
        self._reached = 0
        self._student = b""
        self._is_looking = False

    def _connect(self, address: BrokerAddress, log: Callable[..., None]) -> Connection | Poster:
        def log_there(event: str, **fields: object) -> None:
            from_thread(self._cluster, lambda: log(event, **fields))

        tick = partial(from_thread, self._cluster, self._tick)
        if address.is_teacher:
            return Poster(address, self._topics, on_tick=tick, log=log_there)
        from kubesim.serve.bridge.mqtt import Connection  # aiomqtt is an extra.

        command = partial(from_thread, self._cluster, self._command)
        return Connection(
            address, self._topics, takes_commands=self._commands, on_command=command, on_tick=tick, log=log_there
        )

    def start(self) -> None:
        """Starts publishing, whether or not the broker is reachable."""
        self._publisher.start()
        self._cluster.observer.listen(self._note_change, needs_heartbeats=False)
        if self._has_trace:
            self._publish_trace()
        self._connection.start()

    def _publish_trace(self) -> None:
        meta = {
            "cluster": self._topics.cluster,
            "server": KUBERNETES_VERSION,
            "start": self._cluster.sim.clock.timestamp(),
        }
        writer = RecordingWriter(self._publisher, self._cluster.sim.trace, meta)
        self._cluster.observer.listen(writer.change, needs_heartbeats=False)
        narrator = narrator_of(
            self._cluster, lambda line: writer.narrated(self._cluster.sim.clock.now_ns(), line.as_row())
        )
        follow(self._cluster.observer, narrator.ingest)

    async def stop(self) -> None:
        """Flushes the remaining messages for at most a few seconds, and disconnects."""
        self._is_looking = True  # A tick may still be pending.
        await self._tasks.stop()
        self._connection.close(DRAIN_SECONDS)

    # -- the student ------------------------------------------------------------------------------------

    def _tick(self) -> None:
        self._publisher.tick()
        if not self._is_looking:
            self._is_looking = True
            self._tasks.spawn(self._say_student(), "student")

    def _note_change(self, change: Change) -> None:
        origin = self._cluster.sim.trace.origins.get(change.revision)
        if origin is not None and change.kind not in ("Event", "Lease") and self._cluster.is_user_write(origin):
            self._moved_seconds = wall_seconds()

    async def _say_student(self) -> None:
        with suppress(ApiError, TransportError, ServiceError):  # The student may have stopped the apiserver.
            sheet = await self._control.handle(BUS, "POST", f"{PREFIX}exercise", {})
            goals = [{key: goal[key] for key in ("say", "holds", "undecided")} for goal in sheet.get("goals", ())]
            if (reached := sum(goal["holds"] for goal in goals)) > self._reached:
                self._reached, self._moved_seconds = reached, wall_seconds()
            idle = int(wall_seconds() - self._moved_seconds) // IDLE_STEP_SECONDS * IDLE_STEP_SECONDS
            hints = len(sheet.get("hints", ()))
            payload = encode_payload(
                {"exercise": sheet.get("title", ""), "goals": goals, "hints": hints, "idleSeconds": idle}
            )
            if payload != self._student:
                self._student = payload
                self._connection.outbox.put(Message(self._topics.student, payload, QOS_STATE, True))
        self._is_looking = False

    # -- commands ---------------------------------------------------------------------------------------

    def _command(self, what: str, payload: bytes) -> None:
        self._tasks.spawn(self._answer(what, payload), f"command {what}")

    async def _answer(self, what: str, payload: bytes) -> None:
        id_ = ""
        try:
            body = body_of(payload)
            id_ = str(body.get("id", ""))
            self._check(body)
            answer = {"ok": True, **await self._carry_out(what, body)}
        except (CommandError, ScenarioError, ApiError, UnknownTargetError) as error:
            answer = {"ok": False, "error": str(error)}
        if id_:
            self._connection.outbox.put(self._topics.answer(id_, {"command": what, **answer}))

    def _check(self, body: Body) -> None:
        if not self._commands:
            raise CommandError("commands are disabled; `kubesim start --mqtt-commands` enables them")
        if self._token is not None and not is_same(str(body.get("token", "")), self._token):
            raise CommandError("the command's token is wrong")

    async def _carry_out(self, what: str, body: Body) -> Fields:
        given = {key: value for key, value in body.items() if key not in ("id", "token")}
        if what == "fault":
            await cause_fault(self._cluster, given)
            self._publisher.tick()
            return {}
        if what == "clock":
            answer = await self._clock(given)
            self._publisher.tick()
            return answer
        if what == "scenario":
            return await self._scenario(given)
        raise CommandError(f'unknown command "{what}"; available: fault, clock, scenario')

    async def _clock(self, body: Body) -> Fields:
        verb = body.get("do")
        if verb not in ("pause", "resume", "step", "speed"):
            raise CommandError('"do" must be pause, resume, step (with "seconds") or speed (with "speed")')
        return await self._control.handle(BUS, "POST", f"{PREFIX}{verb}", body)

    async def _scenario(self, body: Body) -> Fields:
        name = str(body.get("name", ""))
        if "/" in name or "." in name or find_scenario(name) not in library().values():
            raise CommandError("use the name of a lesson from `kubesim scenarios list`; files cannot be run over MQTT")
        loaded = load_scenario(find_scenario(name))
        try:
            return await self._play(loaded)
        except (NotReachedError, SimulationError) as error:
            raise CommandError(str(error)) from None


def is_same(given: str, token: str) -> bool:
    """Whether the given token is correct, compared in constant time."""
    return hmac.compare_digest(given.encode(), os.fsencode(token))  # compare_digest accepts only ASCII strings.


def body_of(payload: bytes) -> Body:
    """Parses a command. Raises CommandError if it is not a JSON object."""
    if len(payload) > COMMAND_BYTES_MAX:
        raise CommandError(f"a command can have at most {COMMAND_BYTES_MAX} bytes")
    try:
        body = json_codec.loads(payload)
    except json_codec.JSONDecodeError as error:
        raise CommandError(f"a command must be a JSON object: {error}") from None
    if not isinstance(body, dict):
        raise CommandError("a command must be a JSON object")
    return body
