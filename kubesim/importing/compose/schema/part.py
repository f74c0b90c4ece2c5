"""The base class of all mappings in a Compose file, and the types of their values."""

from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, model_validator

from kubesim.importing.compose import short_forms as short


class Part(BaseModel):
    """A mapping with fixed fields, which also allows `x-` extension fields."""

    model_config = ConfigDict(extra="forbid", frozen=True, coerce_numbers_to_str=True)

    @model_validator(mode="before")
    @classmethod
    def _drop_extensions(cls, value: Any) -> Any:
        return short.without_extensions(value)


def _text(value: Any) -> Any:
    return str(value).lower() if isinstance(value, bool) else value


Scalar = Annotated[str, BeforeValidator(_text)]
Texts = Annotated[list[str], BeforeValidator(short.items)]
Words = Annotated[list[str], BeforeValidator(short.words)]
Pairs = Annotated[dict[str, Scalar | None], BeforeValidator(short.mapping)]
Seconds = Annotated[float, BeforeValidator(short.seconds), Field(ge=0)]
Size = Annotated[int, BeforeValidator(short.size)]
Mode = Annotated[int, BeforeValidator(short.mode)]
Anything = dict[str, Any]  # Not validated further, because none of it is converted.
