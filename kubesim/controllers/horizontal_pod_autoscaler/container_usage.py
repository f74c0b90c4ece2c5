"""Splits a Pod-wide resource metric into its containers, for the HPA's decision. It has no effect on scaling."""

from collections import Counter
from collections.abc import Mapping, Sequence

from kubesim.api.quantity import milli
from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import PodMetric


def utilization_by_container(
    pods: Sequence[Stored], metrics: Mapping[str, PodMetric], resource: str
) -> dict[str, int | None]:
    """Returns each container's usage in percent of its request, over these Pods; None for one without a request."""
    used: Counter[str] = Counter()
    requested: Counter[str] = Counter()
    for pod in pods:
        spec = pod.view(Pod).spec
        containers = {each.name: each for each in (*spec.containers, *spec.init_containers)}
        for name, usage in metrics[pod.name].containers.items():
            resources = containers[name].resources if name in containers else None
            used[name] += usage
            requested[name] += milli(resources.requests.get(resource, 0)) if resources else 0
    return {name: used[name] * 100 // requested[name] if requested[name] else None for name in used}
