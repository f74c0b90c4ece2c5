"""Computes and sends the status of Pods. Upstream: pkg/kubelet/status."""
