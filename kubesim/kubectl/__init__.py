"""The built-in kubectl: the messages, columns and exit codes of the real one, over any `Client`.

verbs.txt is the table of verbs and flags. `command` parses a command line with it, and `kubectl` calls the verb with a
`Session`. In a verb, `builder` resolves the objects and `printing` prints them. A `Terminal` provides local I/O, and an
`ApiConnection` the access to the API server.
"""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.kubectl.command import Command, parse_command
    from kubesim.kubectl.errors import KubectlError, RefusedError
    from kubesim.kubectl.kubectl import Kubectl, Output, apply_object
    from kubesim.kubectl.manifests import Manifest, ManifestError, compose, parse_manifests, read_manifests
else:
    __getattr__ = by_need(__name__, {
        "command": "Command parse_command",
        "errors": "KubectlError RefusedError",
        "kubectl": "Kubectl Output apply_object",
        "manifests": "Manifest ManifestError compose parse_manifests read_manifests",
    })  # fmt: skip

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
