"""Startup, readiness and liveness probes. Upstream: pkg/kubelet/prober."""
