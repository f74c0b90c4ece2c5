"""Starts and stops one container. Upstream: pkg/kubelet/kuberuntime."""
