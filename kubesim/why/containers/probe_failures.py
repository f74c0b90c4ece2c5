"""Describes a failed probe: what it asked, what it got, and where the container does listen."""

import re
from collections.abc import Iterator

from kubesim.api.stored import Object
from kubesim.containers.diagnosis import ON_LOOPBACK, describe_ports
from kubesim.phrases import format_duration
from kubesim.why.containers.crashes import Failure, printable
from kubesim.why.containers.described_ports import described_ports_notice
from kubesim.why.statement import Statement

PROBE_KILL = "kubelet.probe.kill"
PROBES = {
    PROBE_KILL: "",
    "kubelet.probe.liveness-failed": "liveness",
    "kubelet.container.not-ready": "readiness",
    "kubelet.container.startup-failing": "startup",
}
SLOW_START = {
    "liveness": "If the program needs longer to start, add a startupProbe that allows for that time.",
    "startup": "If the program needs longer to start, raise the startupProbe's failureThreshold.",
}
OUTPUT_LENGTH_MAX = 200


def describe_probe(failure: Failure) -> list[Statement]:
    """Returns the result of a probe and its effect, with a remedy if the result suggests one."""
    values = failure.record.values
    kind = PROBES[failure.record.rule.id] or str(values.get("probe"))
    probe = failure.spec.get(f"{kind}Probe")
    if not probe:
        return []
    result, remedy = _result(failure, probe)
    limits = list(_described_ports(failure, probe))
    is_starting = not values.get("has_passed") and not (kind == "liveness" and failure.spec.get("startupProbe"))
    if not remedy and is_starting and (values.get("listens") == [] or "exec" in probe or "HTTP 5" in result):
        remedy = SLOW_START.get(kind, "")
    if failure.record.rule.id != PROBE_KILL:
        verb = "failed" if kind == "liveness" else "fails"
        effect = [Statement("A readiness probe never restarts a container.")] if kind == "readiness" else []
        return [Statement(f"The {kind} probe of {failure.subject} {verb}: {result}.", remedy), *limits, *effect]
    when = f" {format_duration(values['age'])} after its start" if "age" in values else ""
    settings = (
        f"initialDelaySeconds {values.get('delay')}, periodSeconds {values.get('period')} and failureThreshold "
        f"{values.get('threshold')}"
    )
    passed = {True: "had passed before", False: "never passed in that run"}.get(values.get("has_passed", ""), "failed")
    return [
        Statement(f"The kubelet killed {failure.subject}{when}, because its {kind} probe failed: {result}.", remedy),
        *limits,
        Statement(f"The probe {passed}. It has {settings}."),
    ]


def _result(failure: Failure, probe: Object) -> tuple[str, str]:
    """What a probe got, and the remedy for that."""
    values = failure.record.values
    error = printable(values.get("error"))
    action = _action(probe)
    port = _port(failure, probe)
    request = f"GET {action.get('path', '/')} on port {port}" if "httpGet" in probe else f"port {port}"
    if "exec" in probe:
        request = f"`{printable(' '.join(probe['exec'].get('command') or ()))[:OUTPUT_LENGTH_MAX]}`"
    if action.get("host"):
        return f'the kubelet connects from the node to the probe\'s host {action["host"]}, and gets "{error}"', ""
    if "listens" in values and action:
        return _refusal(port, values["listens"])
    if status := re.fullmatch(r"HTTP probe failed with statuscode: (\d+)", error):
        remedy = "Set the probe's path to one that the program serves without authentication."
        return f"{request} returns HTTP {status[1]}", remedy if status[1] in ("401", "403", "404") else ""
    if re.search(r"Client\.Timeout|i/o timeout|^command timed out|did not complete within", error):
        remedy = "Raise the probe's timeoutSeconds, or make the check faster."
        return f"{request} takes longer than the timeoutSeconds of {probe.get('timeoutSeconds', 1)}", remedy
    if "HTTP response to HTTPS client" in error:
        return f"the probe has the scheme HTTPS, but port {port} serves HTTP", "Set the probe's scheme to HTTP."
    if error == "the command exited with an error":
        return f"{request} exits with an error", ""
    last = str(values.get("error")).strip().splitlines()[-1:]  # A command's error follows its progress messages.
    return f'{request} results in "{printable("".join(last)).strip()[:OUTPUT_LENGTH_MAX]}"', ""


def _action(probe: Object) -> Object:
    return probe.get("httpGet") or probe.get("tcpSocket") or probe.get("grpc") or {}


def _port(failure: Failure, probe: Object) -> str:
    named = {each.get("name"): each["containerPort"] for each in failure.spec.get("ports") or ()}
    port = _action(probe).get("port")
    return str(named.get(port, port))


def _described_ports(failure: Failure, probe: Object) -> Iterator[Statement]:
    port = _port(failure, probe)
    is_closed = failure.record.values.get("listens") and port.isdecimal()
    if is_closed and (notice := described_ports_notice([failure.spec], int(port))):
        yield Statement(notice)


def _refusal(port: str, listens: list[str]) -> tuple[str, str]:
    if f"{port}{ON_LOOPBACK}" in listens:
        text = f"the program listens on port {port} only at 127.0.0.1, but the kubelet connects to the Pod's IP address"
        return text, "Make the program listen on 0.0.0.0."
    if not listens or port in listens:
        return f"the connection to port {port} is refused, because nothing listens there", ""
    text = f"nothing listens on port {port}, and the Pod listens on {describe_ports(listens)}"
    return text, "Make the probe use the port on which the program listens."
