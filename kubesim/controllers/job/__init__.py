"""The Job controller: runs Pods to completion.

Read `controller.py`, then `state.py` (whether the Job has finished), `plan.py` (which Pods to create or delete) and
`status.py` (counting each terminated Pod exactly once). `indexes.py` and `policies.py` implement optional features and
can be skipped at first.
Upstream: pkg/controller/job.
"""

from kubesim.controllers.job.controller import JobController

__all__ = ["JobController"]
