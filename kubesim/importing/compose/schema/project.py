"""The top-level fields of a Compose file."""

from functools import partial
from typing import Annotated, Any

from pydantic import BeforeValidator, Field, model_validator

from kubesim.importing.compose import short_forms as short
from kubesim.importing.compose.schema.part import Anything, Pairs, Part, Texts
from kubesim.importing.compose.schema.service import Service


class Shared(Part):
    """A resource that several services can use. `external` means that it must already exist."""

    name: str = ""
    external: bool = False
    labels: Pairs = Field(default_factory=dict)
    driver: str = ""
    driver_opts: Anything = Field(default_factory=dict)

    @model_validator(mode="before")
    @classmethod
    def _name_of_external(cls, value: Any) -> Any:
        """`external: {name: x}` is how older files say `external: true` and `name: x`."""
        if isinstance(value, dict) and isinstance(value.get("external"), dict):
            return {**value, **value["external"], "external": True}
        return value


class Network(Shared):
    """Services in a common network reach each other."""

    attachable: bool = False
    enable_ipv4: bool = True
    enable_ipv6: bool = False
    internal: bool = False
    ipam: Anything = Field(default_factory=dict)


class Volume(Shared):
    """A volume that outlives its containers."""


class File(Shared):
    """A config or a secret: a file that is mounted into services."""

    file: str = ""
    environment: str = ""
    content: str | None = None
    template_driver: str = ""


class Include(Part):
    """Another Compose file whose parts are added."""

    path: Annotated[Texts, Field(min_length=1)]
    env_file: Texts = Field(default_factory=list)
    project_directory: str = ""


class Project(Part):
    """A whole file, or several that were merged."""

    version: str = ""
    name: str = ""
    include: Annotated[list[Include], BeforeValidator(partial(short.fields, "path"))] = Field(default_factory=list)
    services: dict[str, Annotated[Service, BeforeValidator(short.optional_mapping)]] = Field(default_factory=dict)
    networks: dict[str, Network | None] = Field(default_factory=dict)
    volumes: dict[str, Volume | None] = Field(default_factory=dict)
    configs: dict[str, File] = Field(default_factory=dict)
    secrets: dict[str, File] = Field(default_factory=dict)
    models: Anything = Field(default_factory=dict)
