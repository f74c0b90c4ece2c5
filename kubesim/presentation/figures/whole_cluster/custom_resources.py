"""What the whole-cluster figure shows about custom resources: a missing controller, and a value above a maximum."""

import re

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import REFUSED, Line
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of
from kubesim.presentation.figures.object_facts import BY_KIND, Fact
from kubesim.presentation.picture.entries import owner_of

DEFINITION = "CustomResourceDefinition"
RECONCILE_SECONDS = 5  # A running controller acts on a new object within this time.
REJECTION_SECONDS = 3  # As long as the page shows the error.
ABOVE_MAXIMUM = re.compile(r"Invalid value: (\d+(?:\.\d+)?): spec\.(\w+) in body should be less than")


class CustomResources:
    """Follows the custom resources that no controller has acted on, and the latest error of kubectl."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._unreconciled: dict[str, float] = {}  # The time at which each was created.
        self._error = ""
        self._error_time = 0.0

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Line) and source.text.startswith(REFUSED):
            self._error = source.text
            self._error_time = moment.seconds
        elif isinstance(source, Write):
            key = key_of(source)
            obj = self._cluster.get(key)
            if not obj or obj.get("status") or obj["metadata"].get("finalizers"):
                self._unreconciled.pop(key, None)
            elif source.change.kind not in BY_KIND:  # A recording may not have the CRD.
                self._unreconciled.setdefault(key, moment.seconds)

    def has_no_controller(self, key: str) -> bool:
        """Whether a custom resource still has no status and no finalizer, and owns nothing."""
        cluster = self._cluster
        if cluster.now - self._unreconciled.get(key, cluster.now) < RECONCILE_SECONDS:
            return False
        return not any(obj and owner_of(obj) == key for obj in map(cluster.get, cluster.keys()))

    def with_rejected_values(self, definition: Object, facts: list[Fact]) -> list[Fact]:
        """Adds the values that the API server has just rejected to the facts of a CRD."""
        spec = definition["spec"]
        is_recent = self._cluster.now - self._error_time <= REJECTION_SECONDS
        if not is_recent or f" {spec['names']['kind']}.{spec['group']} " not in self._error:
            return facts
        rejected = {field: float(value) for value, field in ABOVE_MAXIMUM.findall(self._error)}
        return [replace(fact, rejected=rejected.get(fact.label)) for fact in facts]
