import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.errors import BadRequestError
from kubesim.api.resources import DEPLOYMENTS, EVENTS, JOBS, NODES, PODS, Resource
from kubesim.api.selection import SelectionPredicate, parse_field_selector
from kubesim.api.wire import Options
from kubesim.apiserver.kinds.batch.job import JobStrategy

POD = {"metadata": {"name": "web", "namespace": "a"}, "spec": {"nodeName": "n1"}, "status": {"phase": "Running"}}


@pytest.mark.parametrize(
    ("text", "selected"),
    [
        ("", True), ("spec.nodeName=n1", True), ("spec.nodeName==n1", True), ("spec.nodeName=n2", False),
        ("spec.nodeName!=n2", True), ("spec.nodeName=n1,status.phase!=Running", False), ("status.podIP=", True),
        ("metadata.name=web,metadata.namespace=a", True), ("spec.hostNetwork=false", True),
        ("spec.schedulerName!=x", True), ("metadata.name=web ", False), ("!=", True),
    ],
)  # fmt: skip
def test_a_field_selector_selects_by_a_few_fields(text, selected):
    assert parse_field_selector(text).matches(POD) is selected


def test_booleans_and_numbers_are_compared_as_text():
    """An absent `unschedulable` compares as "false", not as an empty string."""
    cordoned = parse_field_selector("spec.unschedulable=true")
    assert cordoned.matches({"spec": {"unschedulable": True}})
    assert not cordoned.matches({"spec": {}})
    assert parse_field_selector("spec.unschedulable=false").matches({"metadata": {}})
    assert parse_field_selector("status.replicas=0").matches({"status": {}})
    assert parse_field_selector("status.replicas=3").matches({"status": {"replicas": 3}})


def test_the_source_field_of_an_event_falls_back_to_its_reporting_component():
    selector = parse_field_selector("source=kubelet")
    assert selector.matches({"source": {"component": "kubelet"}})
    assert selector.matches({"reportingComponent": "kubelet", "source": {}})
    assert not selector.matches({})


def test_each_kind_declares_its_selectable_fields():
    selector = parse_field_selector("spec.nodeName=n1,metadata.name=x")
    assert selector.unsupported(PODS) is None
    assert selector.unsupported(NODES) == "field label not supported: spec.nodeName"
    assert parse_field_selector("involvedObject.kind=Pod").unsupported(EVENTS) is None
    assert parse_field_selector("metadata.namespace=a").unsupported(NODES) == (
        "field label not supported: metadata.namespace"
    )


def test_an_unsupported_field_is_reported_with_the_message_of_the_kind():
    selector = parse_field_selector("spec.replicas=1")
    assert selector.unsupported(DEPLOYMENTS) == (
        '"spec.replicas" is not a known field selector: only "metadata.name", "metadata.namespace"'
    )
    assert (
        selector.unsupported(JOBS, JobStrategy.field_label_error) == 'field label "spec.replicas" not supported for Job'
    )


def test_a_selector_exposes_its_requirements_and_exact_values_for_indexes():
    selector = parse_field_selector("spec.nodeName=n1,status.phase!=Failed")
    assert selector.requirements == (("spec.nodeName", "=", "n1"), ("status.phase", "!=", "Failed"))
    assert selector.exact_value("spec.nodeName") == "n1"
    assert selector.exact_value("status.phase") is None
    assert not selector.empty
    assert parse_field_selector("").empty


@pytest.mark.parametrize("text", ["spec.nodeName", "a=b=c", "a=b\\c"])
def test_a_malformed_field_selector_is_an_error(text):
    with pytest.raises(ValueError):
        parse_field_selector(text)


@given(st.text(r"a,=\b", max_size=6))
def test_escaped_values_survive_a_round_trip(value):
    escaped = value.replace("\\", "\\\\").replace(",", "\\,").replace("=", "\\=")
    selector = parse_field_selector(f"metadata.name={escaped}")
    assert selector.requirements == (("metadata.name", "=", value),)
    assert parse_field_selector(str(selector)).requirements == selector.requirements


@pytest.mark.parametrize(
    ("labels", "fields", "message"),
    [
        ("", "metadata.name=a, metadata.namespace=b", '" metadata.namespace" is not a known field selector'),
        ("", "metadata.name=a\\", "invalid escape sequence"),
        ("", '"a"=b', r'"\"a\"" is not a known field selector'),
        ("", "z=1,a!b=2", '"a!b" is not a known field selector'),
        ('a="b"', "a", r'values[0][a]: Invalid value: "\"b\""'),
    ],
)
def test_an_invalid_selector_is_rejected_with_its_first_error(labels, fields, message):
    with pytest.raises(BadRequestError) as caught:
        SelectionPredicate(DEPLOYMENTS, "", Options(label_selector=labels, field_selector=fields))
    assert message in caught.value.message


@pytest.mark.parametrize("text", ["source=git", "status.replicas=", "status.successful=2", "source.url="])
def test_the_fields_of_a_custom_resource_are_read_as_they_are_stored(text):
    resource = Resource("example.com", "v1", "App", "apps", selectable_fields=(text.partition("=")[0],), custom=True)
    matches = SelectionPredicate(resource, "", Options(field_selector=text)).matches
    assert matches is not None
    assert matches({"source": "git", "status": {"successful": 2}})
