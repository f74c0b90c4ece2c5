"""Publishes the cluster's CA certificate in every namespace, as the ConfigMap `kube-root-ca.crt`.

Pods mount it next to their ServiceAccount token, and use it to verify the API server's certificate.
Upstream: pkg/controller/certificates/rootcacertpublisher.
"""

from kubesim.api.errors import AlreadyExistsError, ApiError, is_namespace_terminating
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONFIG_MAPS, NAMESPACES
from kubesim.api.stored import Object, Stored
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.service_account.controller import is_namespace_active
from kubesim.sim import Effect, Rule

CONFIG_MAP = "kube-root-ca.crt"
KEY = "ca.crt"
DESCRIPTION = "kubernetes.io/description"
DESCRIPTION_TEXT = (
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the "
    "internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes "
    "clusters."
)


class RootCACertificatePublisher(Controller):
    """Reconciles the ConfigMap of each namespace. The queue holds namespace names."""

    name = "root-ca-certificate-publisher-controller"
    kind = "Namespace"
    service_account = "root-ca-cert-publisher"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._namespaces = self.informers.of(NAMESPACES)
        self._config_maps = self.informers.of(CONFIG_MAPS)
        self._namespaces.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))
        self._config_maps.add_handler(
            on_update=lambda _old, new: self._config_map_changed(new), on_delete=self._config_map_changed
        )

    async def reconcile(self, key: str) -> None:
        """Creates or restores the ConfigMap of an active namespace."""
        namespace = self._namespaces.get(key)
        if namespace is None or not is_namespace_active(namespace):
            return
        existing = self._config_maps.get(f"{key}/{CONFIG_MAP}")
        if existing is None:
            with self.decide(f"ConfigMap {key}/{CONFIG_MAP}", PUBLISH()):
                await self._create(key)
            return
        desired = with_certificate(existing.object, self.trust.authority)
        if existing.object.get("data") != desired["data"] or not existing.metadata.annotations.get(DESCRIPTION):
            with self.decide(existing, RESTORE()):
                await self.client.update(CONFIG_MAPS, desired)

    async def _create(self, namespace: str) -> None:
        empty: Object = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": CONFIG_MAP, "namespace": namespace},
        }
        try:
            await self.client.create(CONFIG_MAPS, with_certificate(empty, self.trust.authority))
        except AlreadyExistsError:
            return
        except ApiError as error:
            if not is_namespace_terminating(error):
                raise

    def _config_map_changed(self, config_map: Stored) -> None:
        if config_map.name == CONFIG_MAP:
            self.queue.add(config_map.namespace)


def with_certificate(config_map: Object, certificate: str) -> Object:
    """Returns the ConfigMap with the certificate as its only key, and with the description annotation."""
    described = with_fields(config_map, {DESCRIPTION: DESCRIPTION_TEXT}, "metadata", "annotations")
    return described | {"data": {KEY: certificate}}


PUBLISH = Rule(
    "root-ca.publish",
    Effect.ACTS,
    brief="every namespace needs the CA certificate",
    text="The root CA publisher created ConfigMap {name}, because every namespace needs it so that Pods can verify "
    "the API server. It is recreated if it is deleted.",
)
RESTORE = Rule(
    "root-ca.restore",
    Effect.ACTS,
    brief="the content was changed, so it is restored",
    text="The root CA publisher restored ConfigMap {name}, because it must contain the cluster's CA certificate "
    "and nothing else.",
)
