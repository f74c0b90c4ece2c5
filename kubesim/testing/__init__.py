"""Tests of operators and controllers; see docs/testing.md.

    from kubesim.testing import always, crd, eventually, faults, simulate

* `simulate` repeats a test of an operator with crashes, late events and other orders; `faults` selects them.
* `crd` makes a custom kind, with Hypothesis strategies, from its CustomResourceDefinition.
* `program` and `kopf_operator` make an operator from a Python command and from kopf handlers.
* `always`, `never`, `eventually`, `until` and `leads_to` state conditions.
* `kubesim.testing.plugin`: the fixtures `cluster` and `sim`, which pytest finds without an import.
* `kubesim.testing.clusters.checked_cluster`: a cluster whose invariants are checked, for any test framework.
* `kubesim.testing.strategies`: nodes, Pods, Deployments and fault schedules; needs Hypothesis.

Names are imported on first use, since pytest loads the plugin in every run of an environment.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from kubesim._moved import MOVED

if TYPE_CHECKING:
    from kubesim.testing import faults
    from kubesim.testing.clusters import checked_cluster
    from kubesim.testing.conditions import always, eventually, leads_to, never, until
    from kubesim.testing.custom_kind import crd
    from kubesim.testing.programs import kopf_operator, program
    from kubesim.testing.simulated import simulate

_MODULES = {
    "always": "conditions",
    "checked_cluster": "clusters",
    "crd": "custom_kind",
    "eventually": "conditions",
    "kopf_operator": "programs",
    "leads_to": "conditions",
    "never": "conditions",
    "program": "programs",
    "simulate": "simulated",
    "until": "conditions",
}

__all__ = [
    "always",
    "checked_cluster",
    "crd",
    "eventually",
    "faults",
    "kopf_operator",
    "leads_to",
    "never",
    "program",
    "simulate",
    "until",
]


def __getattr__(name: str) -> Any:
    if name == "faults" or f"testing.{name}" in MOVED:
        return import_module(f"kubesim.testing.{name}")
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"kubesim.testing.{_MODULES[name]}"), name)
