"""Finds out whether a workload stores data, so that more replicas alone would give separate copies of it."""

from kubesim.api.stored import Object
from kubesim.containers.known_images import stores_data
from kubesim.testing.applications.model.workloads import pod_template

SHARED_CLAIM = "Replicas on different nodes need a ReadWriteMany PVC, or a StatefulSet with volumeClaimTemplates."
HAS_DATA = "The program must replicate its data between the Pods, because Kubernetes does not."


def with_caveats(advice: str, workload: Object) -> str:
    """Completes advice to run more Pods of a workload with what its data requires."""
    spec = pod_template(workload)["spec"]
    if any("persistentVolumeClaim" in each for each in spec.get("volumes") or ()):
        return f"{advice} {SHARED_CLAIM} {HAS_DATA}"
    if workload["kind"] == "StatefulSet" or any(map(stores_data, spec.get("containers") or ())):
        return f"{advice} {HAS_DATA}"
    return advice
