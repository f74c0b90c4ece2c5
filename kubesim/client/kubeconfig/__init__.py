"""Kubeconfig files: clusters, users and contexts.

`loading` finds, reads and merges the files as kubectl does. `access` resolves one context into an `Access`, which has
everything that a transport needs. `exec_plugin` runs credential plugins.
Upstream: k8s.io/client-go/tools/clientcmd.
"""

from kubesim.client.kubeconfig.access import Access, ExecConfig, Impersonation, access_of
from kubesim.client.kubeconfig.loading import Kubeconfig, KubeconfigError, load

__all__ = ["Access", "ExecConfig", "Impersonation", "Kubeconfig", "KubeconfigError", "access_of", "load"]
