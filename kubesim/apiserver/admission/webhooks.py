"""MutatingAdmissionWebhook and ValidatingAdmissionWebhook: let external HTTPS servers modify or reject objects.

Mutating webhooks are called in sequence, each with the result of the previous one. After a change, the built-in plugins
and the webhooks with reinvocationPolicy IfNeeded run once more. Validating webhooks are called last. Upstream calls
them in parallel; here they are called in sequence, so that the reported rejection is deterministic.

An update is computed synchronously (registry/update.py). If it needs mutating webhooks, WebhooksNeededError interrupts
it, the results are fetched and cached in the request context, and the computation restarts. If the object has changed
meanwhile, the cached results do not apply and the webhooks are called again.

Upstream: k8s.io/apiserver/pkg/admission/plugin/webhook/{mutating,validating,generic,errors}.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from typing import Any

from kubesim.api.errors import ApiError, BadRequestError, InternalError, forbidden
from kubesim.api.patch import apply_json_patch
from kubesim.api.resources import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS, Resource
from kubesim.api.schema import IGNORE, DecodeError, Schema
from kubesim.api.stored import Object
from kubesim.apiserver.admission.matching import is_exempt, matches_selectors, webhook_resource
from kubesim.apiserver.admission.plugin import DELETE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.admission.policy import conditions_hold
from kubesim.apiserver.admission.policy_expressions import Compiler, bindings_of, evaluate
from kubesim.apiserver.admission.review import in_version, webhook_request
from kubesim.apiserver.admission.webhook_call import AdmissionResponse, call_webhook
from kubesim.apiserver.admission.webhook_errors import CallError, InvalidResponseError
from kubesim.apiserver.cel import COST_MAX, Budget, EvaluationError, Program
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.kind import Kind
from kubesim.sim import Decision, Effect, Rule, subject_name

IF_NEEDED = "IfNeeded"
DRY_RUN_SIDE_EFFECTS = ("None", "NoneOnDryRun")
CODE_MIN = 400
PATHS_MAX = 10  # How many paths of a patch a decision records.


class WebhooksNeededError(Exception):
    """An update needs the results of mutating webhooks. Await `fetch()` and compute the update again."""

    def __init__(self, fetch: Callable[[], Awaitable[None]]) -> None:
        super().__init__("webhooks must be called")
        self.fetch = fetch


class _Webhooks(AdmissionPlugin):
    """The matching and calling that mutating and validating webhooks share."""

    configurations: Resource

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._conditions: dict[str, tuple[int, list[tuple[str, Program | str]]]] = {}

    def handles(self, target: Target) -> bool:
        """Everything except admission policies and webhook configurations."""
        return not is_exempt(target.resource)

    def matching_hooks(self, attributes: Attributes) -> Iterator[Object]:
        """The webhooks that match the request, ordered by the names of their configurations."""
        for configuration in sorted(self.lookup_all(self.configurations), key=lambda one: one.name):
            for index, hook in enumerate(configuration.object.get("webhooks") or ()):
                if webhook_resource(attributes, hook) is None:
                    continue
                if not matches_selectors(attributes, hook, self.lookup):
                    continue
                key = f"{configuration.name}/{index}"
                if self._conditions_hold(attributes, hook, key, configuration.revision):
                    yield hook

    def _conditions_hold(self, attributes: Attributes, hook: Object, key: str, revision: int) -> bool:
        conditions = hook.get("matchConditions")
        if not conditions:
            return True
        cached = self._conditions.get(key)
        if cached is None or cached[0] != revision:
            compiled = [(one["expression"], _compile_or_error(one["expression"].strip())) for one in conditions]
            cached = self._conditions[key] = revision, compiled
        bindings = bindings_of(attributes, None, self.authorize)
        try:
            return conditions_hold(cached[1], bindings, Budget(COST_MAX), evaluate)
        except EvaluationError as error:
            if hook.get("failurePolicy") == "Ignore":
                return False
            raise forbidden(attributes.context.request.resource, attributes.name, error.text) from None

    async def call_hook(self, attributes: Attributes, hook: Object) -> AdmissionResponse | None:
        """Calls one webhook. Returns None if the call failed and failurePolicy is Ignore."""
        name = hook["name"]
        context = attributes.context
        if context.request.options.dry_run and hook.get("sideEffects") not in DRY_RUN_SIDE_EFFECTS:
            raise BadRequestError(f'admission webhook "{name}" does not support dry run')
        request = await webhook_request(attributes, _resource_for(attributes, hook), context.sim.chance.uid())
        try:
            response = await call_webhook(context.sim, self.lookup, self.lookup_all, hook, request)
        except CallError as error:
            self._apply_failure_policy(attributes, hook, f"failed to call webhook: {error.text}")
            return None
        except InvalidResponseError as error:
            self._apply_failure_policy(attributes, hook, f"received invalid webhook response: {error}")
            return None
        attributes.trace(f"called {name}")
        context.warnings += [text for text in response.warnings if text not in context.warnings]
        if response.denial is not None:
            message = response.denial.get("message") or response.denial.get("reason") or "no reason was given"
            attributes.explanation = self._explain(hook, DENIED(webhook=name, message=str(message)))
            raise _denial_error(name, response.denial)
        return response

    def _apply_failure_policy(self, attributes: Attributes, hook: Object, why: str) -> None:
        name = hook["name"]
        if hook.get("failurePolicy") == "Ignore":
            attributes.trace(f"{name} failed, and its failurePolicy is Ignore")
            attributes.note_mutation(SKIPPED(webhook=name, message=why, part=f"webhook {name}"))
            return
        backends = []
        if service := (hook.get("clientConfig") or {}).get("service"):
            backends.append(f"Endpoints {service.get('namespace')}/{service.get('name')}")
        attributes.explanation = self._explain(hook, FAILED(webhook=name, message=why), *backends)
        raise _internal_error(f'failed calling webhook "{name}": {why}')

    def _explain(self, hook: Object, decision: Decision, *depends_on: str) -> Explanation:
        configurations = [
            subject_name(configuration)
            for configuration in self.lookup_all(self.configurations)
            if hook in (configuration.object.get("webhooks") or ())
        ]
        return Explanation(decision, (*configurations, *depends_on))


class ValidatingWebhooks(_Webhooks):
    """Calls validating webhooks."""

    name = "ValidatingAdmissionWebhook"
    configurations = idle_without = VALIDATING_WEBHOOKS

    async def reserve(self, attributes: Attributes) -> None:
        """Calls the matching webhooks. Raises the error of the first one that rejects the request."""
        if self.lookup_all(self.configurations):
            for hook in list(self.matching_hooks(attributes)):
                await self.call_hook(attributes, hook)


class MutatingWebhooks(_Webhooks):
    """Calls mutating webhooks."""

    name = "MutatingAdmissionWebhook"
    configurations = MUTATING_WEBHOOKS

    async def dispatch(self, attributes: Attributes) -> bool:
        """Applies the patches of the matching webhooks to `attributes.obj`. Returns whether it changed."""
        changed = False
        for hook in self._all_hooks():
            # Match again for each webhook, because an earlier one may have changed the object.
            if not any(one is hook for one in self.matching_hooks(attributes)):
                continue
            if attributes.is_reinvocation and hook.get("reinvocationPolicy") != IF_NEEDED:
                continue
            response = await self.call_hook(attributes, hook)
            if response is not None and response.patch:
                if attributes.operation == DELETE:
                    message = (
                        f'admission webhook "{hook["name"]}" attempted to modify the object, which is not supported'
                    )
                    raise _internal_error(f"{message} for this operation")
                resource = _resource_for(attributes, hook)
                if await _apply_patch(attributes, response.patch, resource, self.kind_of(resource)):
                    changed = True
                    paths = [operation["path"] for operation in response.patch[:PATHS_MAX]]
                    name = hook["name"]
                    attributes.note_mutation(PATCHED(webhook=name, paths=paths, part=f"webhook {name}"))
        return changed

    def _all_hooks(self) -> list[Object]:
        configurations = sorted(self.lookup_all(self.configurations), key=lambda one: one.name)
        return [hook for one in configurations for hook in one.object.get("webhooks") or ()]


def _compile_or_error(expression: str) -> Program | str:
    try:
        return Compiler(has_params=False).compile(expression)
    except ValueError as error:
        return str(error)


def _resource_for(attributes: Attributes, hook: Object) -> Resource:
    resource = webhook_resource(attributes, hook)
    assert resource is not None, "only matching webhooks are called"
    return resource


async def _apply_patch(attributes: Attributes, operations: list[Any], resource: Resource, kind: Kind) -> bool:
    """Applies a patch in the version of `resource`. Returns whether the object changed."""
    seen = await in_version(attributes, attributes.obj, resource.api_version)
    gvk = seen.get("apiVersion", ""), seen.get("kind", "")
    try:
        patched = apply_json_patch(seen, operations)
        patched = Schema.load().decode(*gvk, patched, IGNORE).object
    except (ApiError, DecodeError) as error:
        raise _internal_error(str(error.__cause__ or error)) from None
    if not attributes.has_other_kind:
        patched = kind.with_defaults({**patched, "metadata": dict(patched.get("metadata") or {})})
    if patched == seen:
        return False
    attributes.obj = await in_version(attributes, patched, attributes.obj.get("apiVersion", ""))
    return True


def _internal_error(why: str) -> InternalError:
    return InternalError(f"Internal error occurred: {why}", {"causes": [{"message": why}]})


def _denial_error(name: str, status: Object) -> ApiError:
    """The webhook's Status, with the webhook's name before the message."""
    denied = f'admission webhook "{name}" denied the request'
    why = status.get("message") or status.get("reason")
    given = status.get("code")
    code_ = given if isinstance(given, int) and given >= CODE_MIN else CODE_MIN
    reason_ = str(status.get("reason") or "")

    class DeniedError(ApiError):
        """A rejection by a webhook."""

        reason = reason_
        code = code_

    return DeniedError(f"{denied}: {why}" if why else f"{denied} without explanation", status.get("details"))


DENIED = Rule(
    "admission.webhook-denied",
    Effect.REFUSES,
    brief="denied by webhook {webhook}",
    text="The admission webhook {webhook} denied a request to {verb} {target}: {message}.",
    remedy="Change the object so that the webhook accepts it, or change the webhook's rules or selectors.",
    controlled_by="webhooks[].rules, namespaceSelector, objectSelector",
)
FAILED = Rule(
    "admission.webhook-failed",
    Effect.REFUSES,
    brief="webhook {webhook} failed, and its failurePolicy is Fail",
    text="The API server rejected a request to {verb} {target}, because the admission webhook {webhook} had "
    "failurePolicy: Fail and gave no valid response ({message}).",
    remedy="Make the webhook's server available, set failurePolicy: Ignore, or exclude the namespace with a "
    "namespaceSelector. A webhook must not match its own Pods.",
    controlled_by="webhooks[].failurePolicy, namespaceSelector",
)
SKIPPED = Rule(
    "admission.mutation.webhook-skipped",
    Effect.SETTLED,
    brief="webhook {webhook} failed, and its failurePolicy is Ignore",
    text="The API server admitted {kind} {name} without the admission webhook {webhook}, because that webhook had "
    "failurePolicy: Ignore and gave no valid response ({message}).",
    controlled_by="webhooks[].failurePolicy",
)
PATCHED = Rule(
    "admission.mutation.webhook",
    Effect.SETTLED,
    brief="changed by webhook {webhook}",
    text="The mutating admission webhook {webhook} changed {paths:list} of {kind} {name} before the API server "
    "stored it.",
    controlled_by="MutatingWebhookConfiguration webhooks[].rules, namespaceSelector, objectSelector",
)
