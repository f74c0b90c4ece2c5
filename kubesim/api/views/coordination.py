"""Leases, used for node heartbeats and leader election.

Upstream: k8s.io/api/coordination/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject


class LeaseSpec(View, frozen=True):
    """The holder of the Lease, when it was acquired, and its duration."""

    acquire_time: str = ""
    holder_identity: str = ""
    lease_duration_seconds: int | None = None
    lease_transitions: int | None = None
    preferred_holder: str = ""
    renew_time: str = ""
    strategy: str = ""


class Lease(ApiObject, frozen=True):
    """A lock with an expiry time, which its holder must renew."""

    spec: LeaseSpec = LeaseSpec()
