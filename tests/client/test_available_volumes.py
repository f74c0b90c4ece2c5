"""The index of Available volumes finds what a scan finds, at a cost that is independent of their number."""

from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.resources import PERSISTENT_VOLUMES
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.api.volume_match import mismatch, size
from kubesim.api.wire import DELETED, MODIFIED, WatchEvent
from kubesim.client.available_volumes import HOSTNAME, AvailableVolumes, MatchingVolumes, reaches
from kubesim.client.informer import Informer
from tests.counting import counting_calls
from tests.scheduler.conftest import World, make_node, make_pod
from tests.scheduler.plugins.test_volumes import claim, mounting, storage_class, volume

NODES = [make_node(name, labels={"zone": zone}).view(Node) for name, zone in ("ax", "bx", "cy")]
SIZES = st.sampled_from(["1Gi", "1024Mi", "2Gi"])


def requirements(keys, values):
    operators = st.sampled_from(["In", "In", "NotIn"])
    names = st.lists(st.sampled_from(values), min_size=1, max_size=2)
    return st.lists(
        st.fixed_dictionaries({"key": st.sampled_from(keys), "operator": operators, "values": names}), max_size=2
    )


TERMS = st.fixed_dictionaries(
    {"matchExpressions": requirements([HOSTNAME, "zone"], "abxy")},
    optional={"matchFields": requirements(["metadata.name"], "abc")},
)
# Each variation is rare, so that most volumes match.
VARIATIONS = st.sampled_from(
    [{}] * 6
    + [
        {"storageClassName": "fast"},
        {"volumeMode": "Block"},
        {"volumeAttributesClassName": "gold"},
        {"accessModes": ["ReadWriteOnce", "ReadOnlyMany"]},
    ]
)


@st.composite
def volume_events(draw):
    spec = {"capacity": {"storage": draw(SIZES)}, **draw(VARIATIONS)}
    if terms := draw(st.lists(TERMS, max_size=2)):
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": terms}}
    state = draw(st.sampled_from(["Available"] * 6 + ["Pending", "claimed", "terminating", "deleted"]))
    obj = volume(draw(st.sampled_from("012345")), {"disk": draw(st.sampled_from(["ssd", "hdd"]))}, **spec)
    if state == "Pending":
        obj["status"]["phase"] = state
    elif state == "claimed":
        obj["spec"]["claimRef"] = {"namespace": "default", "name": "other"}
    elif state == "terminating":
        obj["metadata"]["deletionTimestamp"] = "2024-01-13T09:00:00Z"
    return WatchEvent(DELETED if state == "deleted" else MODIFIED, Stored(1, obj))


def scan(unclaimed, wanted):
    selector = label_selector(wanted["spec"].get("selector", {}))
    matching = [
        each
        for each in unclaimed
        if each.object["status"]["phase"] == "Available"
        and selector.matches(each.metadata.labels)
        and not mismatch(each.object, wanted)
    ]
    return sorted(matching, key=lambda each: size(each.object["spec"]["capacity"]))


@settings(max_examples=50)
@given(st.lists(volume_events(), min_size=5, max_size=15), SIZES, VARIATIONS, st.booleans())
def test_the_index_finds_the_same_volumes_in_the_same_order_as_a_scan(events, storage, variation, has_selector):
    selector = {"selector": {"matchLabels": {"disk": "ssd"}}} if has_selector else {}
    wanted = claim("data", resources={"requests": {"storage": storage}}, **variation, **selector)
    informer = Informer(PERSISTENT_VOLUMES)
    informer.add_index("unclaimed", lambda each: () if "claimRef" in each.object["spec"] else ("yes",))
    by_location = AvailableVolumes(informer, by_location=True)
    in_one_pool = AvailableVolumes(informer, by_location=False)
    results = []
    for event in events:
        informer.apply([event])
        expected = scan(informer.by_index("unclaimed", "yes"), wanted)
        results.append((expected, MatchingVolumes(wanted, by_location), MatchingVolumes(wanted, in_one_pool)))
    for expected, located, pooled in results:  # Later events must not have changed an earlier result.
        assert [each.volume for each in sorted(each for group in pooled.groups() for each in group)] == expected
        for node in NODES:
            assert list(dict.fromkeys(located.accessible_from(node))) == [
                each for each in expected if reaches(each, node)
            ]


def test_scheduling_a_pod_with_a_local_volume_costs_the_same_for_any_number_of_volumes():
    def calls(volumes_per_node):
        names = ["a", "b", "c"]
        world = World([make_node(name) for name in names])
        disks = [
            volume(f"{name}{number}", node=name, storageClassName="local")
            for name in names
            for number in range(volumes_per_node)
        ]
        world.know(storage_class("local"), claim("data", storageClassName="local"), *disks)
        pod = make_pod(**mounting("data"))
        world.schedule(pod)  # This builds the index.
        with counting_calls() as counter:
            assert world.schedule(pod).node in names
        return counter.calls

    assert calls(50) < 1.1 * calls(2)
