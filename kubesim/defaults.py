"""The defaults of every cluster, whether a command, a scenario, a test or the browser version creates it."""

from typing import NamedTuple


class Defaults(NamedTuple):
    """Each field is an argument of `SimCluster`, and a field of a scenario's `cluster`."""

    strict_images: bool = True
    rate_limits: bool = True
    default_storage: bool = True


DEFAULTS = Defaults()
# Counterexamples, findings, failure files and journals that were stored with these defaults replay with them.
EARLIER_DEFAULTS = Defaults(strict_images=False, rate_limits=False, default_storage=False)

STORAGE_CLASS = "default-storageclass"
STORAGE_PROVISIONER = "storage-provisioner"
SHARED_STORAGE = "shared-storage"  # Also its ConfigMap in kube-system, with the path that all nodes share.
STORAGE_ADDONS = (STORAGE_CLASS, STORAGE_PROVISIONER, SHARED_STORAGE)  # What `default_storage` enables.
