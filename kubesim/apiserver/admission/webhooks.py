"""MutatingAdmissionWebhook and ValidatingAdmissionWebhook: let external HTTPS servers modify or reject objects.

Mutating webhooks are called in sequence, each with the result of the previous one. After a change, the built-in plugins
run once more, and so does a webhook with reinvocationPolicy IfNeeded if the object has changed since its call.
Validating webhooks are called last, in parallel.

An update is computed synchronously (registry/update.py). If it needs mutating webhooks, WebhooksNeededError interrupts
it, the results are fetched and cached in the request context, and the computation restarts. If the object has changed
meanwhile, the cached results do not apply and the webhooks are called again.

Upstream: k8s.io/apiserver/pkg/admission/plugin/webhook/{mutating,validating,generic,errors}.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, NamedTuple

from kubesim.api.errors import ApiError, forbidden
from kubesim.api.http_answers import error_class
from kubesim.api.resources import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS, Resource
from kubesim.api.stored import Object
from kubesim.apiserver.admission.matching import EQUIVALENT, explain_while_selected, match_rules, matches_selectors
from kubesim.apiserver.admission.mutation import PatchError, apply_operations, decode_mutated, internal_error
from kubesim.apiserver.admission.plugin import DELETE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.admission.policy_expressions import Compiler, Conditions, bindings_of, conditions_hold
from kubesim.apiserver.admission.review import in_version, webhook_request
from kubesim.apiserver.admission.webhook_call import AdmissionResponse, call_webhook
from kubesim.apiserver.admission.webhook_errors import CallError, ClientError, InvalidResponseError
from kubesim.apiserver.cel import EvaluationError
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Decision, Effect, Rule, subject_name

IF_NEEDED = "IfNeeded"
CODE_MIN = 400
PATHS_MAX = 10  # How many paths of a patch a decision records.


class WebhooksNeededError(Exception):
    """An update needs the results of mutating webhooks. Await `fetch()` and compute the update again."""

    def __init__(self, fetch: Callable[[], Awaitable[None]]) -> None:
        super().__init__("webhooks must be called")
        self.fetch = fetch


class Invocation(NamedTuple):
    """A webhook that matches a request."""

    key: str  # Unique among all configurations.
    hook: Object
    resource: Resource  # In the version that the webhook receives.
    request: Object  # The AdmissionRequest, without its uid.


class _Webhooks(AdmissionPlugin):
    """The matching and calling that mutating and validating webhooks share."""

    configurations: Resource

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._conditions: dict[str, tuple[int, Conditions]] = {}

    def handles(self, target: Target) -> bool:
        """Everything except policies and webhook configurations: otherwise a mistake could not be corrected."""
        return target.resource.group != self.configurations.group

    def hooks(self) -> Iterator[tuple[str, int, Object]]:
        """Yields the key, revision and content of each webhook, ordered by the names of their configurations."""
        for configuration in sorted(self.lookup_all(self.configurations), key=lambda one: one.name):
            for index, hook in enumerate(configuration.object.get("webhooks") or ()):
                yield f"{configuration.name}/{index}", configuration.revision, hook

    async def should_call_hook(
        self, attributes: Attributes, key: str, revision: int, hook: Object
    ) -> Invocation | None:
        """Returns the invocation if the webhook's rules, selectors and matchConditions match the request."""
        resource = match_rules(attributes, hook.get("rules") or (), hook.get("matchPolicy") or EQUIVALENT)
        if resource is None or not matches_selectors(attributes, hook, self.lookup):
            return None
        invocation = Invocation(key, hook, resource, await webhook_request(attributes, resource))
        return invocation if self._conditions_hold(attributes, invocation, revision) else None

    def _conditions_hold(self, attributes: Attributes, invocation: Invocation, revision: int) -> bool:
        hook = invocation.hook
        if not hook.get("matchConditions"):
            return True
        cached = self._conditions.get(invocation.key)
        if cached is None or cached[0] != revision:
            cached = self._conditions[invocation.key] = revision, Compiler(has_params=False).compile_conditions(hook)
        try:
            return conditions_hold(cached[1], bindings_of(attributes, invocation.request, self.authorize))
        except EvaluationError as error:
            if hook.get("failurePolicy") == "Ignore":
                return False
            raise forbidden(attributes.context.request.resource, attributes.name, error.text) from None

    async def call_hook(self, attributes: Attributes, invocation: Invocation) -> AdmissionResponse | None:
        """Calls one webhook. Returns None if the call failed and failurePolicy is Ignore."""
        hook = invocation.hook
        name = hook["name"]
        context = attributes.context
        request = {"uid": context.sim.chance.uid(), **invocation.request}
        mutating = self.configurations == MUTATING_WEBHOOKS
        try:
            response = await call_webhook(context.sim, self.lookup, self.lookup_all, hook, request, mutating=mutating)
        except (ClientError, InvalidResponseError) as error:
            self._apply_failure_policy(attributes, hook, str(error))
            return None
        except CallError as error:
            self._apply_failure_policy(attributes, hook, f"failed to call webhook: {error.text}")
            return None
        attributes.trace(f"called {name}")
        context.warnings += [text for text in response.warnings if text not in context.warnings]
        if response.denial is not None:
            message = response.denial.get("message") or response.denial.get("reason") or "no reason was given"
            attributes.explanation = self._explain(attributes, hook, DENIED(webhook=name, message=str(message)))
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
        attributes.explanation = self._explain(attributes, hook, FAILED(webhook=name, message=why), *backends)
        raise internal_error(f'failed calling webhook "{name}": {why}')

    def _explain(self, attributes: Attributes, hook: Object, decision: Decision, *depends_on: str) -> Explanation:
        configurations = [
            subject_name(configuration)
            for configuration in self.lookup_all(self.configurations)
            if hook in (configuration.object.get("webhooks") or ())
        ]
        return explain_while_selected(attributes, decision, (*configurations, *depends_on), hook)


