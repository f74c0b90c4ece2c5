"""Node drivers: inject the faults of a scenario into real machines."""

from kubesim.compare.real_cluster.drivers.choosing import DRIVERS, choose
from kubesim.compare.real_cluster.drivers.driver import (
    CommandFailedError,
    Driver,
    Operation,
    Templates,
    operations,
    undo_of,
)

__all__ = ["CommandFailedError", "DRIVERS", "Driver", "Operation", "Templates", "choose", "operations", "undo_of"]
