"""The admission chain: runs the admission plugins for one resource, in order.

A write calls `mutate`, then `validate`, then `reserve`. The first two are synchronous. Steps that have to wait for
other requests are separate: `call_mutating_webhooks`, and `reserve` for validating webhooks and ResourceQuota.

Upstream: k8s.io/apiserver/pkg/admission/chain.go, where `mutate` is Admit.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from kubesim.api.errors import ApiError, conflict
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.access import RequestContext, WebhookResult
from kubesim.apiserver.admission.plugin import CREATE, DELETE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.admission.policy import PolicyPlugin
from kubesim.apiserver.admission.webhooks import MutatingWebhooks, ValidatingWebhooks, WebhooksNeededError
from kubesim.apiserver.explanation import Explanation, Rejection
from kubesim.apiserver.request_progress import Stage
from kubesim.sim import Effect, Rule

WEBHOOK_ROUNDS_MAX = 100  # How often an update calls the mutating webhooks again because the object changed meanwhile.


class Step[Result](NamedTuple):
    """One method of a plugin, with the plugin's name."""

    plugin: str
    run: Callable[[Attributes], Result]


class Phase[Result]:
    """The plugin methods of one admission phase.

    To save time, a plugin is skipped while the cluster has none of the objects that configure it, such as LimitRanges.
    """

    def __init__(self, steps: Sequence[tuple[Step[Result], Collection[Stored] | None]]) -> None:
        """Each method comes with a live view of the objects that configure it, or None if it always runs."""
        self._steps = steps
        self._always = tuple(step for step, objects in steps if objects is None)
        self._configurations = tuple(objects for _, objects in steps if objects is not None)

    def active_steps(self) -> Sequence[Step[Result]]:
        """Returns the methods to call now, in order."""
        for objects in self._configurations:
            if objects:
                return [step for step, needed in self._steps if needed is None or needed]
        return self._always


