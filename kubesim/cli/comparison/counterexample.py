"""What `replay` and `compare scenario` print after a counterexample: how to check its property on the real cluster."""

import shlex

from kubesim.compare.scenarios.request import RealRuns
from kubesim.scenario.running.counterexample import pytest_command
from kubesim.scenario.spec.counterexample import Counterexample

UNDECIDED = "The state alone does not decide the property, whether a run reaches it or not."
TRANSIENT = (
    "The state of this counterexample is transient: the test failed in the middle of a change.\n"
    "A real cluster has other timing, so this command cannot check it."
)


def advice_for(counterexample: Counterexample, request: RealRuns, *, is_transient: bool = False) -> str:
    """A run checks the stored state. Only the test checks the property."""
    options = ["--kubesim-context", request.context or "CONTEXT"]
    options += [f"--kubesim-allow-context={name}" for name in request.allowed]
    options += [f"--kubesim-driver={request.driver}"] if request.driver != "auto" else []
    options += ["--kubesim-allow-disruption"] if request.allow_disruption else []
    options += ["--kubesim-any-version"] if request.any_version else []
    command = pytest_command(counterexample, *options) or shlex.join(["pytest", "TEST", *options])
    if request.kubeconfig is not None:
        command = f"KUBECONFIG={shlex.quote(str(request.kubeconfig.expanduser().absolute()))} {command}"
    return f"{TRANSIENT if is_transient else UNDECIDED}\nTo run the test itself on the cluster:\n  {command}"
