"""Timestamps are shifted for kubectl, so that it computes correct ages with the local clock."""

import json
from datetime import timedelta

import pytest
from aiohttp.test_utils import make_mocked_request

from kubesim.api import protobuf
from kubesim.apiserver.http.api import HttpResponse
from kubesim.apiserver.http.negotiation import JSON_TYPE, PROTOBUF_TYPE
from kubesim.serve.daemon.https_server import ANY_DATE, DELETION, shift_timestamps, with_ages
from kubesim.sim.clock import parse_timestamp, wall_now

EVENTS = b'{"kind":"EventList","apiVersion":"v1","items":[{"lastTimestamp":"%b","message":"at 2024-01-01T00:00:00Z"}]}'


def sent(command: str, body: bytes, *, ahead: timedelta, media: str = JSON_TYPE) -> bytes:
    """What an answer of a cluster becomes whose clock is ahead."""
    request = make_mocked_request("GET", "/api/v1/events", {"Kubectl-Command": command})
    answer = with_ages(
        request, HttpResponse(body[:9], content_type=media, more=iter((body[9:20], body[20:]))), ahead.total_seconds()
    )
    return b"".join((answer.body, *answer.more))


def test_timestamps_are_shifted_but_dates_inside_of_text_are_not() -> None:
    body = b'{"a":"2024-03-01T00:00:05Z","b":"2024-03-01T00:00:05.123456Z","c":"on 2024-03-01T00:00:05Z"}'
    assert shift_timestamps(ANY_DATE, body, 10) == (
        b'{"a":"2024-02-29T23:59:55Z","b":"2024-02-29T23:59:55.123456Z","c":"on 2024-03-01T00:00:05Z"}'
    )
    body = b'{"kind":"Pod","deletionTimestamp":"2024-03-01T00:00:05Z","startTime":"2024-03-01T00:00:05Z"}'
    assert shift_timestamps(DELETION, body, 10) == body.replace(b"2024-03-01T00:00:05Z", b"2024-02-29T23:59:55Z", 1)


@pytest.mark.parametrize("hours", [5, -5])
@pytest.mark.parametrize("media", [JSON_TYPE, PROTOBUF_TYPE])
def test_a_new_event_has_the_current_time_of_the_users_clock(hours: int, media: str) -> None:
    ahead = timedelta(hours=hours)
    now = (wall_now() + ahead).strftime("%Y-%m-%dT%H:%M:%SZ").encode()
    body = EVENTS % now
    said = protobuf.encode(json.loads(body)) if media == PROTOBUF_TYPE else body
    got = sent("kubectl describe", said, ahead=ahead, media=media)
    (event,) = json.loads(got)["items"]
    assert wall_now().timestamp() - parse_timestamp(event["lastTimestamp"]) > -2  # Else kubectl prints <invalid>.
    assert event["message"] == "at 2024-01-01T00:00:00Z"


def test_kubectl_edit_and_single_objects_get_the_stored_timestamps() -> None:
    """`kubectl edit` writes back what it received."""
    body = EVENTS % b"2024-03-01T00:00:05Z"
    one = b'{"kind":"Pod","status":{"startTime":"2024-03-01T00:00:05Z"}}'
    ahead = timedelta(hours=1)
    assert sent("kubectl edit", body, ahead=ahead) == body
    assert sent("kubectl describe", one, ahead=ahead) == one
    assert sent("kubectl describe", body, ahead=timedelta()) == body


def test_the_zero_time_and_invalid_dates_are_not_shifted() -> None:
    body = b'["0001-01-01T00:00:00Z","2024-02-30T00:00:00Z"]'
    assert shift_timestamps(ANY_DATE, body, 10) == body
