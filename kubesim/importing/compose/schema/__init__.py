"""The schema of a Compose file. An unknown field or an invalid value is reported with its line.

Validation also expands short forms (`short_forms`).

Upstream: compose-spec/compose-spec, schema/compose-spec.json.
"""

from kubesim.importing.compose.schema.project import Project
from kubesim.importing.compose.schema.service import Service

__all__ = ["Project", "Service"]
