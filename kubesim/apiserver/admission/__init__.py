"""Admission plugins: they modify or reject a request based on its object.

plugin.py has the base class and chain.py runs the plugins. DEFAULT_PLUGINS lists the enabled plugins in upstream's
order; each has a file named after it.
"""

from collections.abc import Callable

from kubesim.apiserver.admission.default_ingress_class import DefaultIngressClass
from kubesim.apiserver.admission.default_toleration_seconds import DefaultTolerationSeconds
from kubesim.apiserver.admission.limit_ranger import LimitRanger
from kubesim.apiserver.admission.mutating_policy import MutatingPolicies
from kubesim.apiserver.admission.namespace_lifecycle import NamespaceLifecycle
from kubesim.apiserver.admission.node_declared_features import NodeDeclaredFeatureValidator
from kubesim.apiserver.admission.node_restriction import NodeRestriction
from kubesim.apiserver.admission.plugin import AdmissionPlugin, PluginContext
from kubesim.apiserver.admission.pod_resize import PodResizeValidator
from kubesim.apiserver.admission.pod_security import PodSecurity
from kubesim.apiserver.admission.pod_topology_labels import PodTopologyLabels
from kubesim.apiserver.admission.priority import Priority
from kubesim.apiserver.admission.resource_quota import ResourceQuota
from kubesim.apiserver.admission.runtime_class import RuntimeClass
from kubesim.apiserver.admission.service_account import ServiceAccount
from kubesim.apiserver.admission.storage import (
    DefaultStorageClass,
    PersistentVolumeClaimResize,
    StorageObjectInUseProtection,
)
from kubesim.apiserver.admission.taint_nodes_by_condition import TaintNodesByCondition
from kubesim.apiserver.admission.validating_policy import ValidatingPolicies
from kubesim.apiserver.admission.webhooks import MutatingWebhooks, ValidatingWebhooks

__all__ = ["DEFAULT_PLUGINS", "AdmissionPlugin", "MakePlugin", "PluginContext"]

MakePlugin = Callable[[PluginContext], AdmissionPlugin]

DEFAULT_PLUGINS: tuple[MakePlugin, ...] = (
    NamespaceLifecycle,
    LimitRanger,
    ServiceAccount,
    NodeRestriction,
    TaintNodesByCondition,
    PodSecurity,
    Priority,
    DefaultTolerationSeconds,
    DefaultStorageClass,
    StorageObjectInUseProtection,
    PersistentVolumeClaimResize,
    RuntimeClass,
    DefaultIngressClass,
    PodTopologyLabels,
    NodeDeclaredFeatureValidator,
    PodResizeValidator,
    MutatingPolicies,
    MutatingWebhooks,
    ValidatingPolicies,
    ValidatingWebhooks,
    ResourceQuota,  # Last, because it writes the quota's usage.
)
