"""The background process behind `kubesim start`. `serve` is its entry point: it simulates and serves the cluster."""

from kubesim.serve.errors import ServiceError

__all__ = ["ServiceError"]
