"""A kubectl of our own: the words, columns and exit codes of the real one, through any `Client`.

verbs.txt is the table of verbs and flags. `command` parses a line by it, and `kubectl` gives the verb a `Session`, in
which `builder` finds the objects and `printing` shows them. A `Terminal` is the machine, a `Front` the server.
"""

from kubesim.kubectl.command import Command, parse_command
from kubesim.kubectl.errors import KubectlError, RefusedError
from kubesim.kubectl.kubectl import Kubectl, Output, apply_object
from kubesim.kubectl.manifests import Manifest, ManifestError, compose, parse_manifests, read_manifests

__all__ = [
    "Command",
    "Kubectl",
    "KubectlError",
    "Manifest",
    "ManifestError",
    "Output",
    "RefusedError",
    "apply_object",
    "compose",
    "parse_command",
    "parse_manifests",
    "read_manifests",
]
