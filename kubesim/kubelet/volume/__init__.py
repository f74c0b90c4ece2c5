"""Mounts a Pod's volumes. Upstream: pkg/kubelet/volumemanager."""
