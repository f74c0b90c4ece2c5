"""Environment variables from a file that another container has written (`valueFrom.fileKeyRef`).

The file has lines of the form `KEY='value'`, and a value may span several lines.

Upstream: KEP-3721 and pkg/kubelet/util/env.
"""

import posixpath
import re
from collections.abc import Mapping

from kubesim.api.stored import Object
from kubesim.runtime.cri import File

# Matches a comment or an assignment. As in a shell, a space after `=` makes the value empty.
LINE = re.compile(r"[ \t]*(?:([^=#\s][^=\n]*)(?<![ \t])=(?:'([^']*)'[ \t]*|[ \t].*))?(?:#.*)?(?:\n|\Z)")
UNREADABLE = "couldn't parse env file"


class EnvFileError(Exception):
    """The variable cannot be read from the file."""


def value_from_file(reference: Object, files: Mapping[str, File | None], pod_uid: str) -> str | None:
    """The value of a key, or None if it is optional and missing or empty. `files` has the volume's files."""
    path = posixpath.normpath(reference.get("path", "")).lstrip("/")
    key = str(reference.get("key", ""))
    file = files.get(path)
    if file is None:  # `optional` applies only to the key, although the API reference also names the file.
        raise EnvFileError(UNREADABLE)
    value = value_in(file.data.decode(errors="replace").replace("\r\n", "\n"), key)
    if value or reference.get("optional"):
        return value or None
    where = f"/var/lib/kubelet/pods/{pod_uid}/volumes/kubernetes.io~empty-dir/{reference.get('volumeName', '')}/{path}"
    raise EnvFileError(f'environment variable key "{key}" not found in file "{where}"')


def value_in(text: str, key: str) -> str:
    """The first value of a key, or "". The rest of the file is not parsed."""
    place = 0
    while place < len(text):
        match = LINE.match(text, place)
        if match is None:
            raise EnvFileError(UNREADABLE)
        if match[1] == key:
            return match[2] or ""
        place = match.end()
    return ""