class ValidatingWebhooks(_Webhooks):
    """Calls validating webhooks."""

    name = "ValidatingAdmissionWebhook"
    configurations = idle_without = VALIDATING_WEBHOOKS

    async def reserve(self, attributes: Attributes) -> None:
        """Calls the matching webhooks and waits for all of them. Raises the error that arrived first."""
        if not self.lookup_all(self.configurations):
            return
        matches = [await self.should_call_hook(attributes, *each) for each in self.hooks()]
        rejections: list[tuple[ApiError, Explanation | None]] = []

        async def call(invocation: Invocation) -> None:
            try:
                await self.call_hook(attributes, invocation)
            except ApiError as error:
                rejections.append((error, attributes.explanation))

        calls = [call(each) for each in matches if each is not None]
        if len(calls) == 1:  # The usual case needs no task.
            await calls[0]
        else:
            await asyncio.gather(*calls)
        if rejections:
            first, attributes.explanation = rejections[0]
            raise first


class MutatingWebhooks(_Webhooks):
    """Calls mutating webhooks."""

    name = "MutatingAdmissionWebhook"
    configurations = MUTATING_WEBHOOKS

    async def dispatch(self, attributes: Attributes, outputs: dict[str, Object]) -> None:
        """Applies the patches of the matching webhooks to `attributes.obj`.

        `outputs` keeps, for the second round, the object after each webhook that has reinvocationPolicy IfNeeded.
        """
        for key, revision, hook in self.hooks():
            if attributes.is_reinvocation and (key not in outputs or outputs[key] == attributes.obj):
                continue
            invocation = await self.should_call_hook(attributes, key, revision, hook)
            if invocation is None:
                continue
            response = await self.call_hook(attributes, invocation)
            if response is not None and response.patch:
                await self._apply_patch(attributes, invocation, response.patch)
            if hook.get("reinvocationPolicy") == IF_NEEDED:
                outputs[key] = attributes.obj

    async def _apply_patch(self, attributes: Attributes, invocation: Invocation, operations: list[Any]) -> None:
        name = invocation.hook["name"]
        if attributes.operation == DELETE:
            message = "attempted to modify the object, which is not supported for this operation"
            raise internal_error(f'admission webhook "{name}" {message}')
        seen = invocation.request["object"]
        try:
            patched = apply_operations(seen, operations)
        except PatchError as error:
            raise internal_error(str(error)) from None
        patched = decode_mutated(attributes, seen, patched, self.kind_of(invocation.resource))
        if patched not in (seen, attributes.obj):
            attributes.obj = await in_version(attributes, patched, attributes.obj.get("apiVersion", ""))
            paths = [operation["path"] for operation in operations[:PATHS_MAX]]
            attributes.note_mutation(PATCHED(webhook=name, paths=paths, part=f"webhook {name}"))


def _denial_error(name: str, status: Object) -> ApiError:
    """The webhook's Status, with the webhook's name before the message."""
    denied = f'admission webhook "{name}" denied the request'
    why = status.get("message") or status.get("reason")
    given = status.get("code")
    code = given if isinstance(given, int) and given >= CODE_MIN else CODE_MIN
    kind = error_class(str(status.get("reason") or ""), code)
    return kind(f"{denied}: {why}" if why else f"{denied} without explanation", status.get("details"))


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
