"""The transport to an API server in another process: HTTP/1.1 with JSON, TLS and kubeconfig credentials.

Importing aiohttp takes longer than a whole virtual run, so import this package only where it is needed.
Upstream: k8s.io/client-go/rest.
"""

from kubesim.client.http.transport import HttpTransport

__all__ = ["HttpTransport"]
