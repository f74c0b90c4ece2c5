"""The built-in kubectl: the messages, columns and exit codes of the real one, over any `Client`.

verbs.txt is the table of verbs and flags. `command` parses a command line with it, and `kubectl` calls the verb with a
`Session`. In a verb, `builder` resolves the objects and `printing` prints them. A `Terminal` provides local I/O, and an
`ApiConnection` the access to the API server.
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
