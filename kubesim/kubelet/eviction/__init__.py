"""Node-pressure eviction. Upstream: pkg/kubelet/eviction."""
