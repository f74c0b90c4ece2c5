"""kube-scheduler: assigns each unscheduled Pod to a node.

The scheduler is an ordinary API client. It watches Pods and Nodes, keeps unscheduled Pods in a queue, and takes one Pod
at a time. Filter plugins remove the nodes that cannot run the Pod, score plugins rank the rest, and the scheduler binds
the Pod to the best node by creating a Binding. If no node is feasible, it may preempt Pods of lower priority. Starting
the containers is the kubelet's job.

Reading order:

1. `cycle.py`: one scheduling attempt, from `Cycle.schedule_one`.
2. `algorithm.py`: filtering, scoring and selecting a node.
3. `plugins/node_resources_fit.py`: a simple plugin.
4. `plugins/inter_pod_affinity.py`: a plugin that depends on the Pods of other nodes.

Next, `scheduler.py` has the main loop, `event_handlers.py` feeds `cache.py` and `queue/`, `framework/interface.py`
defines the extension points, and `preemption/` selects and evicts victims.

Skip at first: the numpy fast path for large clusters (`columns.py`, `shape_columns.py`, `wide_columns.py`,
`node_table.py`), `extenders/`, `config/`, and the code behind `kubesim explain-schedule` (`attempt_recorder.py`,
`explain/`).

Upstream: pkg/scheduler.
"""

from kubesim.scheduler.config.configuration import Profile, SchedulerConfiguration
from kubesim.scheduler.config.problems import ConfigurationError
from kubesim.scheduler.scheduler import Scheduler

__all__ = ["ConfigurationError", "Profile", "Scheduler", "SchedulerConfiguration"]
