"""The image manager: makes sure that a container's image is on the node, according to its `imagePullPolicy`.

A failed pull is reported as ErrImagePull, and as ImagePullBackOff until the next attempt. By default a node pulls one
image at a time (`serializeImagePulls`), so the Pulled event reports the time with and without waiting. An image that
was pulled with credentials is reused only for Pods with the same credentials; other Pods pull it again
(KubeletEnsureSecretPulledImages).

Upstream: pkg/kubelet/images/image_manager.go. Left out: `registryPullQPS`, the errors of all but the last credentials,
and the reuse of an image after the password in its pull Secret has changed.
"""

import asyncio
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.durations import go_duration
from kubesim.api.image_names import (
    default_pull_policy,
    is_valid_image,
    normalised,
    why_invalid,
)
from kubesim.api.views import Container as ContainerSpec
from kubesim.kubelet.back_off import BackOff
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.dependency_tracer import trace_read
from kubesim.kubelet.image.pull_secrets import PullSecrets
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import REGISTRY_UNAVAILABLE, Credentials, CriError, Image
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect, Rule, Simulation

ASSUMED_IMAGE = "kubesim: this image is assumed to exist. A real cluster can pull it only if it was pushed."


class StartError(Exception):
    """A container cannot be started now. `reason` and `message` become its `waiting` state."""

    def __init__(
        self, reason: str, message: str, decision: Decision, *, retry_ns: int = 0, missing_secrets: Sequence[str] = ()
    ) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message
        self.decision = decision
        self.retry_ns = retry_ns  # The time until a retry. 0: use the default.
        self.missing_secrets = missing_secrets  # The imagePullSecrets that a failed pull could not use.


class PullFailure(NamedTuple):
    """A failed pull: the container's waiting reason with its message, and the `refusal` of the `CriError`."""

    message: str
    refusal: str


