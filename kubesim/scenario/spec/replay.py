"""The scenario file's model of what a replay on a real cluster needs. A simulated run ignores it."""

from typing import Self

from pydantic import Field, field_validator, model_validator

from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.values import Quantity, Seconds


class StandIn(Model):
    """A public image that runs on a real cluster in place of one that exists only in the simulation."""

    image: str = Field(min_length=1, description="An image that the scenario does not use otherwise.")
    command: list[str] = Field(default=[], description="Replaces the container's command.")


class ReplaySettings(Model):
    """How `kubesim replay` adapts the scenario to a real cluster."""

    min_nodes: int = Field(
        default=1, ge=1, description="The fewest nodes that it needs. Nodes that it names are always required."
    )
    min_version: str = Field(
        default="", pattern=r"^(v1\.\d+)?$", description="The oldest Kubernetes release that can run it: `v1.35`."
    )
    free_cpu: Quantity | None = Field(
        default=None,
        description="For a scenario that fills its nodes: the CPU that must be free in total, whatever their size.",
    )
    stand_ins: dict[str, StandIn] = Field(default={}, description="Stand-ins, by the image that they replace.")
    namespaces: list[str] = Field(
        default=[], description="The namespaces that it creates. Each gets a temporary name on a real cluster."
    )
    host_path_storage: bool = Field(
        default=False,
        description="It needs minikube's StorageClass `standard`, which also replaces the addon network-disk.",
    )
    clock_period: Seconds = Field(
        default=0, description="The period of its CronJobs. A replay starts at the same point in it as a simulation."
    )
    skip_commands: dict[str, str] = Field(
        default={}, description="The kubectl commands of its steps that are not run, each with the reason."
    )
    same_output: list[int] = Field(
        default=[], description="The steps, counted from 0, whose commands must print the same in a comparison."
    )

    @field_validator("skip_commands")
    @classmethod
    def _without_program(cls, reasons: dict[str, str]) -> dict[str, str]:
        return {line.removeprefix("kubectl "): reason for line, reason in reasons.items()}

    @model_validator(mode="after")
    def _distinct_stand_ins(self) -> Self:
        images = [stand_in.image for stand_in in self.stand_ins.values()]
        if len(set(images)) < len(images):
            raise ValueError("each stand-in needs a different image or tag, so that recordings can tell them apart")
        return self
