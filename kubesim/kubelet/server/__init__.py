"""The kubelet's API. Upstream: pkg/kubelet/server."""

from kubesim.kubelet.server.server import KubeletServer, spec_of, validate_container_log_status

__all__ = ["KubeletServer", "spec_of", "validate_container_log_status"]
