"""Adapts a container's probes and hooks to its stand-in, which has neither the programs of its image, TLS nor gRPC."""

from kubesim.api.stored import Object
from kubesim.api.views import Container
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.known_images import known_image
from kubesim.containers.prediction import Prediction, StartContext, predict_exit
from kubesim.containers.program import SUCCEEDS

FIRST_ERROR_CODE = 400


class HandlerError(Exception):
    """A probe or a hook could have another result with a stand-in."""


def ready_file_of(spec: Container) -> str:
    """The file that a stand-in creates after `readyAfter`. It is writable even with a read-only root file system."""
    return f"/dev/shm/kubesim-{spec.name}"


def adapted_handlers(spec: Container, found: Behaviour) -> Object:
    """The fields that a stand-in replaces, by their dotted paths. Raises HandlerError."""
    return _adapted_probes(spec, found) | _adapted_hooks(spec)


def _adapted_probes(spec: Container, found: Behaviour) -> Object:
    fields: Object = {}
    probes = {
        "startupProbe": spec.startup_probe,
        "readinessProbe": spec.readiness_probe,
        "livenessProbe": spec.liveness_probe,
    }
    for name, probe in probes.items():
        if probe is None:
            continue
        if probe.exec is not None and probe.exec.command:
            words = probe.exec.command
            fields[f"{name}.exec.command"] = _probe_command(words, spec, found, is_liveness=name == "livenessProbe")
        if probe.grpc is not None:
            raise HandlerError
        if probe.http_get is not None and probe.http_get.scheme == "HTTPS":
            fields[f"{name}.httpGet.scheme"] = "HTTP"
    return fields


def _probe_command(words: tuple[str, ...], spec: Container, found: Behaviour, *, is_liveness: bool) -> list[str]:
    prediction = _predict(words, spec)
    known = known_image(spec.image)
    may_have_file = (known is None or not known.is_complete) and any("/" in word for word in words[1:])
    has_bad_answer = any(each.code >= FIRST_ERROR_CODE or each.delay_seconds for each in found.http)
    if (prediction.code and not may_have_file) or (prediction.is_live and has_bad_answer):
        raise HandlerError
    needs_server = prediction.is_live or not is_liveness
    return ["test", "-e", ready_file_of(spec)] if needs_server else ["true"]


def _adapted_hooks(spec: Container) -> Object:
    """A command that succeeds becomes a sleep of the same length. One that fails remains as it is."""
    if spec.lifecycle is None:
        return {}
    fields: Object = {}
    for name, hook in (("postStart", spec.lifecycle.post_start), ("preStop", spec.lifecycle.pre_stop)):
        if hook is None or hook.exec is None or not hook.exec.command:
            continue
        prediction = _predict(hook.exec.command, spec)
        if prediction.seconds is None:
            raise HandlerError
        if not prediction.code:
            fields[f"lifecycle.{name}.exec.command"] = ["sleep", f"{prediction.seconds:g}"]
    return fields


def _predict(words: tuple[str, ...], spec: Container) -> Prediction:
    variables = {each.name: each.value or "" for each in spec.env}
    return predict_exit(words, known_image(spec.image), StartContext(variables, how=SUCCEEDS))
