"""Sends one load of a scenario on a real cluster, from a client Pod.

The Pod is in a separate namespace, so that it is not recorded. It is started and read through the API server's proxy,
so its clock does not have to agree with that of this machine.
"""

import asyncio
import math
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import msgspec

from kubesim.api import json_codec
from kubesim.api.conditions import has_terminated
from kubesim.api.errors import ApiError, ForbiddenError, TransportError
from kubesim.api.resources import PODS
from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.urls import Target, split_url
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.compare.real_cluster.in_pod.container import (
    COMMAND,
    IMAGE,
    NON_ROOT_UID,
    settings_variable,
    target_settings,
)
from kubesim.compare.real_cluster.preparation import POLL_SECONDS, PULL_POLLS_MAX, bound_pod, pull_error
from kubesim.scenario.judging.traffic_report import OK_CODES, BaseLoad
from kubesim.scenario.spec.schema import Traffic

CONTROL_PORT = 8080
CLIENT_CPU = "100m"  # Without a request, a client gets almost no CPU while its node starts containers.
START_POLLS_MAX = 60
CLOCK_POLL_SECONDS = 0.25
POLL_SECONDS_MIN = 0.01
LATE_SECONDS_MAX = 2.0
RESTRICTED = {
    "runAsNonRoot": True,
    "runAsUser": NON_ROOT_UID,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}


class ClientError(Exception):
    """The client Pod does not work. The message says why."""


class Result(msgspec.Struct, frozen=True):
    """One request, as the program reports it. Times are in seconds."""

    sent: float
    late: float
    latency: float
    failure: str
    status: int
    pod: str
    texts: list[str]  # Those of the expected texts that the body contains.


class RunView(NamedTuple):
    """What a load reads from its run."""

    now: Callable[[], float]
    planned_now: Callable[[], float]  # The time of the scenario, which stops while a step waits for the cluster.
    labels: Mapping[str, Mapping[str, str]]  # Of every Pod so far, by name.


class ClientPod:
    """The Pod that sends one load. Its methods raise ClientError."""

    def __init__(self, client: Client, transport: HttpTransport, namespace: str, cpu: str, name: str) -> None:
        self._client = client
        self._transport = transport
        self._namespace = namespace
        self._cpu = cpu
        self._name = name

    async def start(self, node: str, settings: Object) -> None:
        """Creates the Pod, and waits until it responds."""
        try:
            await self._client.create(PODS, client_pod(self._name, node, self._cpu, settings), self._namespace)
            await self._wait_for_image()
            await self._wait_for_program()
        except ApiError as error:
            raise ClientError(f"its client Pod cannot be created: {error}") from None
        await self.ask("state")

    async def ask(self, command: str) -> Any:
        """Sends a command of the program, and returns its response."""
        try:
            return await self._read(command)
        except (ApiError, TransportError) as error:
            raise ClientError(f"its client Pod does not respond: {error}") from None

    async def _read(self, command: str) -> Any:
        path = f"/api/v1/namespaces/{self._namespace}/pods/{self._name}:{CONTROL_PORT}/proxy/{command}"
        return json_codec.loads(await self._transport.read(path))

    async def _wait_for_program(self) -> None:
        for _ in range(START_POLLS_MAX):
            try:
                await self._read("state")
                return
            except ForbiddenError:
                raise ClientError("its client needs the permission to get pods/proxy") from None
            except ApiError:
                await asyncio.sleep(POLL_SECONDS)
            if has_terminated((await self._client.get(PODS, self._name, self._namespace)).object):
                raise ClientError(f"its client has exited; check that the node's image {IMAGE} runs Python")

    async def _wait_for_image(self) -> None:
        for _ in range(PULL_POLLS_MAX):
            pod = (await self._client.get(PODS, self._name, self._namespace)).object
            if (error := pull_error(pod)) and has_terminated(pod):
                raise ClientError(f"the kubelet has rejected its client Pod: {error}")
            if error:
                advice = f"load it with `minikube image load {IMAGE}`"
                raise ClientError(f"its client needs the image {IMAGE}; {advice}. The node reports: {error}")
            if error is not None:
                return
            await asyncio.sleep(POLL_SECONDS)


