"""The background process behind `kubesim start`: profiles, certificates, kubeconfig, the daemon and its control API.

`kubesim.serve.service.serve` is the process that simulates and serves the cluster. The modules that the short-lived
commands use (profile, kubeconfig, daemon, the control client) avoid slow imports.
"""

from kubesim.serve.service.errors import ServiceError

__all__ = ["ServiceError"]
