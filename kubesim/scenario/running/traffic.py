"""Load generation in a scenario: clients that send requests and count the results.

An open loop sends at a fixed rate regardless of responses, so requests pile up when a Service is slow. A closed loop
has a number of clients that each wait for a response and pause before the next request. Load generators such as fortio
and k6 make the same distinction. Like `curl`, both resolve the name and open a connection for every request, so each
request passes through DNS, the node's proxy rules, the endpoint and the container.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from kubesim.api.attempts import QUEUE_FULL
from kubesim.api.resources import PODS
from kubesim.api.selectors import parse_label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.traffic import (
    ANSWERED,
    CLIENT_REQUEST,
    LOST,
    Addresses,
    Connection,
    LazyPaths,
    Name,
    Reply,
    attached_reply,
    kernel_of,
)
from kubesim.api.urls import Target, split_url
from kubesim.cluster import SimCluster
from kubesim.history.narration.events import Line
from kubesim.history.narration.traffic_outages import FAILURE, describe_recovery
from kubesim.presentation.stops.counterexample.reads import FailedRequest
from kubesim.proxy.path_log import CALLS, LazyCalls
from kubesim.scenario.judging.traffic_report import OK_CODES, BaseLoad
from kubesim.scenario.running.failure_causes import cause_of, cause_of_timeout
from kubesim.scenario.spec.packets import NO_NAME, TIMED_OUT, hops_field, short_url
from kubesim.scenario.spec.schema import Traffic
from kubesim.sim import Tasks
from kubesim.why.network.sender import Sender, resolve_without_dns, with_loopback, with_resolver

OUTSIDE = "outside"
NO_NAME_OUTSIDE = "name not found outside the cluster (send from a node or a Pod)"
NO_DNS_SERVER = "no DNS server"
NO_SENDER = "sender not running"
OVERLOADED = "refused (queue full)"
IN_FLIGHT_MAX = 10_000
QUIET_SECONDS = 2.0  # An outage is over after this long without a failure.
SAMPLE_SECONDS = 0.09  # Between two recorded results of heavy traffic, until there are SAMPLES_MAX of them.
SAMPLES_MAX = 3000
LATE_SAMPLE_SECONDS = 10.0
Tell = Callable[[Line], None]


class RequestResult(NamedTuple):
    """One request of a load."""

    sent_seconds: float
    latency_seconds: float | None  # None if it failed.


class Load(BaseLoad):
    """One load on one cluster. `now` gives seconds from the start of the run."""

    def __init__(
        self,
        cluster: SimCluster,
        traffic: Traffic,
        until: float,
        now: Callable[[], float],
        tell: Tell,
        quiet_seconds: float = QUIET_SECONDS,
    ) -> None:
        super().__init__(traffic, until)
        self.on_result: Callable[[RequestResult], None] | None = None
        self._cluster = cluster
        self._now = now
        self._tell = tell
        self._quiet_seconds = quiet_seconds
        self._samples = 0
        self._default_node = ""
        self._next_sample = 0.0
        self._failing_since: float | None = None
        self._failed_before = 0  # The failures of earlier outages.
        self._causes: dict[str, str] = {}  # By reason: of the failures that may begin the next outage.
        self._target = Target.of(split_url(traffic.to))
        self._call = self._target.http_call()
        self._selectors = [parse_label_selector(answers.selector) for answers in traffic.answers]

    async def run(self) -> None:
        """Sends requests until its end time, then waits for the last responses."""
        await asyncio.sleep(max(0.0, self.traffic.at - self._now()))
        async with Tasks(f"traffic/{self.traffic.name}") as tasks:
            if self.traffic.clients:
                for number in range(self.traffic.clients):
                    tasks.spawn(self._client(), f"client-{number}")
                await asyncio.sleep(max(0.0, self.until - self._now()))
            else:
                await self._send_at_rate(tasks)
            await asyncio.sleep(self.traffic.timeout)

    async def _send_at_rate(self, tasks: Tasks) -> None:
        """Sends evenly spaced requests at the current rate, regardless of responses."""
        begun = self._now()
        remaining = 0.0  # The part of an interval that is left before the next request.
        while (now := self._now()) < self.until:
            rate = self.traffic.rate_at(now - begun)
            if rate <= 0:
                await asyncio.sleep(min(1.0, self.until - now))
                continue
            if remaining <= 0:
                remaining = 1.0
                if len(tasks) < IN_FLIGHT_MAX:
                    tasks.spawn(self._request(), f"request-{self.report.sent}")
            # A curve is read at least once a second, because it may rise during a long interval.
            part = min(remaining, rate) if isinstance(self.traffic.rate, list) else remaining
            remaining -= part
            await asyncio.sleep(part / rate)

    async def _client(self) -> None:
        while self._now() < self.until:
            await self._request()
            await asyncio.sleep(max(self.traffic.think, 0.001))  # A minimum pause, so that virtual time advances.

    async def _request(self) -> None:
        """Sends one request, including its DNS lookup, and records the result."""
        started = self._now()
        self.report.note_request(started)
        paths: LazyPaths = []
        calls: LazyCalls = []
        try:
            async with asyncio.timeout(self.traffic.timeout):
                with CALLS.set(calls):
                    failure, reply = await self._exchange(paths)
                if failure == LOST:
                    await asyncio.sleep(self.traffic.timeout)  # The sender only notices a lost packet by its timeout.
        except TimeoutError as error:
            failure = TIMED_OUT
            reply = None
            if paths and self._failing_since is None and TIMED_OUT not in self._causes:
                reached = attached_reply(error.__cause__)
                self._causes[TIMED_OUT] = await cause_of_timeout(self._cluster, paths[-1](), reached)
        self._record(failure, reply, paths, calls)
        if reply is not None and reply.outcome == ANSWERED and self.traffic.answers:
            self._note_answer(reply)
        if reply is not None and reply.reason == QUEUE_FULL:
            failure = OVERLOADED
        if self.on_result is not None:
            self.on_result(RequestResult(round(started, 4), None if failure else self._now() - started))
        if failure or reply is None:
            self._note_failure(failure, started)
            return
        self.report.note_response(started, self._now() - started)
        self.report.pods[f"{reply.namespace}/{reply.pod}" if reply.pod else reply.node] += 1
        self._note_recovery()

    def _record(self, failure: str, reply: Reply | None, paths: LazyPaths, calls: LazyCalls) -> None:
        """Adds a sample of the results to the recording, with the counts of all."""
        trace = self._cluster.sim.trace
        if CLIENT_REQUEST not in trace.details or (self._now() < self._next_sample and not self._is_light()):
            return
        self._samples += 1
        self._next_sample = self._now() + (SAMPLE_SECONDS if self._samples < SAMPLES_MAX else LATE_SAMPLE_SECONDS)
        client = (self.traffic.source or "client").removeprefix("pod/").removeprefix("default/")
        pod = f"Pod {reply.namespace}/{reply.pod}" if reply and reply.outcome == ANSWERED and reply.pod else ""
        more = {
            "traffic": self.traffic.name,
            "results": self.report.answered + self.report.failed + 1,
            "failures": self.report.failed + (1 if failure else 0),
            **hops_field(paths, self.traffic.timeout if failure == TIMED_OUT else 0.0),
        }
        if calls:
            more["calls"] = [list(each()) for each in calls]
        trace.emit(CLIENT_REQUEST, client=client, to=short_url(self.traffic.to), pod=pod, failure=failure, **more)

    def _is_light(self) -> bool:
        """Whether all results are recorded, also a timeout and a response that arrive at the same time."""
        if self.traffic.clients or self._samples >= SAMPLES_MAX:
            return False
        return self.traffic.rate_at(self._now() - self.traffic.at) * SAMPLE_SECONDS <= 1

    async def _exchange(self, paths: LazyPaths) -> tuple[str, Reply | None]:
        sender = self._sender()
        if sender is None:
            return NO_SENDER, None
        node = sender.node
        network = self._cluster.sim.network
        found = resolve_without_dns(self._cluster, sender, self._target.host)
        if found is None:
            question = with_resolver(sender, Name(self._target.host, sender.address, sender.namespace, paths=paths))
            answer: Addresses = await network.request(node, kernel_of(node), question)
            found = answer
        if not found.addresses:
            if node == OUTSIDE:
                return NO_NAME_OUTSIDE, None
            if found.unanswered is not None:
                await self._note_cause(NO_DNS_SERVER, found.unanswered, node)
            return (NO_DNS_SERVER if found.reason == "timeout" else NO_NAME), None
        connection = Connection(sender.address, found.addresses[0], self._target.port, data=self._call, paths=paths)
        connection = with_loopback(sender, connection)
        reply: Reply = await network.request(node, kernel_of(node), connection)
        if reply.outcome == ANSWERED and reply.code in OK_CODES:
            return "", reply
        failure = f"HTTP {reply.code}" if reply.outcome == ANSWERED else reply.outcome
        await self._note_cause(failure, reply, node)
        return failure, reply

    def _sender(self) -> Sender | None:
        """The current sender; None if it does not exist, has no address or has terminated."""
        source = self.traffic.source or self._default_sender()
        if source == OUTSIDE:
            return Sender(OUTSIDE, "", "")
        if not source.startswith("pod/"):
            if source not in self._cluster.pod_network.kernels:
                return None
            return Sender(source, self._cluster.pod_network.routes.address_of(source), "default")
        namespace, _, name = source.removeprefix("pod/").rpartition("/")
        stored = self._cluster.get(PODS, f"{namespace or 'default'}/{name}")
        status = (stored.object.get("status") or {}) if stored is not None else {}
        if stored is None or not status.get("podIP") or status.get("phase") in TERMINAL_PHASES:
            return None
        return Sender(stored.object["spec"]["nodeName"], status["podIP"], stored.namespace, pod=stored)

    def _asks_by_name(self) -> bool:
        """Whether the target is a name that only the cluster DNS resolves."""
        host = self._target.host
        if "." in host:  # It may be the host of an Ingress.
            found = resolve_without_dns(self._cluster, Sender(OUTSIDE, "", ""), host)
            if found is not None and found.addresses:
                return False
        is_address = ":" in host or host.replace(".", "").isdigit()
        return not is_address and not self._cluster.pod_network.routes.address_of(host)

    def _default_sender(self) -> str:
        """Keeps the same node while it is on the network, because a node that has just restarted cannot send yet."""
        if not self._asks_by_name():
            return OUTSIDE
        is_lost = partial(self._cluster.sim.network.is_cut, OUTSIDE)
        if self._default_node not in self._cluster.pod_network.kernels or is_lost(self._default_node):
            self._default_node = next((node.name for node in self._cluster.nodes if not is_lost(node.name)), "")
        return self._default_node

    def _note_answer(self, reply: Reply) -> None:
        pod = self._cluster.get(PODS, f"{reply.namespace}/{reply.pod}")
        labels = (pod.object["metadata"].get("labels") or {}) if pod is not None else {}
        for index, answers in enumerate(self.traffic.answers):
            fits = answers.code in (None, reply.code) and answers.contains.encode() in reply.body
            self.report.meant[index] += fits and self._selectors[index].matches(labels)

    def _note_recovery(self) -> None:
        """Reports the end of an outage once no request has failed for `quiet_seconds`."""
        since = self._failing_since
        last = self.report.last_failure
        if since is not None and last is not None and self._now() - last >= self._quiet_seconds:
            failed = self.report.failed - self._failed_before
            self._failing_since = None
            self._failed_before = self.report.failed
            self._tell(Line(self._now(), self.actor, describe_recovery(failed, last - since), until=self.until))

    async def _note_cause(self, failure: str, reply: Reply, sender: str) -> None:
        """Finds the cause at once, because the rules and Pods may have changed when the request times out."""
        reason = OVERLOADED if reply.reason == QUEUE_FULL else TIMED_OUT if failure == LOST else failure
        if self._failing_since is None and reason not in self._causes:
            self._causes[reason] = await cause_of(self._cluster, reply, sender)

    def _note_failure(self, reason: str, sent_seconds: float) -> None:
        now = self._now()
        self.report.note_failure(reason, sent_seconds, now)
        if self._failing_since is None:
            self._failing_since = now
            cause = self._causes.get(reason, "")
            if self.first_failure is None:
                earliest = max(self.traffic.at, now - self.traffic.timeout)
                self.first_failure = FailedRequest(
                    self.traffic.name, self._target.host, earliest, now, reason, reason == TIMED_OUT, cause
                )
            self._tell(Line(now, self.actor, f"{FAILURE}{reason}", cause, "warning"))
            self._causes.clear()
