"""The field `origin` of a scenario that kubesim has written. Some commands' scenarios have different defaults."""

from pydantic import Field

from kubesim.api.stored import Object
from kubesim.origin import Origin, unstated_origin
from kubesim.scenario.spec.model import Model

IMPORT = "import"
TEST_APP = "test app"
SAVE = "scenarios save"
PYTEST = "pytest"


class OriginSpec(Model):
    """What wrote the file. If a run fails under another release, kubesim names this one."""

    command: str = Field(
        description="The command, without arguments. With `import`, the nodes are copies of real ones, and "
        "`defaultStorage` is false by default. With `import` and `scenarios save`, only you can read a report's file."
    )
    kubesim: str = Field(description="The release of kubesim.")
    kubernetes: str = Field(description="The Kubernetes release that it emulated.")

    def as_origin(self) -> Origin:
        """The same values, as the other stored files have them."""
        return Origin(self.command, self.kubesim, self.kubernetes)


def origin_in(spec: Object) -> object:
    """The origin in a `spec` that is not validated yet, or None. Without that field, fixed sentences identify it."""
    if "origin" in spec:
        return spec["origin"]
    about = str(spec.get("about"))
    signs = {
        PYTEST: spec.get("counterexample") is not None,
        TEST_APP: about.startswith("Found by `kubesim test app`. The sequence is:"),
        IMPORT: about.startswith("Imported by `kubesim import`"),
        SAVE: str(spec.get("title")).startswith("Saved actions on the cluster"),
    }
    return next((unstated_origin(command).as_object() for command, is_found in signs.items() if is_found), None)


def command_in(spec: Object) -> str:
    """The command that wrote a `spec` that is not validated; "" if a person did."""
    origin = origin_in(spec)
    return str(origin.get("command", "")) if isinstance(origin, dict) else ""
