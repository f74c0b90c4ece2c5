"""Compose files as Kubernetes objects: `kubesim compose`.

`project` reads the files as Docker Compose does: variables, several files, `extends`, `include`, profiles. `objects`
turns the result into manifests, and says what cannot be carried over.
"""

from kubesim.interop.compose.errors import ComposeError
from kubesim.interop.compose.objects import Conversion, convert
from kubesim.interop.compose.project import ComposeProject, default_files, load_project

__all__ = ["ComposeError", "ComposeProject", "Conversion", "convert", "default_files", "load_project"]
