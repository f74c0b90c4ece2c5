"""The fields with which a step of a scenario or a course chooses what the picture shows."""

import re
from typing import Annotated, Literal

from pydantic import AfterValidator

OPENABLE = ("controller-manager", "scheduler", "apiserver", "etcd")


def check_component(name: str) -> str:
    """Returns the name if the picture can open it."""
    if name not in (*OPENABLE, "none") and not re.fullmatch(r"node/[-.a-z0-9]+", name):
        raise ValueError(f"expected {', '.join(OPENABLE)}, node/NAME or none")
    return name


OpenComponent = Annotated[str, AfterValidator(check_component)]
HiddenComponent = Literal["controller-manager", "scheduler", "apiserver", "etcd", "nodes", "clients"]
