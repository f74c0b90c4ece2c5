"""The base class of all scenario file models, and their validation: camelCase field names, and no unknown fields."""

from typing import Any

from pydantic import BaseModel, ConfigDict, ValidationError
from pydantic.alias_generators import to_camel
from pydantic.config import JsonDict

from kubesim.kubectl.manifests import Manifest
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.spec.problems import problems_of

DEPRECATED: JsonDict = {"deprecated": True}  # Such a field still works, but the reference does not list it.


class Model(BaseModel):
    """Field names are camelCase in the file; an unknown one is an error."""

    # With `defer_build`, only the model of a whole file gets a validator, and only when a file is read. Empty defaults
    # use `default=[]`, which pydantic copies; `default_factory=list` makes it parse a signature, which takes 20 ms.
    model_config = ConfigDict(
        extra="forbid", frozen=True, alias_generator=to_camel, populate_by_name=True, defer_build=True
    )


def validated[AnyModel: Model](model: type[AnyModel], data: Any, document: Manifest) -> AnyModel:
    """Validates data against a model. Raises ScenarioError with one line for each error."""
    try:
        return model.model_validate(data)
    except ValidationError as error:
        raise ScenarioError("\n".join(problems_of(error, document, model))) from None
