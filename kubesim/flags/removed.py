"""The flags that tutorials still set, although Kubernetes has removed them, each with what has replaced it."""

from collections.abc import Mapping

_HPA = "controller-manager.horizontal-pod-autoscaler"
_TOLERATION = "apiserver.default-unreachable-toleration-seconds"
_CNI = "the container runtime configures the network"

REMOVED_FLAGS: Mapping[str, str] = {
    "apiserver.basic-auth-file": "use a client certificate or a token",
    "apiserver.enable-swagger-ui": "read /openapi/v3",
    "apiserver.insecure-bind-address": "use `kubectl proxy`",
    "apiserver.insecure-port": "use `kubectl proxy`",
    "apiserver.service-account-api-audiences": "its new name is api-audiences",
    "controller-manager.enable-taint-manager": f"to delay evictions, set {_TOLERATION}",
    "controller-manager.experimental-cluster-signing-duration": "its new name is cluster-signing-duration",
    f"{_HPA}-downscale-delay": f"use {_HPA}-downscale-stabilization",
    f"{_HPA}-upscale-delay": "use the HPA's spec.behavior.scaleUp",
    f"{_HPA}-use-rest-clients": "an HPA always reads the metrics APIs",
    "controller-manager.pod-eviction-timeout": f"use {_TOLERATION}",
    "kubelet.cni-conf-dir": _CNI,
    "kubelet.container-runtime": "use `kubesim start --container-runtime`",
    "kubelet.network-plugin": _CNI,
    "scheduler.policy-config-file": "use a KubeSchedulerConfiguration",
    "scheduler.scheduler-name": "use the schedulerName of a profile in a KubeSchedulerConfiguration",
}
