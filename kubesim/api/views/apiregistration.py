"""APIServices: groups that another API server serves.

Upstream: k8s.io/kube-aggregator/pkg/apis/apiregistration/v1/types.go.
"""

from typing import Any

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject


class APIServiceSpec(View, frozen=True):
    """The group and version, and the Service of their API server; None for built-in ones."""

    group: str = ""
    service: dict[str, Any] | None = None
    version: str = ""


class APIServiceCondition(View, frozen=True):
    """Whether the API server can be reached."""

    type: str = ""
    status: str = ""


class APIServiceStatus(View, frozen=True):
    """The condition Available."""

    conditions: tuple[APIServiceCondition, ...] = ()


class APIService(ApiObject, frozen=True):
    """Which API server serves a group and version."""

    spec: APIServiceSpec = APIServiceSpec()
    status: APIServiceStatus = APIServiceStatus()
