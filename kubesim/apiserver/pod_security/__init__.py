"""Pod Security Standards: three levels, and for each the checks that a Pod has to pass.

Upstream: k8s.io/pod-security-admission.
"""

from kubesim.apiserver.pod_security.levels import (
    PRIVILEGED,
    LevelVersion,
    Policy,
    evaluate_pod,
    forbidden_detail,
    policy_to_evaluate,
)
from kubesim.apiserver.pod_security.parts import Violation

__all__ = [
    "PRIVILEGED",
    "LevelVersion",
    "Policy",
    "Violation",
    "evaluate_pod",
    "forbidden_detail",
    "policy_to_evaluate",
]
