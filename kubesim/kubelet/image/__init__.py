"""Pulls and removes images. Upstream: pkg/kubelet/images."""
