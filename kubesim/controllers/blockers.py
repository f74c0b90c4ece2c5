"""Names the objects that a controller is waiting for."""

from collections.abc import Iterable
from itertools import islice

from kubesim.api.stored import Stored
from kubesim.sim import subject_name

BLOCKERS_MAX = 5


def blocker_names(objects: Iterable[Stored | str]) -> list[str]:
    """Returns the names of the first few objects, for `Decision.waits_for`."""
    return [subject_name(each) for each in islice(objects, BLOCKERS_MAX)]
