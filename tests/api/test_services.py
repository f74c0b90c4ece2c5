"""Which Pods a Service selects, and which endpoints are ready."""

import pytest

from kubesim.api.services import is_endpoint_ready, selector_of, selects
from kubesim.api.stored import Object
from kubesim.api.views.base import read
from kubesim.api.views.discovery import Endpoint

LABELS = {"app": "web", "tier": "front"}


def service(spec: Object | None) -> Object:
    return {"metadata": {"name": "web", "namespace": "shop"}, "spec": spec}


def test_a_service_selects_the_pods_that_have_all_labels_of_its_selector() -> None:
    web = service({"selector": LABELS})
    assert selects(web, "shop", LABELS)
    assert selects(web, "shop", LABELS | {"version": "2"})
    assert not selects(web, "shop", {"app": "web"})
    assert not selects(web, "shop", LABELS | {"tier": "back"})
    assert not selects(web, "shop", None)


def test_a_service_selects_only_in_its_namespace() -> None:
    assert not selects(service({"selector": LABELS}), "default", LABELS)


@pytest.mark.parametrize(
    "spec", [None, {}, {"selector": None}, {"selector": {}}, {"type": "ExternalName", "selector": LABELS}]
)
def test_a_service_without_an_effective_selector_selects_nothing(spec: Object | None) -> None:
    assert selector_of(service(spec)) == {}
    assert not selects(service(spec), "shop", LABELS)


@pytest.mark.parametrize(
    ("endpoint", "expected"),
    [
        ({}, True),
        ({"conditions": None}, True),
        ({"conditions": {}}, True),
        ({"conditions": {"ready": None}}, True),
        ({"conditions": {"ready": True, "terminating": True}}, True),
        ({"conditions": {"ready": False, "serving": True}}, False),
    ],
)
def test_an_endpoint_is_ready_unless_its_condition_is_false(endpoint: Object, expected: bool) -> None:
    assert is_endpoint_ready(endpoint) is expected
    assert read(endpoint, Endpoint).is_ready is expected
