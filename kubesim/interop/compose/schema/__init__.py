"""The fields of a Compose file and their types: an unknown field or a wrong value is an error with a line.

Short forms become long ones on the way (`short_forms`). Upstream: compose-spec/compose-spec, schema/compose-spec.json.
"""

from kubesim.interop.compose.schema.project import Project
from kubesim.interop.compose.schema.service import Service

__all__ = ["Project", "Service"]