class AdmissionChain:
    """Runs the plugins that handle one resource."""

    def __init__(self, resource: Resource, plugins: Sequence[AdmissionPlugin]) -> None:
        self._resource = resource
        self._plugins = plugins
        # By (is a create, subresource). Filled on first use, since most resources are never written.
        self._mutating: dict[tuple[bool, str], Phase[Object]] = {}
        self._validating: dict[tuple[bool, str], Phase[None]] = {}
        self._reserving: dict[tuple[bool, str], Phase[Awaitable[None]]] = {}

    @cached_property
    def _deletion_plugins(self) -> list[AdmissionPlugin]:
        """The plugins that handle a deletion."""
        target = Target(DELETE, self._resource, "")
        return [plugin for plugin in self._plugins if plugin.handles(target)]

    @cached_property
    def _mutating_webhooks(self) -> MutatingWebhooks | None:
        return next((plugin for plugin in self._deletion_plugins if isinstance(plugin, MutatingWebhooks)), None)

    @cached_property
    def _validating_webhooks(self) -> list[ValidatingWebhooks]:
        return [plugin for plugin in self._deletion_plugins if isinstance(plugin, ValidatingWebhooks)]

    @cached_property
    def _webhook_configurations(self) -> Collection[Stored]:
        """A live view of the MutatingWebhookConfigurations."""
        plugin = self._mutating_webhooks
        return () if plugin is None else plugin.lookup_all(plugin.configurations)

    def mutate(self, context: RequestContext, obj: Object, old: Object | None) -> Object:
        """Runs the mutating plugins and returns the resulting object. `old` is None on create."""
        key = (old is None, context.request.subresource)
        phase = self._mutating.get(key)
        if phase is None:
            phase = self._mutating[key] = self._build_phase("mutate", *key)
        if steps := phase.active_steps():
            attributes = Attributes(context, obj, old)
            _mutate_once(attributes, steps)
            if context.reinvocation.is_needed and not self._webhook_configurations:  # Or else after the webhooks.
                attributes.is_reinvocation = True
                _mutate_once(attributes, steps)
            obj = attributes.obj
        if context.progress is not None:
            context.progress.stage = Stage.VALIDATION
        if old is not None and self._webhook_configurations:
            return self._webhook_result(context, obj, old)
        return obj

    async def mutate_again(self, context: RequestContext, obj: Object) -> Object:
        """Repeats `mutate` for a new object that was rejected. A plugin that still rejects it may wait once."""
        try:
            return self.mutate(context, obj, None)
        except ApiError:
            rejection = context.rejection
            plugin = next((each for each in self._plugins if rejection and each.name == rejection.plugin), None)
            if plugin is None or not await plugin.wait_for_dependency(Attributes(context, obj, None)):
                raise
        return self.mutate(context, obj, None)

    def _webhook_result(self, context: RequestContext, obj: Object, old: Object) -> Object:
        """Returns the cached result of the mutating webhooks for this update.

        Updates are computed synchronously, so a missing result raises WebhooksNeededError. `guaranteed_update` then
        awaits the webhooks and computes the update again.
        """
        for cached in context.webhook_results:
            if equal_ignoring_managed_fields(cached.obj, obj) and cached.old == old:
                return with_managed_fields_of(cached.result, obj)

        async def fetch() -> None:
            if len(context.webhook_results) >= WEBHOOK_ROUNDS_MAX:
                raise conflict(self._resource, context.request.name)
            result = await self.call_mutating_webhooks(context, obj, old)
            context.webhook_results.append(WebhookResult(obj, old, result))

        raise WebhooksNeededError(fetch)

    async def call_mutating_webhooks(self, context: RequestContext, obj: Object, old: Object | None) -> Object:
        """Calls the mutating webhooks and returns the resulting object."""
        if not self._webhook_configurations:
            return obj
        attributes = Attributes(context, obj, old)
        phase = self._mutating[old is None, context.request.subresource]
        await self._dispatch_and_reinvoke(attributes, phase.active_steps())
        return attributes.obj

    async def _dispatch_and_reinvoke(self, attributes: Attributes, steps: Sequence[Step[Object]]) -> None:
        """Calls the mutating webhooks. If they or a policy changed the object, runs `steps` and them once more."""
        before = attributes.obj
        outputs: dict[str, Object] = {}
        await _dispatch(self._mutating_webhooks, attributes, outputs)
        if attributes.obj is not before or attributes.context.reinvocation.is_needed:
            attributes.is_reinvocation = True
            _mutate_once(attributes, steps)
            await _dispatch(self._mutating_webhooks, attributes, outputs)

    def validate(self, context: RequestContext, obj: Object, old: Object | None) -> None:
        """Runs the validating plugins. Raises the error of the first one that rejects the object."""
        if context.progress is not None:  # Validation has passed, and only storage follows admission.
            context.progress.is_validated = True
            context.progress.stage = Stage.STORAGE
        key = (old is None, context.request.subresource)
        phase = self._validating.get(key)
        if phase is None:
            phase = self._validating[key] = self._build_phase("validate", *key)
        if steps := phase.active_steps():
            _validate(Attributes(context, obj, old), steps)

    async def reserve(self, context: RequestContext, obj: Object, old: Object | None) -> None:
        """Calls the validating webhooks and charges quotas: the last step before the object is stored."""
        key = (old is None, context.request.subresource)
        phase = self._reserving.get(key)
        if phase is None:
            phase = self._reserving[key] = self._build_phase("reserve", *key)
        for step in phase.active_steps():
            await _reserve(step, Attributes(context, obj, old))

    async def admit_deletion(self, context: RequestContext, stored: Stored) -> None:
        """Runs the plugins, policies and webhooks for a delete."""
        attributes = Attributes(context, stored.object, stored.object, is_deletion=True)
        for plugin in self._deletion_plugins:
            if isinstance(plugin, ValidatingWebhooks):
                await _reserve(Step(plugin.name, plugin.reserve), attributes)
            elif not isinstance(plugin, MutatingWebhooks):
                _validate(attributes, [Step(plugin.name, plugin.validate_deletion)])
            elif self._webhook_configurations:
                await _dispatch(plugin, attributes, {})

    async def admit_unstored(self, context: RequestContext, obj: Object) -> Object:
        """Runs all phases for a Binding, an Eviction or a TokenRequest, and returns the mutated object."""
        obj = await self.call_mutating_webhooks(context, self.mutate(context, obj, None), None)
        self.validate(context, obj, None)
        await self.reserve(context, obj, None)
        return obj

    async def connect(self, context: RequestContext, options: Object) -> Object:
        """Runs the policies and webhooks for a CONNECT operation, such as exec. Returns the mutated options."""
        attributes = Attributes(context, options, None, is_connection=True)
        policies = [plugin for plugin in self._plugins if isinstance(plugin, PolicyPlugin)]
        steps = [Step(plugin.name, plugin.mutate) for plugin in policies]
        _mutate_once(attributes, steps)
        await self._dispatch_and_reinvoke(attributes, steps)
        _validate(attributes, [Step(plugin.name, plugin.validate) for plugin in policies])
        for plugin in self._validating_webhooks:
            await _reserve(Step(plugin.name, plugin.reserve), attributes)
        return attributes.obj

    def _build_phase(self, method: str, is_create: bool, subresource: str) -> Phase[Any]:
        """Selects the plugins that handle the operation and override `method`."""
        target = Target(CREATE if is_create else UPDATE, self._resource, subresource)
        steps = []
        for plugin in self._plugins:
            if plugin.handles(target) and getattr(type(plugin), method) is not getattr(AdmissionPlugin, method):
                objects = None if plugin.idle_without is None else plugin.lookup_all(plugin.idle_without)
                steps.append((Step(plugin.name, getattr(plugin, method)), objects))
        return Phase(steps)


