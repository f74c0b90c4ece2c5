"""The Node object, its heartbeat and its machine. Upstream: pkg/kubelet/nodestatus."""
