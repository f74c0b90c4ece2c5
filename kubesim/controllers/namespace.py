"""The namespace controller: deletes the content of a terminating namespace, and then removes its finalizer.

It first waits 5 s, so that every API server's cache shows the namespace as terminating and rejects new objects. It
deletes the Pods first, because they may need other objects while they shut down. Once they are gone, it deletes all
other resources. The Namespace's conditions report what remains because of finalizers or grace periods.

Left out: deleting the objects of extension API servers.
Upstream: pkg/controller/namespace.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress

from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import API_SERVICES, NAMESPACES, PODS, RESOURCES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.views import APIService, Namespace, Pod
from kubesim.client.retry import DEFAULT_RETRY, retry_on_conflict
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.controllers.namespace_conditions import RemainingContent, with_conditions
from kubesim.controllers.pods import is_pod_terminal
from kubesim.sim import Decision, Effect, Rule

SETTLE_SECONDS = 5.0
FINALIZER = "kubernetes"
FINALIZER_ESTIMATE_SECONDS = 15  # The assumed time until another controller removes its finalizer.
BACKGROUND: Object = {"kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": "Background"}
Change = Callable[[Stored], Object]


class NamespaceController(Controller):
    """Reconciles namespaces that are terminating."""

    name = "namespace-controller"
    kind = "Namespace"
    workers = 10
    retry_seconds = (0.005, 60.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._kinds = CustomKinds(self.informers)
        self._namespaces = self.informers.of(NAMESPACES)
        self._namespaces.add_handler(
            on_add=self._enqueue_namespace, on_update=lambda _old, new: self._enqueue_namespace(new)
        )

    async def reconcile(self, key: str) -> None:
        """Makes one pass over the content of a namespace, and requeues the namespace if anything remains."""
        if self._namespaces.get(key) is None:
            return
        try:
            namespace = await self.client.get(NAMESPACES, key)
            if not namespace.metadata.deletion_timestamp:
                return
            if not namespace.view(Namespace).spec.finalizers:
                self.resolve(namespace, decide_finalization(namespace))
                return
            namespace = await self._update_namespace(namespace, with_terminating_phase, "status")
            remaining = RemainingContent()
            with self.decide(namespace, DELETE_CONTENT()):
                wait_seconds = await self._delete_all_content(namespace, remaining)
            scope = self.decide(namespace, decide_remaining(remaining) or decide_finalization(namespace))
            now = self.sim.clock.timestamp()
            with suppress(ApiError):  # The conditions are only informational, so the deletion continues without them.
                await self._update_namespace(
                    namespace, lambda stored: with_conditions(stored.object, remaining.failures(), now), "status"
                )
            if errors := [*filter(None, [remaining.discovery_error]), *remaining.errors]:
                raise RetryLaterError("; ".join(errors))
            if wait_seconds:
                self.queue.add_after(key, wait_seconds // 2 + 1)
                return
            with scope:
                await self._update_namespace(namespace, without_finalizer, "finalize")
        except NotFoundError:
            return  # The namespace was deleted in the meantime.

    async def _delete_all_content(self, namespace: Stored, remaining: RemainingContent) -> int:
        """Deletes all objects. Returns an estimate of the seconds until the remaining ones are gone, or 0 if none."""
        name = namespace.name
        remaining.undiscovered += stale_versions((await self.client.list(API_SERVICES)).items)
        grace_seconds = await self._estimate_graceful_termination(namespace)
        wait_seconds = await self._delete_all_content_for_resource(PODS, name, remaining, grace_seconds)
        if remaining.objects:
            remaining.resources.clear()  # Upstream does not report remaining content while it waits for the Pods.
            remaining.finalizers.clear()
            return wait_seconds
        for resource in (*RESOURCES, *self._kinds.resources()):
            if resource.namespaced and "delete" in resource.verbs and resource is not PODS:
                wait_seconds = max(wait_seconds, await self._delete_all_content_for_resource(resource, name, remaining))
        return wait_seconds

    async def _delete_all_content_for_resource(
        self, resource: Resource, namespace: str, remaining: RemainingContent, grace_seconds: int = 0
    ) -> int:
        """Deletes all objects of one resource, and counts those that remain."""
        try:
            await self.client.delete_collection(resource, namespace, body=BACKGROUND)
            items = (await self.client.list(resource, namespace)).items
        except NotFoundError:
            return 0  # The CustomResourceDefinition has just been deleted.
        except ApiError as error:
            remaining.errors.append(str(error))
            return grace_seconds
        if not items:
            return 0
        remaining.objects += items
        kind = f"{resource.plural}.{resource.group}"
        remaining.resources[kind] = len(items)
        finalizers = [finalizer for stored in items for finalizer in stored.metadata.finalizers]
        for finalizer in finalizers:
            remaining.finalizers[finalizer] = remaining.finalizers.get(finalizer, 0) + 1
        if grace_seconds or finalizers:
            return grace_seconds or FINALIZER_ESTIMATE_SECONDS
        gvr = f"{resource.group}/{resource.version}, Resource={resource.plural}"
        remaining.errors.append(f"unexpected items still remain in namespace: {namespace} for gvr: {gvr}")
        return 0

    async def _estimate_graceful_termination(self, namespace: Stored) -> int:
        """Returns the longest grace period of any Pod, or 0 if the namespace has been terminating for that long."""
        pods = (await self.client.list(PODS, namespace.name)).items
        views = [pod.view(Pod) for pod in pods]
        longest = max(
            [v.spec.termination_grace_period_seconds or 0 for v in views if not is_pod_terminal(v)], default=0
        )
        return 0 if self.sim.clock.since(namespace.metadata.deletion_timestamp) >= longest else longest

    async def _update_namespace(self, namespace: Stored, change: Change, subresource: str) -> Stored:
        """Applies `change` to the current Namespace and updates it if it differs. Retries after a conflict."""

        async def attempt() -> Stored:
            before = await self.client.get(NAMESPACES, namespace.name)
            if before.uid != namespace.uid:
                raise NotFoundError(f'namespace "{namespace.name}" was deleted and created again')
            after = change(before)
            if after is before.object:
                return before
            return await self.client.update(NAMESPACES, after, subresource=subresource)

        return await retry_on_conflict(DEFAULT_RETRY, attempt)

    def _enqueue_namespace(self, namespace: Stored) -> None:
        if namespace.metadata.deletion_timestamp:
            self.queue.add_after(namespace.name, SETTLE_SECONDS)
            if not field(namespace.object, "status.conditions"):  # The first pass adds them.
                self.decide(namespace, SETTLING(wait_seconds=self.queue.seconds_until_added(namespace.name)))


def decide_remaining(remaining: RemainingContent) -> Decision | None:
    """Returns what a deletion pass could not remove, or None if the namespace is empty."""
    if remaining.undiscovered:
        services = [".".join(reversed(name.split("/"))) for name in remaining.undiscovered]
        return DISCOVERY_FAILED(waits_for=blocker_names(f"APIService {name}" for name in services))
    waits_for = blocker_names(remaining.objects)
    if remaining.errors:
        return DELETION_FAILED(error=remaining.errors[0], waits_for=waits_for)
    if not remaining.objects:
        return None
    finalizers = sorted({name for stored in remaining.objects for name in stored.metadata.finalizers})
    if finalizers:
        return FINALIZERS_REMAIN(objects=len(remaining.objects), finalizers=finalizers, waits_for=waits_for)
    return PODS_REMAIN(pods=len(remaining.objects), waits_for=waits_for)


def decide_finalization(namespace: Stored) -> Decision:
    """Returns whether an empty namespace can be removed, or other finalizers keep it."""
    finalizers = [name for name in namespace.view(Namespace).spec.finalizers if name != FINALIZER]
    finalizers += namespace.metadata.finalizers
    return OTHER_FINALIZERS(finalizers=finalizers) if finalizers else FINALIZE()


def stale_versions(api_services: Iterable[Stored]) -> list[str]:
    """Returns the group versions whose aggregated API server is unavailable, so their objects cannot be listed."""
    stale = []
    for stored in api_services:
        view = stored.view(APIService)
        is_unavailable = any(each.type == "Available" and each.status != "True" for each in view.status.conditions)
        if view.spec.service and is_unavailable:
            stale.append(f"{view.spec.group}/{view.spec.version}")
    return stale


def with_terminating_phase(namespace: Stored) -> Object:
    """Returns the Namespace in phase Terminating."""
    if namespace.view(Namespace).status.phase == "Terminating":
        return namespace.object
    return with_fields(namespace.object, {"phase": "Terminating"}, "status")


def without_finalizer(namespace: Stored) -> Object:
    """Returns the Namespace without this controller's finalizer. The API server removes it once none is left."""
    finalizers = sorted(set(namespace.view(Namespace).spec.finalizers) - {FINALIZER})
    return with_fields(namespace.object, {"finalizers": finalizers}, "spec")