class ImageManager:
    """Pulls the images of one kubelet's Pods."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        events: PodEvents,
        secrets: PullSecrets,
        node: NodeConfig,
        decisions: KubeletDecisions,
    ) -> None:
        self._decisions = decisions
        self._clock = sim.clock
        self._trace = sim.trace
        self._runtime = runtime
        self._events = events
        self._secrets = secrets
        self._back_off = BackOff()
        self._failures: dict[str, PullFailure] = {}  # The last one, by Pod and image.
        at_once = 1 if node.serialize_image_pulls else node.max_parallel_image_pulls
        self._slots = asyncio.Semaphore(at_once) if at_once else None

    async def ensure_image_exists(self, pod: PodState, container: ContainerSpec, part: str) -> None:
        """Returns when the image is present for the container named `part`. Raises StartError on failure."""
        image = container.image
        if not is_valid_image(image):
            why = f'couldn\'t parse image name "{image}": {why_invalid(image)}'
            message = f'Failed to apply default image tag "{image}": {why}'
            self._events.warning(pod, container.name, "InspectFailed", message)
            raise StartError(
                "InvalidImageName", message, INVALID_IMAGE(part=part, image=image, error=why_invalid(image))
            )
        try:
            present = self._runtime.image_status(image) is not None
        except CriError as error:
            message = f'Failed to inspect image "{image}": {error}'
            self._events.warning(pod, container.name, "InspectFailed", message)
            raise StartError(
                "ImageInspectError", message, INSPECT_FAILED(part=part, image=image, error=str(error))
            ) from None
        policy = container.image_pull_policy or default_pull_policy(image)
        if policy == "Never" and not present:
            self._raise_never_pull(pod, container, part)
        if not present or (policy == "Always" and not self._runtime.is_hollow):
            await self._pull_image(pod, container, part, is_present=present)
            return
        if not await self._may_use(pod, image):
            if policy == "Never":
                self._raise_never_pull(pod, container, part)
            await self._pull_image(pod, container, part, is_present=True)
            return
        message = f'Container image "{image}" already present on machine and can be accessed by the pod'
        self._events.normal(pod, container.name, "Pulled", message)

    def _raise_never_pull(self, pod: PodState, container: ContainerSpec, part: str) -> None:
        """Raises the same error for a missing and a forbidden image, to hide which images the node has."""
        message = f'Container image "{container.image}" is not present with pull policy of Never'
        self._events.warning(pod, container.name, "ErrImageNeverPull", message)
        raise StartError("ErrImageNeverPull", message, NEVER_PULL(part=part, image=container.image))

    async def _may_use(self, pod: PodState, image: str) -> bool:
        """Whether a Pod may use a present image: one that was pulled with credentials needs the same credentials."""
        records = self._runtime.pull_records.get(normalised(image))
        if not records:
            return True
        credentials, _ = await self._secrets.credentials_for(pod, image)
        return any(each in records for each in credentials)

    async def _pull_image(self, pod: PodState, container: ContainerSpec, part: str, *, is_present: bool) -> None:
        image = container.image
        credentials, missing = await self._secrets.credentials_for(pod, image)
        key = f"{pod.uid}/{container.image}"
        began_ns = self._clock.now_ns()
        wait_ns = self._back_off.remaining_since_update_ns(key, began_ns)
        if wait_ns:
            message = f'Back-off pulling image "{image}"'
            self._events.normal(pod, container.name, "BackOff", message)
            decision = self._back_off_decision(key, part, image, missing, is_present=is_present)
            message += f": {self._failures[key].message}"
            raise StartError("ImagePullBackOff", message, decision, retry_ns=wait_ns)
        if not pod.stored.namespace.startswith("kube-"):
            self._runtime.registries.note_request(image)
        trace_read(self._trace, pod, "image", image, "started", has_credentials=bool(credentials))
        if last := self._failures.get(key):
            decision = PULLING_AGAIN(part=part, image=image, error=last.message, is_present=is_present)
            self._decisions.record(pod, decision)
        elif not (is_present or self._runtime.is_hollow):
            self._decisions.record(pod, PULLING(part=part, image=image))
        self._events.normal(pod, container.name, "Pulling", f'Pulling image "{image}"')
        try:
            pulled, took_ns = await self._pull_with_limit(image, credentials)
        except CriError as error:
            now_ns = self._clock.now_ns()
            self._back_off.next(key, now_ns, now_ns)
            description = error.description if error.code == "Unknown" else str(error)
            reason, status_message = eval_cri_pull_error(image, description)
            self._failures[key] = PullFailure(f"{reason}: {status_message}", error.refusal)
            trace_read(self._trace, pod, "image", image, "failed", error=description, refusal=error.refusal)
            message = f'Failed to pull image "{image}": {description}'
            if advice := self._runtime.registries.advice(image, is_on_node=is_present):
                message += f". kubesim: {advice}"
            self._events.warning(pod, container.name, "Failed", message)
            decision = self._back_off_decision(key, part, image, missing, is_present=is_present)
            raise StartError(reason, status_message, decision, missing_secrets=missing) from None
        trace_read(self._trace, pod, "image", image, "done")
        took = format_duration(took_ns)
        waited = format_duration(self._clock.now_ns() - began_ns)
        message = (
            f'Successfully pulled image "{image}" in {took} ({waited} including waiting). '
            f"Image size: {pulled.size_bytes} bytes."
        )
        if self._runtime.registries.is_assumed(image):
            message += f" {ASSUMED_IMAGE}"
        self._events.normal(pod, container.name, "Pulled", message)

    def _back_off_decision(
        self, key: str, part: str, image: str, missing_secrets: list[str], *, is_present: bool
    ) -> Decision:
        rule = PULL_SECRET_MISSING if missing_secrets else PULL_BACK_OFF
        wait_ns = self._back_off.remaining_since_update_ns(key, self._clock.now_ns())
        return rule(
            part=part,
            image=image,
            error=self._failures[key].message,
            refusal=self._failures[key].refusal,
            secrets=missing_secrets,
            is_present=is_present,
            delay=self._back_off.delay_seconds(key),
            wait_seconds=wait_ns / NANOSECONDS_PER_SECOND,
        )

    async def _pull_with_limit(self, image: str, credentials: list[Credentials]) -> tuple[Image, int]:
        """Waits for a free slot and pulls. Returns the image and the duration of the pull without the wait."""
        if self._slots is None:
            return await self._try_pull(image, credentials)
        async with self._slots:
            return await self._try_pull(image, credentials)

    async def _try_pull(self, image: str, credentials: list[Credentials]) -> tuple[Image, int]:
        began_ns = self._clock.now_ns()
        for place, one in enumerate(credentials):
            try:
                pulled = await self._runtime.pull_image(image, (one,))
            except CriError:
                if place + 1 == len(credentials):
                    raise
                continue
            record = self._runtime.pull_records.setdefault(normalised(image), [one])
            if record and one not in record:  # An empty record stays empty, because the image is public.
                record.append(one)
            return pulled, self._clock.now_ns() - began_ns
        pulled = await self._runtime.pull_image(image)
        self._runtime.pull_records[normalised(image)] = []  # Every Pod may use it.
        return pulled, self._clock.now_ns() - began_ns

    def forget(self, pod: PodState) -> None:
        """Drops the backoff state of a deleted Pod."""
        self._back_off.forget(f"{pod.uid}/")
        for key in [key for key in self._failures if key.startswith(f"{pod.uid}/")]:
            del self._failures[key]


def eval_cri_pull_error(image: str, description: str) -> tuple[str, str]:
    """The waiting reason and message for a failed pull. Only CRI-O reports RegistryUnavailable."""
    if not description.startswith(REGISTRY_UNAVAILABLE):
        return "ErrImagePull", description
    more = description.removeprefix(REGISTRY_UNAVAILABLE)
    return REGISTRY_UNAVAILABLE, f"image pull failed for {image} because the registry is unavailable{more}"


def format_duration(nanoseconds: int) -> str:
    """Formats a duration for an event, rounded down to milliseconds."""
    return go_duration(nanoseconds // 1_000_000 / 1000)


PULLING = Rule(
    "kubelet.container.pulling",
    Effect.WAITS,
    brief="container {part}: pulling image {image}",
    text="Container {part} of Pod {name} has not started, because the kubelet is still pulling image {image}. By "
    "default a node pulls one image at a time.",
    remedy="Wait for the pull. A smaller image, or one that is already on the node, starts sooner.",
    controlled_by="spec.containers[].imagePullPolicy, serializeImagePulls",
)
PULLING_AGAIN = Rule(
    "kubelet.container.pulling-again",
    Effect.WAITS,
    brief="container {part}: retrying the pull of {image}",
    text="The kubelet is trying again to pull image {image} for container {part} of Pod {name}. An earlier attempt "
    "failed with {error}",
    remedy="If this attempt fails too, check the image's name and tag, and the Pod's imagePullSecrets.",
    controlled_by="spec.containers[].image",
)
CANNOT_PULL = (
    "Container {part} of Pod {name} cannot start, because the kubelet failed to pull image {image}: {error}. It "
    "retries in {wait} (ImagePullBackOff); the backoff is {delay:duration} and doubles up to 5 min."
)
PULL_BACK_OFF = Rule(
    "kubelet.container.image-pull-back-off",
    Effect.WAITS,
    brief="cannot pull {image}: retry in {wait}",
    text=CANNOT_PULL,
    remedy="Check the image's name and tag, and that the registry is reachable. A private image needs "
    "imagePullSecrets.",
    controlled_by="spec.containers[].image, spec.imagePullSecrets",
)
PULL_SECRET_MISSING = Rule(
    "kubelet.container.pull-secret-missing",
    Effect.WAITS,
    brief="cannot pull {image}, and a pull Secret is missing: retry in {wait}",
    text=CANNOT_PULL + " The kubelet also could not read the imagePullSecrets {secrets:list}.",
    remedy="Create Secret {secrets:list} in namespace {namespace} with `kubectl create secret docker-registry`, and "
    "check the image's name and tag.",
    controlled_by="spec.imagePullSecrets",
)
NEVER_PULL = Rule(
    "kubelet.container.never-pull",
    Effect.WAITS,
    brief="container {part}: its image is missing and must not be pulled",
    text="Container {part} of Pod {name} cannot start (ErrImageNeverPull): image {image} is not available to the Pod "
    "on its node, and the imagePullPolicy Never forbids a pull.",
    remedy="Load the image onto the node, or use the imagePullPolicy IfNotPresent.",
    controlled_by="spec.containers[].imagePullPolicy",
)
INVALID_IMAGE = Rule(
    "kubelet.container.invalid-image",
    Effect.REFUSES,
    brief="container {part}: its image name is invalid",
    text="Container {part} of Pod {name} cannot start, because `{image}` is not a valid image name: {error}.",
    remedy="Correct the name in the manifest, or with `kubectl set image`.",
    controlled_by="spec.containers[].image",
)
INSPECT_FAILED = Rule(
    "kubelet.container.inspect-failed",
    Effect.WAITS,
    brief="container {part}: its image cannot be inspected",
    text="Container {part} of Pod {name} cannot start, because the container runtime did not report on image {image}: "
    "{error}",
    remedy="Start the container runtime of the node.",
)