class RealLoad(BaseLoad):
    """One load. Its `at` and `until` move with the delays of the steps. If its client fails, it is `skipped`."""

    def __init__(self, traffic: Traffic, until: float, pod: ClientPod, run: RunView) -> None:
        super().__init__(traffic, until)
        self._pod = pod
        self._run = run
        self._planned_until = self.until
        self._has_started = False
        self._has_stopped = False

    async def prepare(self, node: str, host: str) -> None:
        """Starts the client on a node, where it waits for `run`. `host` is the real name of the Service."""
        try:
            await self._pod.start(node, client_settings(self.traffic, host))
        except ClientError as error:
            self.skipped = str(error)

    async def run(self) -> None:
        """Starts and stops the requests."""
        if self.skipped or self.traffic.at >= self._planned_until:
            return
        try:
            await self._sleep_until(self.traffic.at)
            before = self._run.now()
            state = await self._pod.ask("start")
            self.at = round((before + self._run.now()) / 2 - state["seconds"], 3)
            self._has_started = True
            await self._sleep_until(self._planned_until)
            await self._stop()
        except ClientError as error:
            self.skipped = str(error)

    async def finish(self) -> None:
        """Waits for the last responses, and reads the results."""
        if self.skipped or not self._has_started:
            return
        try:
            await self._stop()
            while (await self._pod.ask("state"))["pending"]:  # noqa: ASYNC110
                await asyncio.sleep(CLOCK_POLL_SECONDS)
            self.count(msgspec.convert(await self._pod.ask("results"), list[Result]))
        except ClientError as error:
            self.skipped = str(error)

    def count(self, results: list[Result]) -> None:
        """Fills in the report. Raises ClientError if the client could not keep its rate."""
        if (late := max((each.late for each in results), default=0)) > LATE_SECONDS_MAX:
            raise ClientError(f"its client sent a request {late:.0f} s late, because its node was too busy")
        for result in sorted(results, key=lambda each: each.sent):
            sent = round(self.at + result.sent, 3)
            self.report.note_request(sent)
            if result.status:
                self._note_answer(result)
            if result.failure or result.status not in OK_CODES:
                self.report.note_failure(result.failure or f"HTTP {result.status}", sent, sent + result.latency)
            else:
                self.report.note_response(sent, result.latency)

    def _note_answer(self, result: Result) -> None:
        labels = self._run.labels.get(result.pod)
        for index, answers in enumerate(self.traffic.answers):
            if answers.selector and labels is None:
                self.unknown_answers.add(index)
            fits = answers.code in (None, result.status) and answers.contains in result.texts
            self.report.meant[index] += fits and parse_label_selector(answers.selector).matches(labels or {})

    async def _stop(self) -> None:
        if not self._has_stopped:
            self.until = round(self.at + (await self._pod.ask("stop"))["seconds"], 3)
            self._has_stopped = True

    async def _sleep_until(self, planned_seconds: float) -> None:
        while (left := planned_seconds - self._run.planned_now()) > 0:  # noqa: ASYNC110
            await asyncio.sleep(min(left + POLL_SECONDS_MIN, CLOCK_POLL_SECONDS))


def client_settings(traffic: Traffic, host: str) -> Object:
    """The settings of the program's `Client`."""
    target = Target.of(split_url(traffic.to))
    last = max(point.after for point in traffic.rate) if isinstance(traffic.rate, list) else 0
    return {
        "port": CONTROL_PORT,
        "target": target_settings(host, target.port, target.path, header=target.http_call().headers["host"]),
        "timeout": traffic.timeout,
        "rates": [round(traffic.rate_at(second + 0.5), 3) for second in range(math.ceil(last) + 1)],
        "texts": [answers.contains for answers in traffic.answers],
    }


def client_pod(name: str, node: str, cpu: str, settings: Object) -> Object:
    """It tolerates every taint."""
    container = {
        "image": IMAGE,
        "command": COMMAND,
        "env": [settings_variable(settings)],
        "resources": {"requests": {"cpu": cpu, "memory": "0"}},
        "securityContext": RESTRICTED,
    }
    pod = bound_pod(name, node, container)
    pod["spec"]["tolerations"] = [{"operator": "Exists"}]
    return pod
