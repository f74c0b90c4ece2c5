"""How a history says that it comes from `kubesim import`, so that it is never mistaken for the real cluster's past."""

from enum import StrEnum

IMPORTED = "imported"  # The key in the `meta` row of a recording. Its value is a `Source`.
CONTEXT = "context"  # Another key there: the context of the kubeconfig from which a snapshot was just read.
# The steps of an imported scenario.
IMPORT_COMMANDS = ("kubectl create -f manifests/", "kubectl cordon ", "kubectl patch node ")
SNAPSHOT_FILE = "snapshot.json"  # In the scenario's directory: the real objects, with their status.


class Source(StrEnum):
    """What a history describes."""

    RUN = "run"  # A cluster's own past.
    COPY = "copy"  # A simulation in which the objects of a real cluster were created again.
    SNAPSHOT = "snapshot"  # The objects of a real cluster at one moment, and what the controllers decide on them.
