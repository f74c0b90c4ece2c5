"""DefaultBinder: assigns the Pod to its node by creating a Binding.

Upstream: pkg/scheduler/framework/plugins/defaultbinder.
"""

from functools import partial

from kubesim.api.errors import ApiError, TransportError
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import BindPlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, failed
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.retry import retriable, retry_on_error


class DefaultBinder(BindPlugin):
    """Posts to the Pod's `binding` subresource."""

    name = "DefaultBinder"

    async def bind(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Returns SUCCESS, or the error of the API request. It retries briefly if the API server is unavailable."""
        write = partial(self.handle.client.bind, pod.namespace, pod.name, pod.pod.metadata.uid, node)
        try:
            await retry_on_error(retriable, write)
        except (ApiError, TransportError) as error:
            return failed(str(error))
        return SUCCESS