def _mutate_once(attributes: Attributes, steps: Sequence[Step[Object]]) -> None:
    progress = attributes.context.progress
    for plugin, mutate in steps:
        before = attributes.obj
        try:
            attributes.obj = mutate(attributes)
        except ApiError as error:
            _note_rejection(attributes, Stage.MUTATING, plugin, error)
            raise
        if progress is not None:
            progress.plugin_ran(Stage.MUTATING, plugin, before, attributes.obj)


def _validate(attributes: Attributes, steps: Sequence[Step[None]]) -> None:
    progress = attributes.context.progress
    for plugin, validate in steps:
        try:
            validate(attributes)
        except ApiError as error:
            _note_rejection(attributes, Stage.VALIDATING, plugin, error)
            raise
        if progress is not None:
            progress.plugin_ran(Stage.VALIDATING, plugin, attributes.obj, attributes.obj)


async def _reserve(step: Step[Awaitable[None]], attributes: Attributes) -> None:
    try:
        await step.run(attributes)
    except ApiError as error:
        _note_rejection(attributes, Stage.VALIDATING, step.plugin, error)
        raise
    if progress := attributes.context.progress:
        progress.plugin_ran(Stage.VALIDATING, step.plugin, attributes.obj, attributes.obj)


async def _dispatch(webhooks: MutatingWebhooks | None, attributes: Attributes, outputs: dict[str, Object]) -> None:
    if webhooks is None:
        return
    before = attributes.obj
    try:
        await webhooks.dispatch(attributes, outputs)
    except ApiError as error:
        _note_rejection(attributes, Stage.MUTATING, webhooks.name, error)
        raise
    if progress := attributes.context.progress:
        progress.plugin_ran(Stage.MUTATING, webhooks.name, before, attributes.obj)


def _note_rejection(attributes: Attributes, stage: Stage, plugin: str, error: ApiError) -> None:
    if progress := attributes.context.progress:
        progress.stage = stage if plugin else Stage.VALIDATION
        progress.plugin_ran(stage, plugin, attributes.obj, attributes.obj)
    explanation = attributes.explanation
    if explanation is None:
        message = error.message.partition(" is forbidden: ")[2] or error.message
        explanation = Explanation(REJECTED(plugin=plugin, message=message) if plugin else ESCALATION(message=message))
    attributes.context.rejection = Rejection(error, explanation, attributes.obj, plugin)


REJECTED = Rule(
    "admission.rejected",
    Effect.REFUSES,
    brief="rejected by {plugin}",
    text="The {plugin} admission plugin rejected a request to {verb} {target}: {message}.",
    remedy="Fix what the message names, and send the request again.",
)
ESCALATION = Rule(
    "admission.privilege-escalation",
    Effect.REFUSES,
    brief="rejected because it would escalate privileges",
    text="The API server rejected a request to {verb} {target}: {message}.",
    remedy="A user can grant only permissions that they have, unless they have the verb `escalate` or `bind`.",
)


def equal_ignoring_managed_fields(one: Object, other: Object) -> bool:
    """Whether two objects are equal apart from managedFields, whose timestamps differ between retries."""
    return _without_managed_fields(one) == _without_managed_fields(other)


def with_managed_fields_of(obj: Object, other: Object) -> Object:
    """Returns a copy of `obj` with the managedFields of `other`."""
    managed_fields = other["metadata"].get("managedFields")
    if managed_fields is None or obj["metadata"].get("managedFields") == managed_fields:
        return {**obj, "metadata": dict(obj["metadata"])}
    return {**obj, "metadata": {**obj["metadata"], "managedFields": managed_fields}}


def _without_managed_fields(obj: Object) -> Object:
    metadata = {name: value for name, value in obj["metadata"].items() if name != "managedFields"}
    return {**obj, "metadata": metadata}
