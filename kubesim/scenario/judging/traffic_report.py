"""The results of a scenario's traffic and its expectations, on a simulated or a real cluster."""

import math
from abc import ABC, abstractmethod
from collections import Counter
from typing import Any

import msgspec

from kubesim.history.recording import RecordingWriter
from kubesim.history.recording.requests import REQUESTS, RecordedRequests
from kubesim.phrases import pluralize
from kubesim.presentation.stops.counterexample.reads import FailedRequest
from kubesim.scenario.judging.expectations import TrafficExpectation, Verdict
from kubesim.scenario.spec.packets import short_url
from kubesim.scenario.spec.schema import Answers, Count, Traffic, format_share

OK_CODES = range(200, 400)
ONLY_STAND_INS = "on a real cluster, only a stand-in's response names its Pod"


class BaseLoad(ABC):
    """One load of a run that ends at `until`. Its times are in seconds from the start of the run."""

    def __init__(self, traffic: Traffic, until: float) -> None:
        self.traffic = traffic
        self.report = Report(traffic.name)
        self.actor = f"traffic/{traffic.name}"
        self.first_failure: FailedRequest | None = None
        self.at = traffic.at
        end = max(0.0, until - traffic.timeout)  # The last responses must arrive before the run ends.
        self.until = end if traffic.until is None else min(traffic.until, end)
        self.skipped = ""  # Why a real cluster has no results of it.
        self.unknown_answers: set[int] = set()  # The `answers` with a selector, if a response does not name its Pod.

    @abstractmethod
    async def run(self) -> None:
        """Sends the requests. The end of the run cancels this."""

    async def finish(self) -> None:  # noqa: B027
        """Completes the report after the last step."""

    def describe_failures(self) -> str:
        """`3 of 50 requests to web failed`."""
        report = self.report
        return f"{report.failed} of {pluralize(report.sent, 'request')} to {short_url(self.traffic.to)} failed"

    def record(self, writer: RecordingWriter, time_ns: int, *, each_failure: bool) -> None:
        """Adds the results to a recording. Only a comparison needs `each_failure`."""
        if not self.skipped:
            writer.line(time_ns, {"traffic": self.report.summary()})
        if each_failure:
            writer.line(time_ns, {REQUESTS: msgspec.to_builtins(self.recorded())})

    def recorded(self) -> RecordedRequests:
        """The results for a comparison."""
        report = self.report
        if self.skipped:
            return RecordedRequests(report.name, skipped=self.skipped)
        known = (each for each in enumerate(self.traffic.answers) if each[0] not in self.unknown_answers)
        return RecordedRequests(
            report.name,
            at=self.at,
            until=self.until if self.until < math.inf else None,
            sent=[report.sent_by_second[second] for second in range(max(report.sent_by_second, default=-1) + 1)],
            answered=report.answered,
            first_answered=report.first_answered,
            failed=sorted(report.failed_requests),
            answers={describe_answers(answers): report.meant[index] for index, answers in known},
        )


