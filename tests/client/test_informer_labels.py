"""Indexes that find Pods by their labels and Services by their selectors without a scan."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.resources import PODS, SERVICES
from kubesim.api.stored import Stored
from kubesim.api.wire import DELETED, MODIFIED, WatchEvent
from kubesim.client.informer import Informer

LABELS = st.dictionaries(st.sampled_from("abc"), st.sampled_from(["x", "y", ""]), max_size=3)
NAMESPACES = st.sampled_from(["default", "other"])


def put(informer, name, labels, namespace="default", verb=MODIFIED):
    """An object that has these labels, and selects them."""
    metadata = {"name": name, "namespace": namespace} | ({"labels": labels} if labels else {})
    obj = {"metadata": metadata, "spec": {"selector": labels} if labels else {}}
    informer.apply([WatchEvent(verb, Stored(informer.revision + 1, obj))])


def names(objects):
    return [each.name for each in objects]


def test_a_service_selects_pods_that_have_all_its_labels() -> None:
    services = Informer(SERVICES)
    put(services, "web", {"app": "web"})
    put(services, "canary", {"app": "web", "track": "canary"})
    put(services, "manual", {})
    assert names(services.selecting("default", {"app": "web", "x": "y"})) == ["web"]
    assert names(services.selecting("default", {"track": "canary", "app": "web"})) == ["web", "canary"]
    assert names(services.selecting("other", {"app": "web"})) == []


def test_a_pod_that_loses_a_label_is_no_longer_found_by_it() -> None:
    pods = Informer(PODS)
    put(pods, "a", {"app": "web"})
    put(pods, "b", {"app": "web"})
    assert names(pods.labelled("default", {"app": "web"})) == ["a", "b"]
    put(pods, "a", {"app": "debug"})
    assert names(pods.labelled("default", {"app": "web"})) == ["b"]


@given(st.lists(st.tuples(st.sampled_from("pqr"), LABELS, NAMESPACES, st.sampled_from([MODIFIED, DELETED]))), LABELS)
def test_an_index_finds_the_same_objects_as_a_scan(changes, labels) -> None:
    informer = Informer(SERVICES)
    for change in changes:
        put(informer, *change)
        everybody = {each.name: set(each.metadata.labels.items()) for each in informer.list("default")}
        asked = set(labels.items())
        having = [name for name, own in everybody.items() if asked <= own]
        selecting = [name for name, own in everybody.items() if own and own <= asked]
        assert sorted(names(informer.labelled("default", labels))) == sorted(having)
        assert sorted(names(informer.selecting("default", labels))) == sorted(selecting)
