"""A hash of everything that determines a scenario's run. It shows whether a counterexample has been edited."""

import json
from hashlib import sha256

from pydantic.alias_generators import to_camel

from kubesim.api.stored import Object
from kubesim.defaults import DEFAULTS, EARLIER_DEFAULTS, Defaults
from kubesim.kubectl import parse_command
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.loading.variation import TEXTS_OF_A_STEP
from kubesim.scenario.spec.defaults import has_earlier_defaults, settings_of
from kubesim.scenario.spec.schema import Spec, Step

HEX_DIGITS = 16


def fingerprint_of(loaded: Loaded, seed: int) -> str:
    """Hashes the parsed values, so texts, comments, formatting and line endings do not count.

    Defaults are left out, so that a field of a later release does not change a stored fingerprint.
    """
    spec = loaded.scenario.spec
    run = spec.model_dump(mode="json", by_alias=True, exclude_defaults=True, include={"until", "traffic"})
    if cluster := _cluster_fields(spec):
        run["cluster"] = cluster
    run |= {"seed": seed, "steps": [_actions_of(step, loaded) for step in spec.steps]}
    return sha256(json.dumps(run, sort_keys=True, default=str).encode()).hexdigest()[:HEX_DIGITS]


def _cluster_fields(spec: Spec) -> Object:
    """Those that differ from the defaults with which the counterexample was saved."""
    fields = spec.cluster.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude=set(Defaults._fields))
    defaults = EARLIER_DEFAULTS if has_earlier_defaults(spec) else DEFAULTS
    settings = settings_of(spec)._asdict()
    return fields | {to_camel(name): value for name, value in settings.items() if value != getattr(defaults, name)}


def _actions_of(step: Step, loaded: Loaded) -> Object:
    actions = step.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude=set(TEXTS_OF_A_STEP))
    return actions | {"kubectl": [_parsed(line, loaded) for line in step.kubectl]}


def _parsed(line: str, loaded: Loaded) -> Object:
    """A command, with the objects of -f instead of its files."""
    command = parse_command(line)
    manifests = step_manifests(command, StepTerminal(loaded.folder, None, loaded.consent, loaded.expand))
    flags = {name: list(values) for name, values in command.flags.items() if name != "filename"}
    return {"words": command.words, "flags": flags, "rest": command.rest, "objects": [m.object for m in manifests]}