SETTLING = Rule(
    "namespace.settling",
    Effect.WAITS,
    brief="content deletion starts in {wait}",
    text="The namespace controller starts to delete the content of Namespace {name} in {wait}. The delay lets "
    "every API server learn that it must reject new objects there.",
    remedy="The deletion starts without any action.",
)
DELETE_CONTENT = Rule(
    "namespace.content.delete",
    Effect.ACTS,
    brief="the namespace is being deleted with its content",
    text="The namespace controller decided to delete the content of Namespace {name}, because the namespace was "
    "being deleted. Pods are deleted first, and all other objects after them.",
)
PODS_REMAIN = Rule(
    "namespace.pods-remain",
    Effect.WAITS,
    brief="waiting for {pods:#terminating Pod}",
    text="Namespace {name} stays Terminating, because it still contains {pods:#terminating Pod}: {waits_for}. Its "
    "other objects are deleted after the Pods.",
    remedy="The namespace controller continues at its next check after those Pods are gone.",
)
FINALIZERS_REMAIN = Rule(
    "namespace.finalizers-remain",
    Effect.WAITS,
    brief="{objects:#object} left, with the {finalizers:?finalizer|finalizers} {finalizers:list}",
    text="Namespace {name} stays Terminating, because it still contains {objects:#object}: {waits_for}. That "
    "content has the {finalizers:?finalizer|finalizers} {finalizers:list}.",
    remedy="The controller that is responsible for each finalizer has to remove it. If that controller no longer "
    "exists, remove the finalizer from the object, not from the Namespace.",
    controlled_by="metadata.finalizers of the content",
)
DISCOVERY_FAILED = Rule(
    "namespace.discovery-failed",
    Effect.WAITS,
    brief="{waits_for} is unavailable",
    text="Namespace {name} stays Terminating, because the namespace controller cannot list the objects of the "
    "unavailable {waits_for}, so it cannot verify that the namespace is empty.",
    remedy="Repair the server behind {waits_for}, or delete the APIService if it is no longer needed.",
)
DELETION_FAILED = Rule(
    "namespace.deletion-failed",
    Effect.WAITS,
    brief="some content could not be deleted",
    text="Namespace {name} stays Terminating, because the namespace controller could not delete all of its "
    "content: {error}",
    remedy="Fix that error. The namespace controller keeps retrying.",
)
OTHER_FINALIZERS = Rule(
    "namespace.other-finalizers",
    Effect.WAITS,
    brief="the Namespace has the {finalizers:?finalizer|finalizers} {finalizers:list}",
    text="Namespace {name} stays Terminating, because the Namespace itself has the "
    "{finalizers:?finalizer|finalizers} {finalizers:list}, which the namespace controller does not remove.",
    remedy="The controller that added each finalizer has to remove it. `spec.finalizers` can be changed only through "
    "the finalize subresource.",
    controlled_by="spec.finalizers, metadata.finalizers",
)
FINALIZE = Rule(
    "namespace.finalize",
    Effect.ACTS,
    brief="the namespace is empty, so the deletion can finish",
    text="The namespace controller removed its finalizer from the deleted Namespace {name}, because no content "
    "remained.",
    controlled_by="spec.finalizers",
)
