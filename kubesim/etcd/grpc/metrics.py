"""Prometheus metrics, under the names that etcd dashboards use.

Left out: histograms, pending and failed proposals, and the metrics of watches, leases, the network and the Go runtime.

Upstream: etcd.io/docs, "Metrics".
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any

from prometheus_client import CollectorRegistry, Counter, ProcessCollector, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.grpc_protocol import code_name
from kubesim.etcd.grpc.messages import Method
from kubesim.etcd.grpc.served_member import VERSION, ServedMember
from kubesim.etcd.messages import RangeRequest
from kubesim.etcd.replica import Replica

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
CALL = ("grpc_type", "grpc_service", "grpc_method")
KINDS = {(False, False): "unary", (True, False): "client_stream", (False, True): "server_stream",
         (True, True): "bidi_stream"}  # fmt: skip
ALL_KEYS = RangeRequest(b"\0", b"\0", count_only=True)


class Metrics:
    """The metrics of one member. Gauges are computed at each scrape."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served
        self._registry = CollectorRegistry()
        self._registry.register(self)
        self._started = Counter(
            "grpc_server_started", "Total number of RPCs started on the server.", CALL, registry=self._registry
        )
        self._handled = Counter(
            "grpc_server_handled",
            "Total number of RPCs completed on the server, regardless of success or failure.",
            (*CALL, "grpc_code"),
            registry=self._registry,
        )
        ProcessCollector(registry=self._registry)

    def count_calls(self, method: Method, function: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
        """Wraps a service method to count its calls."""
        kind = KINDS[method.client_streams, method.server_streams]
        labels = (kind, method.service, method.name)

        async def call(*arguments: Any) -> Any:
            self._started.labels(*labels).inc()
            code = "Unknown"
            try:
                response = await function(*arguments)
                code = "OK"
                return response
            except EtcdError as error:
                code = code_name(error)
                raise
            except asyncio.CancelledError:
                code = "Canceled"
                raise
            finally:
                self._handled.labels(*labels, code).inc()

        return call

    def page(self) -> bytes:
        """All metrics in Prometheus' text format."""
        return generate_latest(self._registry)

    def collect(self) -> Iterator[Metric]:
        """Yields the member's state. prometheus_client calls this at each scrape."""
        served = self._served
        member = served.member
        store = member.store
        version = GaugeMetricFamily("etcd_server_version", "Which version is running.", labels=["server_version"])
        version.add_metric([VERSION], 1)
        yield version
        changes = member.leader_changes if isinstance(member, Replica) else 1
        yield CounterMetricFamily("etcd_server_leader_changes_seen", "The number of leader changes seen.", changes)
        for name, what, value in (
            ("etcd_server_has_leader", "Whether or not a leader exists.", served.leader_id != 0),
            ("etcd_server_is_leader", "Whether or not this member is a leader.", served.leader_id == served.member_id),
            ("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.",
             served.raft_index),
            ("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.",
             served.raft_index),
            ("etcd_mvcc_db_total_size_in_bytes", "Total size of the files in bytes.", served.size_bytes),
            ("etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the files in bytes.", served.size_bytes),
            ("etcd_debugging_mvcc_keys_total", "Total number of keys.", store.range(ALL_KEYS).count),
            ("etcd_debugging_mvcc_current_revision", "The current revision of store.", store.revision),
            ("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
             store.compacted_revision),
        ):  # fmt: skip
            yield GaugeMetricFamily(name, what, value)
