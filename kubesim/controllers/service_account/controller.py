"""Creates the ServiceAccount `default` in every namespace. Pods use it unless they specify another one.

Upstream: pkg/controller/serviceaccount.
"""

from kubesim.api.errors import AlreadyExistsError, ApiError, is_namespace_terminating
from kubesim.api.resources import NAMESPACES, SERVICE_ACCOUNTS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Namespace
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

DEFAULT = "default"


class ServiceAccountController(Controller):
    """Reconciles the default ServiceAccount of each namespace. The queue holds namespace names."""

    name = "serviceaccount-controller"
    kind = "Namespace"
    service_account = "service-account-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._namespaces = self.informers.of(NAMESPACES)
        self._accounts = self.informers.of(SERVICE_ACCOUNTS)
        self._namespaces.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))
        self._accounts.add_handler(on_delete=self._account_deleted)

    async def reconcile(self, key: str) -> None:
        """Creates the default ServiceAccount if the namespace is active and does not have it."""
        namespace = self._namespaces.get(key)
        if (
            namespace is None
            or not is_namespace_active(namespace)
            or self._accounts.get(f"{key}/{DEFAULT}") is not None
        ):
            return
        account: Object = {
            "apiVersion": "v1",
            "kind": "ServiceAccount",
            "metadata": {"name": DEFAULT, "namespace": key},
        }
        try:
            with self.decide(f"ServiceAccount {key}/{DEFAULT}", CREATE_DEFAULT()):
                await self.client.create(SERVICE_ACCOUNTS, account)
        except AlreadyExistsError:
            return
        except ApiError as error:
            if not is_namespace_terminating(error):
                raise

    def _account_deleted(self, account: Stored) -> None:
        if account.name == DEFAULT:
            self.queue.add(account.namespace)


def is_namespace_active(namespace: Stored) -> bool:
    """Whether a namespace is in phase Active, so that objects can be created in it."""
    return namespace.view(Namespace).status.phase == "Active"


CREATE_DEFAULT = Rule(
    "serviceaccount.create-default",
    Effect.ACTS,
    brief="every namespace needs a default ServiceAccount",
    text="The ServiceAccount controller created ServiceAccount {name}, because every namespace needs one for Pods "
    "that do not name another. It is recreated if it is deleted.",
)
