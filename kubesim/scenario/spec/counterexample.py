"""The field `counterexample` of a scenario, which a failing property test writes."""

from typing import Any, Literal

from pydantic import Field

from kubesim.scenario.spec.model import Model

TRAFFIC = "Traffic/"  # Begins the name of a load among the facts.


class Counterexample(Model):
    """The state in which [a property test](property-tests.md#counterexamples) failed. A run that ends in it fails."""

    property: str = Field(min_length=1, description="The name of the broken property.")
    message: str = Field("", description="What the test reported.")
    cause: str = Field(default="", description="Why it failed, if its check knew that, as `survives` does.")
    fix: str = Field(default="", description="The advice for that cause.")
    state: dict[str, dict[str, Any]] = Field(
        min_length=1,
        description="Facts by object, such as `Deployment/web: {ready: 3, podsPerNode: [2, 1, 0]}`. Only the listed "
        "facts are compared, so you can delete those that do not matter. A misspelled one never matches.",
    )
    test: str = Field(default="", description="The test's node ID for pytest, relative to the directory of `.kubesim`.")
    fingerprint: str = Field(
        default="", description="A hash of the steps, manifests, cluster and seed of the test's run."
    )
    revision: int = Field(default=0, description="The revision of the last write that the test could read.")
    read_objects: list[str] = Field(
        default=[], description="What the test read last, such as `Pod` or `Job default/work`. It selects the stops."
    )
    read_fields: list[str] = Field(default=[], description="The fields that the test read, such as `nodeName`.")
    delays: list[str] = Field(
        default=[], description="The `lateEvents` that the search for races has injected, such as `scheduler pods`."
    )
    reads_first: bool = Field(
        default=False, description="Commands such as `scale` first read their object, as `cluster.kubectl(…)` does."
    )
    format: Literal[1, 2] = Field(
        default=1, description="With 1, `strictImages`, `rateLimits` and `defaultStorage` are false by default."
    )

    def losing_traffic(self) -> list[str]:
        """The names of the loads whose failed requests the test has read."""
        failing = (name for name, facts in self.state.items() if name.startswith(TRAFFIC) and facts.get("failed"))
        return [name.removeprefix(TRAFFIC) for name in failing]
