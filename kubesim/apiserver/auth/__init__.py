"""Authentication and authorization: users, ServiceAccount tokens, RBAC, the Node authorizer and escalation checks.

Upstream: pkg/kubeapiserver/{authenticator,authorizer}, plugin/pkg/auth.
"""
