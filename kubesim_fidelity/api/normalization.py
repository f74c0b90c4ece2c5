"""Removes from a response what differs between any two clusters: UIDs, times, allocated addresses, generated names.

The recorded responses were normalized by the same rules, so a change here requires a new recording.
"""

import json
import re
from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from kubesim.apiserver.omissions.finding import WARNING_PREFIX
from kubesim_fidelity.api.recording import Case, Outcome

# The generator's own values (the year 2020, 10.96.0.77, the ports 30080 and 32768) are kept.
REPLACEMENTS = [
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uid>"),
        (r"20(?!20)\d\d-\d\d-\d\d[T ]\d\d:\d\d:\d\d(Z|\.\d+Z)?", "<time>"),
        (r"kube-api-access-\w{5}", "kube-api-access-<x>"),
        (r"\b10\.(?!96\.0\.77\b)(9[6-9]|10\d|11[01])\.\d+\.\d+", "<ip>"),
        (r"0xc[0-9a-f]{9}|0x[0-9a-f]{10,12}\b", "<pointer>"),
        (r'(?i)(resourceVersion\\*":\\*")\d+', r"\1<rv>"),
        (
            r'(Invalid value: )\\"\{.*?\}\\"(?=: (json|strict|v1|quantities|unable|illegal|parsing))',
            r"\1<the patched object>",
        ),
    )
]
NODE_PORT = re.compile(r"\b(?!30080|32768)3[0-2]\d\d\d\b")
GENERATED_PREFIX_MAX = 58
GENERATED_SUFFIX = r'[b-df-hj-np-tv-xz24-9]{5}(?=\\*")'


def normalize(case: Case, code: int, body: dict[str, Any], warnings: Sequence[str]) -> Outcome:
    """Converts a response to an `Outcome` that can be compared with the recorded one. Modifies `body`."""
    upstream = [header for header in warnings if not header.partition('"')[2].startswith(WARNING_PREFIX)]
    outcome: dict[str, Any] = {"code": code, "warnings": sorted(upstream)}
    if 200 <= code < 300:
        metadata = body.get("metadata", {})
        metadata.pop("resourceVersion", None)
        entries = metadata.pop("managedFields", [])
        outcome["owners"] = {f"{each.get('manager')} {each.get('operation')}": each.get("fieldsV1") for each in entries}
        outcome["object"] = body
    else:
        causes = body.get("details", {}).get("causes", [])
        outcome["message"] = body.get("message", "")
        outcome["causes"] = [[each.get(key, "") for key in ("field", "reason", "message")] for each in causes]
    text = json.dumps(outcome, ensure_ascii=False)
    for pattern, replacement in REPLACEMENTS:
        text = pattern.sub(replacement, text)
    if case.kind == "Service":
        text = NODE_PORT.sub("30000", text)
    for prefix in _name_prefixes(case):
        escaped = re.escape(json.dumps(prefix[:GENERATED_PREFIX_MAX], ensure_ascii=False)[1:-1])
        text = re.sub(f'(?<="){escaped}{GENERATED_SUFFIX}', "<generated>", text)
    return msgspec.json.decode(text, type=Outcome)


def _name_prefixes(case: Case) -> Iterator[str]:
    """The values of `generateName` that a case sets."""
    for path, value in case.edits:
        prefix = None
        if path == ["metadata", "generateName"]:
            prefix = value
        elif path == ["metadata"] and isinstance(value, dict):
            prefix = value.get("generateName")
        if isinstance(prefix, str) and prefix:
            yield prefix
