"""Lines as Kubernetes' components log them. A message with line breaks stays on one line, where klog prints a block.

Upstream: k8s.io/klog and client-go's tools/record.
"""

import json

from kubesim.api.stored import Object
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import date_of


def event_line(event: Object, unix_ns: int, pid: int = 1) -> str:
    """The line that a component logs when it reports an Event."""
    about = event.get("involvedObject") or {}
    key = "/".join(filter(None, (about.get("namespace"), about.get("name"))))
    fields = {
        "object": key,
        "fieldPath": about.get("fieldPath", ""),
        "kind": about.get("kind", ""),
        "apiVersion": about.get("apiVersion", ""),
        "type": event.get("type", ""),
        "reason": event.get("reason", ""),
        "message": event.get("message", ""),
    }
    told = " ".join(f"{name}={json.dumps(value, ensure_ascii=False)}" for name, value in fields.items())
    return f'{_header("I", unix_ns, pid)} event.go:389] "Event occurred" {told}\n'


def failure_line(error: str, unix_ns: int) -> str:
    """The last line of a component that cannot start."""
    return f'{_header("E", unix_ns, 1)} run.go:72] "command failed" err={json.dumps(error, ensure_ascii=False)}\n'


def _header(severity: str, unix_ns: int, pid: int) -> str:
    micros = unix_ns % NANOSECONDS_PER_SECOND // 1000
    return f"{severity}{date_of(unix_ns):%m%d %H:%M:%S}.{micros:06d}{pid:8}"
