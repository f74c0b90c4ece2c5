"""Between the messages of gRPC and the requests and answers of the store (`kubesim.etcd.messages`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from kubesim.etcd.errors import KeyNotFoundError
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.messages import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    EventType,
    KeyValue,
    Operation,
    PutRequest,
    PutResponse,
    RangeOptions,
    RangeRequest,
    RangeResponse,
    SortOrder,
    SortTarget,
    TxnRequest,
    TxnResponse,
    WatchRequest,
)

# Enums count from 0 on the wire, in the order in which the store's own are written.
EVENT_TYPES = tuple(EventType)
SORT_ORDERS = tuple(SortOrder)
SORT_TARGETS = tuple(SortTarget)
COMPARE_RESULTS = tuple(CompareResult)
COMPARE_TARGETS = tuple(CompareTarget)
OPERANDS = {
    CompareTarget.VERSION: "version",
    CompareTarget.CREATE: "create_revision",
    CompareTarget.MOD: "mod_revision",
    CompareTarget.VALUE: "value",
    CompareTarget.LEASE: "lease",
}
NO_OPTIONS = RangeOptions()


# -- requests -----------------------------------------------------------------------------------------


def range_request(message: Any) -> RangeRequest:
    """A read."""
    options = RangeOptions(
        SORT_ORDERS[message.sort_order], SORT_TARGETS[message.sort_target],
        message.min_mod_revision, message.max_mod_revision, message.min_create_revision, message.max_create_revision,
    )  # fmt: skip
    return RangeRequest(
        message.key, message.range_end, message.limit, message.revision, message.count_only, message.keys_only,
        message.serializable,
        None if options == NO_OPTIONS else options,
    )  # fmt: skip


def put_request(message: Any) -> PutRequest:
    """A write."""
    return PutRequest(
        message.key, message.value, message.lease, message.prev_kv, message.ignore_value, message.ignore_lease
    )


def delete_range_request(message: Any) -> DeleteRangeRequest:
    """A deletion."""
    return DeleteRangeRequest(message.key, message.range_end, message.prev_kv)


def txn_request(message: Any) -> TxnRequest:
    """A transaction; KeyNotFoundError, as upstream, if one of its operations is empty."""
    return TxnRequest(
        tuple([compare(condition) for condition in message.compare]),
        tuple([operation(step) for step in message.success]),
        tuple([operation(step) for step in message.failure]),
    )


def operation(message: Any) -> Operation:
    """One operation of a transaction."""
    name = message.WhichOneof("union")
    if name is None:
        raise KeyNotFoundError
    return OPERATIONS[name](getattr(message, name))


def compare(message: Any) -> Compare:
    """One condition of a transaction."""
    target = COMPARE_TARGETS[message.target]
    operand = getattr(message, OPERANDS[target])
    return Compare(message.key, target, COMPARE_RESULTS[message.result], operand, message.range_end)


def watch_request(message: Any) -> WatchRequest:
    """The beginning of a watch."""
    return WatchRequest(
        message.key, message.range_end, message.start_revision, message.prev_kv, message.progress_notify,
        tuple([EVENT_TYPES[kind] for kind in message.filters]),
    )  # fmt: skip


OPERATIONS: dict[str, Callable[[Any], Operation]] = {
    "request_range": range_request,
    "request_put": put_request,
    "request_delete_range": delete_range_request,
    "request_txn": txn_request,
}


# -- answers ------------------------------------------------------------------------------------------


def key_value(kv: KeyValue) -> Any:
    """One key."""
    return pb.KeyValue(
        key=kv.key, value=kv.value, create_revision=kv.create_revision, mod_revision=kv.mod_revision,
        version=kv.version, lease=kv.lease,
    )  # fmt: skip


def key_values(kvs: Iterable[KeyValue]) -> list[Any]:
    """Several keys."""
    return [key_value(kv) for kv in kvs]


def event(change: Event) -> Any:
    """One change that a watch saw."""
    before = None if change.prev_kv is None else key_value(change.prev_kv)
    return pb.Event(type=EVENT_TYPES.index(change.type), kv=key_value(change.kv), prev_kv=before)


def answer(response: RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse) -> Any:
    """The answer to an operation; of its header only the revision."""
    header = pb.ResponseHeader(revision=response.revision)
    if isinstance(response, RangeResponse):
        return pb.RangeResponse(header=header, kvs=key_values(response.kvs), more=response.more, count=response.count)
    if isinstance(response, PutResponse):
        before = None if response.prev_kv is None else key_value(response.prev_kv)
        return pb.PutResponse(header=header, prev_kv=before)
    if isinstance(response, DeleteRangeResponse):
        return pb.DeleteRangeResponse(header=header, deleted=response.deleted, prev_kvs=key_values(response.prev_kvs))
    steps = [pb.ResponseOp(**{ANSWERS[type(step)]: answer(step)}) for step in response.responses]
    return pb.TxnResponse(header=header, succeeded=response.succeeded, responses=steps)


ANSWERS: dict[type, str] = {
    RangeResponse: "response_range",
    PutResponse: "response_put",
    DeleteRangeResponse: "response_delete_range",
    TxnResponse: "response_txn",
}
