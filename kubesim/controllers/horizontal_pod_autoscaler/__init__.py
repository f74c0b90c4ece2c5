"""The HorizontalPodAutoscaler (HPA) controller: scales a workload so that its metrics stay near a target.

Read `controller.py` (one sync), `replica_calculator.py` (the scaling formula) and `limits.py` (stabilization and rate
limits). `metrics_reader.py` combines several metrics. `custom_metrics.py` and `metrics_client.py` can be skipped at
first.
Upstream: pkg/controller/podautoscaler.
"""

from kubesim.controllers.horizontal_pod_autoscaler.controller import HorizontalPodAutoscalerController

__all__ = ["HorizontalPodAutoscalerController"]
