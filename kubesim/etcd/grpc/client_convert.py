"""The client's conversions: requests to protobuf, and responses from protobuf. `convert.py` has the reverse."""

from typing import Any

from kubesim.etcd.grpc.convert import COMPARE_RESULTS, COMPARE_TARGETS, EVENT_TYPES, OPERANDS, SORT_ORDERS, SORT_TARGETS
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.messages import (
    Compare,
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    KeyValue,
    Operation,
    PutRequest,
    PutResponse,
    RangeOptions,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
    WatchResponse,
)

Response = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse
OPERATIONS: dict[type, str] = {
    RangeRequest: "request_range",
    PutRequest: "request_put",
    DeleteRangeRequest: "request_delete_range",
    TxnRequest: "request_txn",
}


def message_of(request: Operation) -> Any:
    """Converts a request to protobuf."""
    if isinstance(request, RangeRequest):
        options = request.options or RangeOptions()
        return pb.RangeRequest(
            key=request.key,
            range_end=request.range_end,
            limit=request.limit,
            revision=request.revision,
            serializable=request.serializable,
            keys_only=request.keys_only,
            count_only=request.count_only,
            sort_order=SORT_ORDERS.index(options.sort_order),
            sort_target=SORT_TARGETS.index(options.sort_target),
            min_mod_revision=options.min_mod_revision,
            max_mod_revision=options.max_mod_revision,
            min_create_revision=options.min_create_revision,
            max_create_revision=options.max_create_revision,
        )
    if isinstance(request, PutRequest):
        return pb.PutRequest(
            key=request.key,
            value=request.value,
            lease=request.lease,
            prev_kv=request.prev_kv,
            ignore_value=request.ignore_value,
            ignore_lease=request.ignore_lease,
        )
    if isinstance(request, DeleteRangeRequest):
        return pb.DeleteRangeRequest(key=request.key, range_end=request.range_end, prev_kv=request.prev_kv)
    return pb.TxnRequest(
        compare=[condition_of(compare) for compare in request.compare],
        success=[pb.RequestOp(**{OPERATIONS[type(step)]: message_of(step)}) for step in request.success],
        failure=[pb.RequestOp(**{OPERATIONS[type(step)]: message_of(step)}) for step in request.failure],
    )


def condition_of(compare: Compare) -> Any:
    """Converts a transaction's condition to protobuf."""
    return pb.Compare(
        key=compare.key,
        range_end=compare.range_end,
        target=COMPARE_TARGETS.index(compare.target),
        result=COMPARE_RESULTS.index(compare.result),
        **{OPERANDS[compare.target]: compare.operand},
    )


def watch_request_of(request: WatchRequest) -> Any:
    """Converts a watch request to protobuf."""
    create = pb.WatchCreateRequest(
        key=request.key,
        range_end=request.range_end,
        start_revision=request.start_revision,
        prev_kv=request.prev_kv,
        progress_notify=request.progress_notify,
        filters=[EVENT_TYPES.index(kind) for kind in request.filters],
    )
    return pb.WatchRequest(create_request=create)


def response_of(message: Any) -> Response:
    """Converts a response from protobuf."""
    revision = message.header.revision
    if isinstance(message, pb.RangeResponse):
        return RangeResponse(revision, tuple([key_value(kv) for kv in message.kvs]), message.more, message.count)
    if isinstance(message, pb.PutResponse):
        return PutResponse(revision, key_value(message.prev_kv) if message.HasField("prev_kv") else None)
    if isinstance(message, pb.DeleteRangeResponse):
        return DeleteRangeResponse(revision, message.deleted, tuple([key_value(kv) for kv in message.prev_kvs]))
    steps = [response_of(getattr(step, step.WhichOneof("union"))) for step in message.responses]
    return TxnResponse(revision, message.succeeded, tuple(steps))


def watch_response_of(message: Any) -> WatchResponse:
    """Converts a watch response from protobuf."""
    events = tuple([event(change) for change in message.events])
    return WatchResponse(message.header.revision, events, message.compact_revision, message.canceled)


def event(message: Any) -> Event:
    """Converts an event from protobuf."""
    before = key_value(message.prev_kv) if message.HasField("prev_kv") else None
    return Event(EVENT_TYPES[message.type], key_value(message.kv), before)


def key_value(message: Any) -> KeyValue:
    """Converts a KeyValue from protobuf."""
    return KeyValue(
        message.key, message.value, message.create_revision, message.mod_revision, message.version, message.lease
    )
