"""Reads the manifests of the admission and conversion webhooks that an operator serves itself."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.testing.operators.custom_kind import CustomKind, from_definition, objects_in
from kubesim.testing.test_run.errors import MistakeError

DEFAULT_PORT = 9443  # Of controller-runtime.
PORT = "{webhook-port}"
CERTIFICATES = "{webhook-certs}"


class OperatorWebhooks(NamedTuple):
    """The webhook configurations of an operator, and the port that it listens on unless its command has `PORT`."""

    configurations: Sequence[Object]
    port: int = DEFAULT_PORT


def read_webhooks(
    paths: Sequence[Path], kinds: Sequence[CustomKind], port: int | None
) -> tuple[OperatorWebhooks, list[CustomKind]]:
    """Returns the webhooks in these files or directories, and `kinds` with the conversion webhooks among them.

    A conversion webhook may be in a complete CRD, or in a patch such as those in Kubebuilder's config/crd/patches.
    """
    configurations: list[Object] = []
    by_name = {kind.qualified: kind for kind in kinds}
    for path in paths:
        objects = objects_in(path)
        found = [each for each in objects if each["kind"] in (MUTATING_WEBHOOKS.kind, VALIDATING_WEBHOOKS.kind)]
        patches = [each for each in objects if each["kind"] == CUSTOM_RESOURCE_DEFINITIONS.kind and conversion_of(each)]
        if not found and not patches:
            raise MistakeError(f"{path} has no webhook configuration and no CRD with a conversion webhook")
        configurations += found
        for patch in patches:
            name = (patch.get("metadata") or {}).get("name")
            if name not in by_name:
                raise MistakeError(f"{path} has a conversion webhook for {name}: name that CRD in `kinds`")
            definition = by_name[name].definition
            spec = {**definition["spec"], "conversion": patch["spec"]["conversion"]}
            by_name[name] = from_definition({**definition, "spec": spec})
    return OperatorWebhooks(configurations, port or DEFAULT_PORT), list(by_name.values())


def has_own_port(words: Sequence[str], variables: Mapping[str, str]) -> bool:
    """Whether a command takes its webhook port from kubesim, so that several copies of it can run at once."""
    return any(PORT in word for word in (*words, *variables.values()))


def conversion_of(definition: Object) -> Object | None:
    """The conversion webhook of a CRD, if it has one."""
    spec = definition.get("spec")
    conversion = spec.get("conversion") if isinstance(spec, dict) else None
    webhook = conversion.get("webhook") if isinstance(conversion, dict) else None
    return webhook if isinstance(webhook, dict) else None