class Report(msgspec.Struct):
    """The results of one load's requests. Latencies are in virtual seconds and only cover successful requests."""

    name: str
    sent: int = 0
    answered: int = 0
    failures: Counter[str] = msgspec.field(default_factory=Counter)  # By reason.
    pods: Counter[str] = msgspec.field(default_factory=Counter)  # By the Pod that responded.
    meant: Counter[int] = msgspec.field(default_factory=Counter)  # Matching responses, by index in `answers`.
    latencies: list[float] = []
    first_failure: float | None = None  # Seconds from the start of the run.
    last_failure: float | None = None
    first_answered: float | None = None  # When that request was sent.
    sent_by_second: Counter[int] = msgspec.field(default_factory=Counter)
    failed_requests: list[tuple[float, str]] = []  # When each was sent, and the reason.

    def note_request(self, seconds: float) -> None:
        """Counts a request that is sent at this time."""
        self.sent += 1
        self.sent_by_second[int(seconds)] += 1

    def note_response(self, sent_seconds: float, latency_seconds: float) -> None:
        """Counts a request that has succeeded."""
        self.answered += 1
        self.latencies.append(latency_seconds)
        if self.first_answered is None:
            self.first_answered = round(sent_seconds, 3)

    def note_failure(self, reason: str, sent_seconds: float, seconds: float) -> None:
        """Counts a request that fails at this time."""
        self.failures[reason] += 1
        self.failed_requests.append((round(sent_seconds, 3), reason))
        self.first_failure = seconds if self.first_failure is None else min(seconds, self.first_failure)
        self.last_failure = max(seconds, self.last_failure or 0)

    @property
    def failed(self) -> int:
        """The number of failed requests."""
        return sum(self.failures.values())

    def quantile(self, share: float) -> float:
        """The latency that this share of the responses did not exceed; 0 if there are none."""
        ordered = sorted(self.latencies)
        return ordered[min(len(ordered) - 1, int(share * len(ordered)))] if ordered else 0.0

    def summary(self) -> dict[str, Any]:
        """The results as plain data."""
        return {
            "name": self.name,
            "sent": self.sent,
            "answered": self.answered,
            "failed": self.failed,
            "failures": dict(sorted(self.failures.items())),
            "pods": dict(sorted(self.pods.items())),
            "latencySeconds": {"p50": self.quantile(0.5), "p95": self.quantile(0.95), "max": self.quantile(1.0)},
            "firstFailure": self.first_failure,
            "lastFailure": self.last_failure,
        }

    def words(self) -> str:
        """The results in one sentence."""
        verb = "was" if self.sent == 1 else "were"
        text = f"{self.answered} of {pluralize(self.sent, 'request')} {verb} answered"
        if self.pods:
            text += f" by {pluralize(len(self.pods), 'Pod')}"
        if self.quantile(1.0):
            text += f" (median {self.quantile(0.5):.3f} s, slowest {self.quantile(1.0):.3f} s)"
        if self.failed and self.first_failure is not None and self.last_failure is not None:
            what = ", ".join(f"{count} {reason}" for reason, count in self.failures.most_common())
            text += f"; {self.failed} failed: {what}; from {self.first_failure:.1f} s to {self.last_failure:.1f} s"
        return text


def traffic_expectations(load: BaseLoad, end: float) -> list[TrafficExpectation]:
    """Evaluates the expectations of a load."""
    if load.skipped:
        return []
    traffic = load.traffic
    report = load.report
    found = []
    for verb, count, number in (
        ("were answered", traffic.answered, report.answered),
        ("failed", traffic.failed, report.failed),
    ):
        if count is not None:
            text = describe_total(count, traffic.name, verb)
            verdict = Verdict.MET if report.sent and is_within(number, count) else Verdict.FAILED
            found.append(TrafficExpectation(text, f"until {load.until:g} s", end, report.words(), verdict))
    for index, answers in enumerate(traffic.answers):
        if index in load.unknown_answers:
            continue
        least, most = answers.bounds
        share = report.meant[index] / (report.sent or 1)
        seen = f"{report.meant[index]} of {pluralize(report.sent, 'request')}, {share:.1%}"
        wanted = describe_share(answers, traffic.name)
        verdict = Verdict.MET if report.sent and least <= share <= most else Verdict.FAILED
        found.append(TrafficExpectation(answers.say or wanted, f"until {load.until:g} s", end, seen, verdict, wanted))
    return found


def is_within(number: int, count: Count) -> bool:
    """Whether a number of requests meets an expectation."""
    return count.min <= number and (count.max is None or number <= count.max)


def describe_total(count: Count, name: str, verb: str) -> str:
    """`no requests from customers failed`."""
    requests = amount(count)
    predicate = verb.replace("were", "was") if requests.endswith("request") else verb
    return f"{requests} from {name} {predicate}"


def describe_share(answers: Answers, name: str) -> str:
    """`5% to 15% of the requests of customers are answered by Pods with track=canary`."""
    shares = " to ".join(dict.fromkeys(map(format_share, answers.bounds)))
    return f"{shares} of the requests of {name} are {describe_answers(answers)}"


def describe_answers(answers: Answers) -> str:
    """`answered by Pods with track=canary`."""
    how = (
        f" by Pods with {answers.selector}" if answers.selector else "",
        f" with HTTP {answers.code}" if answers.code else "",
        f' with "{answers.contains}"' if answers.contains else "",
    )
    return f"answered{''.join(how)}"


def amount(count: Count) -> str:
    """`no requests`, `at most 3 requests` …"""
    if count.max is None:
        return f"at least {pluralize(count.min, 'request')}"
    if not count.max:
        return "no requests"
    return f"{count.min} to {count.max} requests" if count.min else f"at most {pluralize(count.max, 'request')}"
