import pytest

from kubesim.api.errors import (
    ERRORS_BY_REASON,
    ApiError,
    BadRequestError,
    ExpiredError,
    FieldError,
    ForbiddenError,
    InternalError,
    InvalidError,
    ServerTimeoutError,
    TransportError,
    already_exists,
    conflict,
    forbidden,
    invalid,
    not_found,
)
from kubesim.api.http_answers import error_of, error_of_status
from kubesim.api.resources import DEPLOYMENTS, PODS


def test_error_messages_match_upstream_exactly():
    assert not_found(PODS, "web").message == 'pods "web" not found'
    assert already_exists(DEPLOYMENTS, "web").message == 'deployments.apps "web" already exists'
    assert conflict(PODS, "web").message.startswith('Operation cannot be fulfilled on pods "web": the object has been')
    assert forbidden(PODS, "web", "no").message == 'pods "web" is forbidden: no'
    assert forbidden(PODS, "", "no").message == "pods is forbidden: no"


def test_an_error_becomes_a_status():
    assert not_found(DEPLOYMENTS, "web").status() == {
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "reason": "NotFound", "code": 404,
        "message": 'deployments.apps "web" not found',
        "details": {"name": "web", "group": "apps", "kind": "deployments"},
    }  # fmt: skip
    assert ApiError("boom").status() == {
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": "boom", "code": 500,
    }  # fmt: skip


def test_an_invalid_error_lists_every_invalid_field():
    image = FieldError("FieldValueRequired", "spec.containers[0].image", "Required value")
    name = FieldError("FieldValueInvalid", "metadata.name", 'Invalid value: "X"')
    assert invalid(PODS, "web", [image]).message == 'Pod "web" is invalid: spec.containers[0].image: Required value'
    both = invalid(DEPLOYMENTS, "web", [image, name, image])
    assert both.message == (
        'Deployment.apps "web" is invalid: '
        '[spec.containers[0].image: Required value, metadata.name: Invalid value: "X"]'
    )
    assert both.status()["details"]["causes"][1] == {
        "reason": "FieldValueInvalid", "message": 'Invalid value: "X"', "field": "metadata.name",
    }  # fmt: skip


def test_errors_are_found_by_their_reason_and_say_whether_they_are_definite():
    """An error is not definite if the write may still have happened, as after a timeout."""
    assert ERRORS_BY_REASON["NotFound"].code == 404
    assert ERRORS_BY_REASON["Timeout"] is ServerTimeoutError
    assert not ServerTimeoutError("late").definite
    assert not_found(PODS, "x").definite
    with pytest.raises(TransportError) as caught:
        raise TransportError("connection refused", definite=True)
    assert caught.value.definite


@pytest.mark.parametrize(
    ("fields", "kind"),
    [
        ({"code": 403, "reason": "Forbidden"}, ForbiddenError),
        ({"code": 403, "reason": "no team label"}, ForbiddenError),
        ({"code": 400}, BadRequestError),
        ({"code": 422}, InvalidError),
        ({"code": 402}, ApiError),
        ({"code": 500}, InternalError),
        ({"code": 410, "reason": "Expired", "metadata": {"continue": "rest"}}, ExpiredError),
    ],
)
def test_an_error_keeps_the_status_that_the_server_sent(fields, kind):
    status = ApiError("denied").status() | fields
    error = error_of_status(status)
    assert isinstance(error, kind)
    assert error.status() == status


def test_a_failed_health_check_is_quoted_in_full():
    error = error_of(500, b"[+]ping ok\n" * 30 + b"readyz check failed\n")
    assert error.message.startswith(r'an error on the server ("[+]ping ok\n')
    assert error.message.endswith('readyz check failed") has prevented the request from succeeding')
