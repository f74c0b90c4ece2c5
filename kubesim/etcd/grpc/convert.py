"""The server's conversions between protobuf messages and the store's types (`kubesim.etcd.messages`)."""

from collections.abc import Callable, Iterable
from typing import Any

from kubesim.etcd.errors import KeyNotFoundError
from kubesim.etcd.grpc.errors import INVALID_COMPARE, INVALID_SORT_OPTION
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

# On the wire, enum values are numbered from 0 in the order in which the store declares them.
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
    """Converts a range request from protobuf."""
    if not (0 <= message.sort_order < len(SORT_ORDERS) and 0 <= message.sort_target < len(SORT_TARGETS)):
        raise INVALID_SORT_OPTION
    options = RangeOptions(
        SORT_ORDERS[message.sort_order],
        SORT_TARGETS[message.sort_target],
        message.min_mod_revision,
        message.max_mod_revision,
        message.min_create_revision,
        message.max_create_revision,
    )
    return RangeRequest(
        message.key,
        message.range_end,
        message.limit,
        message.revision,
        message.count_only,
        message.keys_only,
        message.serializable,
        None if options == NO_OPTIONS else options,
    )


def put_request(message: Any) -> PutRequest:
    """Converts a put request from protobuf."""
    return PutRequest(
        message.key, message.value, message.lease, message.prev_kv, message.ignore_value, message.ignore_lease
    )


def delete_range_request(message: Any) -> DeleteRangeRequest:
    """Converts a delete request from protobuf."""
    return DeleteRangeRequest(message.key, message.range_end, message.prev_kv)


def txn_request(message: Any) -> TxnRequest:
    """Converts a transaction from protobuf. As upstream, an empty operation raises KeyNotFoundError."""
    return TxnRequest(
        tuple([compare(condition) for condition in message.compare]),
        tuple([operation(step) for step in message.success]),
        tuple([operation(step) for step in message.failure]),
    )


def operation(message: Any) -> Operation:
    """Converts one operation of a transaction from protobuf."""
    name = message.WhichOneof("union")
    if name is None:
        raise KeyNotFoundError
    return OPERATIONS[name](getattr(message, name))


def compare(message: Any) -> Compare:
    """Converts one condition of a transaction from protobuf."""
    if not (0 <= message.target < len(COMPARE_TARGETS) and 0 <= message.result < len(COMPARE_RESULTS)):
        raise INVALID_COMPARE
    target = COMPARE_TARGETS[message.target]
    operand = getattr(message, OPERANDS[target])
    return Compare(message.key, target, COMPARE_RESULTS[message.result], operand, message.range_end)


def watch_request(message: Any) -> WatchRequest:
    """Converts a watch request from protobuf."""
    return WatchRequest(
        message.key,
        message.range_end,
        message.start_revision,
        message.prev_kv,
        message.progress_notify,
        tuple([kind for number, kind in enumerate(EVENT_TYPES) if number in message.filters]),
    )


OPERATIONS: dict[str, Callable[[Any], Operation]] = {
    "request_range": range_request,
    "request_put": put_request,
    "request_delete_range": delete_range_request,
    "request_txn": txn_request,
}


# -- responses ------------------------------------------------------------------------------------------


def key_value(kv: KeyValue) -> Any:
    """Converts a KeyValue to protobuf."""
    return pb.KeyValue(
        key=kv.key,
        value=kv.value,
        create_revision=kv.create_revision,
        mod_revision=kv.mod_revision,
        version=kv.version,
        lease=kv.lease,
    )


def key_values(kvs: Iterable[KeyValue]) -> list[Any]:
    """Converts KeyValues to protobuf."""
    return [key_value(kv) for kv in kvs]


def event(change: Event) -> Any:
    """Converts a watch event to protobuf."""
    before = None if change.prev_kv is None else key_value(change.prev_kv)
    return pb.Event(type=EVENT_TYPES.index(change.type), kv=key_value(change.kv), prev_kv=before)


def response_message(response: RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse) -> Any:
    """Converts a response to protobuf. The header contains only the revision."""
    header = pb.ResponseHeader(revision=response.revision)
    if isinstance(response, RangeResponse):
        return pb.RangeResponse(header=header, kvs=key_values(response.kvs), more=response.more, count=response.count)
    if isinstance(response, PutResponse):
        before = None if response.prev_kv is None else key_value(response.prev_kv)
        return pb.PutResponse(header=header, prev_kv=before)
    if isinstance(response, DeleteRangeResponse):
        return pb.DeleteRangeResponse(header=header, deleted=response.deleted, prev_kvs=key_values(response.prev_kvs))
    steps = [pb.ResponseOp(**{RESPONSE_FIELDS[type(step)]: response_message(step)}) for step in response.responses]
    return pb.TxnResponse(header=header, succeeded=response.succeeded, responses=steps)


RESPONSE_FIELDS: dict[type, str] = {
    RangeResponse: "response_range",
    PutResponse: "response_put",
    DeleteRangeResponse: "response_delete_range",
    TxnResponse: "response_txn",
}
