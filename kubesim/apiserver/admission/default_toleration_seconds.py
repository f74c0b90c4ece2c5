"""DefaultTolerationSeconds: lets Pods tolerate an unready or unreachable node, by default for 300 seconds.

It adds tolerations for the taints not-ready and unreachable unless the Pod has its own. Without them, taint eviction
would delete every Pod as soon as its node is tainted.
Upstream: plugin/pkg/admission/defaulttolerationseconds.
"""

from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, PluginContext, Target

NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"
NO_EXECUTE = "NoExecute"


class DefaultTolerationSeconds(AdmissionPlugin):
    """Adds two tolerations to Pods."""

    name = "DefaultTolerationSeconds"

    def __init__(self, context: PluginContext) -> None:
        super().__init__(context)
        self._defaults = (
            _toleration(NOT_READY, context.config.not_ready_toleration_seconds),
            _toleration(UNREACHABLE, context.config.unreachable_toleration_seconds),
        )

    def handles(self, target: Target) -> bool:
        """Pod creates and updates."""
        return target in ((CREATE, PODS, ""), (UPDATE, PODS, ""))

    def mutate(self, attributes: Attributes) -> Object:
        """Adds the tolerations that are missing."""
        obj = attributes.obj
        tolerations = (obj.get("spec") or {}).get("tolerations") or []
        missing = [default for default in self._defaults if not any(_covers(t, default["key"]) for t in tolerations)]
        return with_fields(obj, {"tolerations": [*tolerations, *missing]}, "spec") if missing else obj


def _toleration(key: str, seconds: int) -> Object:
    return {"key": key, "operator": "Exists", "effect": NO_EXECUTE, "tolerationSeconds": seconds}


def _covers(toleration: Object, key: object) -> bool:
    return toleration.get("key", "") in (key, "") and toleration.get("effect", "") in (NO_EXECUTE, "")
