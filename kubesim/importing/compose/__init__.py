"""Converts Compose files to Kubernetes objects: `kubesim compose`.

`project` reads the files as Docker Compose does, with variables, multiple files, `extends`, `include` and profiles.
`objects` turns the result into manifests and reports what cannot be converted.
"""

from kubesim.importing.compose.errors import ComposeError
from kubesim.importing.compose.objects import Conversion, convert
from kubesim.importing.compose.project import ComposeProject, default_files, load_project

__all__ = ["ComposeError", "ComposeProject", "Conversion", "convert", "default_files", "load_project"]
