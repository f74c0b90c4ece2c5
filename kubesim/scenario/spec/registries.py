"""Scenario actions on image registries: publishing and deleting tags, outages, throttling and authentication."""

from typing import Annotated, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from kubesim.api.image_names import is_valid_image
from kubesim.api.quantity import value
from kubesim.runtime import Registries
from kubesim.scenario.spec.containers import ContainerBehavior, behaviour
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.values import Quantity, Seconds, as_list

SIX_HOURS = 6 * 3600.0


class RegistryAction(Model):
    """One change to a registry: exactly one of publish, delete, down, up, slow, limit and private."""

    publish: str | None = Field(None, description="Push an image with this name and tag.")
    delete: str | None = Field(None, description="Delete a tag, a repository or all images of a registry.")
    down: str | None = Field(None, description="Make a registry unreachable: `docker.io`, `registry.example.com`.")
    up: str | None = Field(None, description="Restore a registry to full speed, without a rate limit.")
    slow: str | None = Field(None, description="Throttle a registry to `speed`.")
    limit: str | None = Field(None, description="Rate-limit a registry to `pulls` pulls per `window`.")
    private: str | None = Field(None, description="Require credentials for a registry or a path in it.")
    behavior: ContainerBehavior | None = Field(None, description="For `publish`: container behaviour.")
    size: Quantity = Field(0, description="For `publish`: the image size; default: 10 MB.")
    how: Literal["refused", "timeout", "no-such-host", "unavailable"] = Field(
        "refused", description="For `down`: the kind of failure."
    )
    speed: Quantity = Field("1M", description="For `slow`: bytes per second.")
    pulls: int = Field(100, ge=0, description="For `limit`.")
    window: Seconds = Field(SIX_HOURS, description="For `limit`.")
    username: str = Field("", description="For `private`.")
    password: str = Field("", description="For `private`.")

    @model_validator(mode="after")
    def _one_verb(self) -> Self:
        given = [verb for verb in VERBS if getattr(self, verb) is not None]
        if len(given) != 1:
            raise ValueError(f"a change to a registry is exactly one of {', '.join(VERBS)}")
        if self.publish is not None and not is_valid_image(self.publish):
            raise ValueError(f'"{self.publish}" is not a valid image name')
        if self.private is not None and not (self.username and self.password):
            raise ValueError("private needs a username and a password")
        if self.slow is not None and value(self.speed) <= 0:
            raise ValueError("speed must be greater than 0")
        return self

    @property
    def verb(self) -> str:
        """The action that is set."""
        return next(verb for verb in VERBS if getattr(self, verb) is not None)


VERBS = ("publish", "delete", "down", "up", "slow", "limit", "private")
RegistryActions = Annotated[list[RegistryAction], BeforeValidator(as_list)]


def act(registries: Registries, action: RegistryAction) -> str:
    """Applies an action, notifies the registries' listeners, and returns a description of what was done."""
    done = _carry_out(registries, action)
    registries.announce(action.model_dump(mode="json", by_alias=True, exclude_unset=True))
    return done


def _carry_out(registries: Registries, action: RegistryAction) -> str:
    name = getattr(action, action.verb)
    if action.verb == "publish":
        built = behaviour(action.behavior) if action.behavior is not None else None
        manifest = registries.publish(name, built, value(action.size))
        return f"docker push {name}: {manifest.digest[:19]}"
    if action.verb == "delete":
        registries.delete(name)
        return f"{name} is deleted from its registry"
    if action.verb == "down":
        registries.down(name, action.how)
        return f"registry {name} is down ({action.how})"
    if action.verb == "up":
        registries.up(name)
        return f"registry {name} is up again"
    if action.verb == "slow":
        registries.slow(name, value(action.speed))
        return f"registry {name} is throttled to {action.speed} bytes per second"
    if action.verb == "limit":
        registries.limit(name, action.pulls, action.window)
        return f"registry {name} allows {action.pulls} pulls in {action.window:g} s"
    registries.private(name, action.username, action.password)
    return f"{name} now requires the credentials of {action.username}"
