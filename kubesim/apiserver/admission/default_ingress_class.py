"""DefaultIngressClass: sets the default IngressClass on an Ingress that has none.

Upstream: plugin/pkg/admission/network.
"""

from kubesim.api.meta import with_fields
from kubesim.api.resources import INGRESS_CLASSES, INGRESSES
from kubesim.api.services import INGRESS_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.kinds.networking.ingress import IS_DEFAULT
from kubesim.apiserver.kinds.storage import newest_default


class DefaultIngressClass(AdmissionPlugin):
    """Sets the class of Ingresses."""

    name = "DefaultIngressClass"

    def handles(self, target: Target) -> bool:
        """New Ingresses."""
        return target == (CREATE, INGRESSES, "")

    def mutate(self, attributes: Attributes) -> Object:
        """Sets ingressClassName to the newest default IngressClass, unless the Ingress names a class."""
        obj = attributes.obj
        if (obj.get("spec") or {}).get("ingressClassName") is not None:
            return obj
        if INGRESS_CLASS_ANNOTATION in (obj["metadata"].get("annotations") or {}):
            return obj
        found = newest_default(self.lookup_all(INGRESS_CLASSES), IS_DEFAULT)
        return obj if found is None else with_fields(obj, {"ingressClassName": found.name}, "spec")
