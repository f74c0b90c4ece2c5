"""Maintains the Dangling condition of each FlowSchema, which is True while its priority level does not exist.

The status is written with an update. Upstream uses server-side apply, which shows in `managedFields`.
Upstream: k8s.io/apiserver/pkg/util/flowcontrol/apf_controller.go.
"""

import asyncio

from kubesim.api.errors import ApiError, ConflictError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import FLOW_SCHEMAS, PRIORITY_LEVELS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options, Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth.users import API_SERVER
from kubesim.apiserver.flow_classification import priority_level_name
from kubesim.apiserver.flow_control import DANGLING, DEFAULT_LEVELS, dangling_condition
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.registry.update import before_status_update, guaranteed_update, replace_with
from kubesim.etcd.errors import EtcdError
from kubesim.sim import Tasks

NAME = "api-priority-and-fairness-config-consumer-v1"
RETRY_SECONDS = 1.0


class FlowSchemaStatusController:
    """Runs in the API server. Unless it `stores_defaults`, the default priority levels exist without an object."""

    def __init__(self, server: ServerInterface, tasks: Tasks, *, stores_defaults: bool) -> None:
        self._server = server
        self._tasks = tasks
        self._implicit_levels = () if stores_defaults else DEFAULT_LEVELS
        self._needs_sync = False
        self._is_working = False

    def start(self) -> None:
        """Starts watching FlowSchemas and PriorityLevelConfigurations."""
        for resource in (FLOW_SCHEMAS, PRIORITY_LEVELS):
            if registry := self._server.registries.get((resource.group, resource.plural)):
                registry.cache.subscribe(lambda _key, _stored: self._request_sync(), self._request_sync)
        self._request_sync()

    def _request_sync(self) -> None:
        self._needs_sync = bool(self._server.all_latest(FLOW_SCHEMAS))
        if self._needs_sync and not self._is_working:
            self._is_working = True
            self._tasks.spawn(self._run_worker(), "flow-schemas")

    async def _run_worker(self) -> None:
        while self._needs_sync:
            self._needs_sync = False
            for flow_schema in list(self._server.all_latest(FLOW_SCHEMAS)):
                try:
                    await self._sync(flow_schema)
                except ConflictError, NotFoundError:
                    continue  # The watch event of that change requests another sync.
                except ApiError, EtcdError:
                    await asyncio.sleep(RETRY_SECONDS)
                    self._needs_sync = True
        self._is_working = False

    async def _sync(self, flow_schema: Stored) -> None:
        level = priority_level_name(flow_schema)
        exists = level in self._implicit_levels or self._server.latest(PRIORITY_LEVELS, level) is not None
        condition = dangling_condition(level, self._server.sim.clock.timestamp(), exists=exists)
        conditions: list[Object] = (flow_schema.object.get("status") or {}).get("conditions") or []
        if any(all(old.get(name) == condition[name] for name in ("type", "status", "message")) for old in conditions):
            return
        others = [old for old in conditions if old.get("type") != DANGLING]
        changed = with_fields(flow_schema.object, {"status": {"conditions": [*others, condition]}})
        options = Options(field_manager=NAME)
        request = Request("update", FLOW_SCHEMAS, "", flow_schema.name, "status", options=options, user_agent=NAME)
        context = RequestContext(self._server.sim, request, API_SERVER)
        registry = self._server.registries[FLOW_SCHEMAS.group, FLOW_SCHEMAS.plural]
        await guaranteed_update(registry, context, replace_with(changed), before_status_update)
