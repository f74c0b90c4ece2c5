"""managedFields of every write, and server-side apply, through the server."""

import asyncio
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.errors import ApiError, BadRequestError, ConflictError, InvalidError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, PODS
from kubesim.api.schema import Schema
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, Options, Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth.users import API_SERVER
from kubesim.apiserver.managed_fields.applying import apply
from kubesim.apiserver.managed_fields.entries import (
    cap_update_managers,
    decode_managed_fields,
    entry_of,
    restore_invalid_entries,
    validate_field_manager,
)
from kubesim.apiserver.managed_fields.fieldset import EMPTY, TypedError, to_field_set, validate
from kubesim.apiserver.managed_fields.tracking import FieldTracker, manager_of
from kubesim.sim import Simulation, run

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def owners(stored: Stored) -> dict[str, Any]:
    """Manager → what it owns; times are looked at elsewhere."""
    return {entry["manager"]: entry["fieldsV1"] for entry in stored.object["metadata"].get("managedFields", ())}


def config(**data: Any) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "cfg"}, "data": data}


async def apply_to(api: Any, body: Object, manager: str = "one", **more: Any) -> Stored:
    found: Stored = await api.patch(CONFIG_MAPS, "cfg", body, APPLY_PATCH, field_manager=manager, **more)
    return found


async def test_the_manager_that_changes_a_field_owns_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, config(a="1", b="2"), field_manager="maker")
        assert owners(made) == {"maker": {"f:data": {".": {}, "f:a": {}, "f:b": {}}}}
        await asyncio.sleep(5)
        same = await api.patch(CONFIG_MAPS, "cfg", {"data": {"a": "1"}}, field_manager="other")
        assert same.revision == made.revision
        changed = await api.patch(CONFIG_MAPS, "cfg", {"data": {"a": "3", "b": None}}, field_manager="other")
        assert owners(changed) == {"maker": {"f:data": {}}, "other": {"f:data": {"f:a": {}}}}
        times = [entry["time"] for entry in changed.object["metadata"]["managedFields"]]
        assert times[0] < times[1]


async def test_an_unchanged_set_is_the_same_object(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, config(a="1"))
        again = await api.patch(CONFIG_MAPS, "cfg", {"data": {"a": "2"}})
        assert again.object["metadata"]["managedFields"] is made.object["metadata"]["managedFields"]
        await asyncio.sleep(1)
        later = await api.patch(CONFIG_MAPS, "cfg", {"data": {"a": "3"}})
        entry, before = later.object["metadata"]["managedFields"][0], made.object["metadata"]["managedFields"][0]
        assert entry["fieldsV1"] is before["fieldsV1"]
        assert entry["time"] > before["time"]


async def test_the_status_subresource_has_a_separate_entry(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.deployment()).object
        body = {**with_fields(made, {"replicas": 9}, "spec"), "status": {"observedGeneration": 1}}
        stored = await api.update(DEPLOYMENTS, body, subresource="status", field_manager="controller")
        entry = stored.object["metadata"]["managedFields"][0]
        assert (entry["manager"], entry["subresource"]) == ("controller", "status")
        assert entry["fieldsV1"] == {"f:status": {"f:observedGeneration": {}}}


async def test_scaling_takes_ownership_of_replicas_in_an_entry_without_a_time(sim: Simulation, boot: Any) -> None:
    """The entry has the API version of the object, not that of the Scale."""
    async with boot(sim) as api:
        await api.deployment()
        await api.patch(DEPLOYMENTS, "web", {"spec": {"replicas": 7}}, subresource="scale", field_manager="scaler")
        entries = (await api.get(DEPLOYMENTS, "web")).object["metadata"]["managedFields"]
        assert {"manager": "scaler", "operation": "Update", "apiVersion": "apps/v1", "fieldsType": "FieldsV1",
                "fieldsV1": {"f:spec": {"f:replicas": {}}}, "subresource": "scale"} in entries  # fmt: skip
        assert all("f:replicas" not in e["fieldsV1"]["f:spec"] for e in entries if e["manager"] != "scaler")


async def test_a_scale_can_be_applied(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.deployment()
        body = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "web"}, "spec": {"replicas": 4}}
        more = {"subresource": "scale", "field_manager": "scaler"}
        with pytest.raises(ConflictError, match=r'conflict with "test" using apps/v1: \.spec\.replicas'):
            await api.patch(DEPLOYMENTS, "web", body, APPLY_PATCH, **more)
        await api.patch(DEPLOYMENTS, "web", body, APPLY_PATCH, force=True, **more)
        obj = (await api.get(DEPLOYMENTS, "web")).object
        assert obj["spec"]["replicas"] == 4
        mine = [e for e in obj["metadata"]["managedFields"] if e["manager"] == "scaler"]
        assert [(e["operation"], e["apiVersion"], e["subresource"]) for e in mine] == [("Apply", "apps/v1", "scale")]
        assert all(
            "f:replicas" not in e["fieldsV1"]["f:spec"] for e in obj["metadata"]["managedFields"] if e not in mine
        )


async def test_managed_fields_can_be_reset_and_invalid_entries_are_ignored(sim: Simulation, boot: Any) -> None:
    """A list with one empty entry resets managedFields."""
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, config(a="1"))
        broken = [{"op": "replace", "path": "/metadata/managedFields", "value": [{"operation": "Steal"}]}]
        assert owners(await api.patch(CONFIG_MAPS, "cfg", broken, JSON_PATCH)) == owners(made)
        reset = await api.patch(CONFIG_MAPS, "cfg", {"metadata": {"managedFields": [{}]}}, MERGE_PATCH)
        assert "managedFields" not in reset.object["metadata"]
        untracked = await api.patch(CONFIG_MAPS, "cfg", {"data": {"a": "2"}})
        assert "managedFields" not in untracked.object["metadata"]
        applied = await apply_to(api, config(b="1"))
        assert owners(applied) == {
            "before-first-apply": {"f:data": {".": {}, "f:a": {}}},
            "one": {"f:data": {"f:b": {}}},
        }


def test_the_oldest_update_entries_are_merged_into_ancient_changes() -> None:
    """At most ten Update entries are kept."""
    entries = [
        entry_of((f"m{n:02}", "Update", "v1", ""), "v1", {"f:data": {f"f:{n}": {}}}, f"2024-01-01T00:00:{n:02}Z")
        for n in range(12)
    ]
    kept = cap_update_managers(entries)
    assert len(kept) == 10
    ancient = kept[0]
    assert (ancient["manager"], ancient["time"]) == ("ancient-changes", "2024-01-01T00:00:02Z")
    assert set(ancient["fieldsV1"]["f:data"]) == {"f:0", "f:1", "f:2"}


def test_the_field_manager_defaults_to_the_user_agent() -> None:
    """The manager is the user agent up to its first slash, and is limited to 128 printable bytes."""
    asked = Request("create", PODS, user_agent="kubelet/node-1")
    assert manager_of(asked) == "kubelet"
    assert manager_of(Request("create", PODS)) == "unknown"
    assert len(manager_of(Request("create", PODS, user_agent="ä\a" * 100)).encode()) == 128
    assert [str(problem) for problem in validate_field_manager("a\ab" + "x" * 130)] == [
        "fieldManager: Too long: may not be more than 128 bytes",
        'fieldManager: Invalid value: "a\\ab' + "x" * 130 + '": invalid character U+0007 (at position 1)',
    ]


def test_the_later_of_two_entries_of_one_manager_wins() -> None:
    entry = {"manager": "m", "operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1"}
    found = decode_managed_fields(
        [{**entry, "fieldsV1": {"f:a": {}}}, {**entry, "apiVersion": "v2", "fieldsV1": {"f:b": {}}}]
    )
    assert found is not None
    assert [(e["apiVersion"], e["fieldsV1"]) for e in found] == [("v2", {"f:b": {}})]


async def test_a_field_that_is_no_longer_applied_is_removed_unless_others_own_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await apply_to(api, config(a="1", b="1", c="1"))
        both = await apply_to(api, config(b="1"), "two")
        assert [e.get("time") for e in both.object["metadata"]["managedFields"] if e["manager"] == "two"] == [None]
        left = await apply_to(api, config(a="1"))
        assert left.object["data"] == {"a": "1", "b": "1"}
        assert owners(left) == {"one": {"f:data": {"f:a": {}}}, "two": {"f:data": {"f:b": {}}}}


async def test_conflicts_name_field_and_owner_and_force_takes_over(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config(a="1", b="1"), field_manager="kubectl-client-side-apply")
        with pytest.raises(ConflictError) as caught:
            await apply_to(api, config(a="2"))
        assert caught.value.message == (
            'Apply failed with 1 conflict: conflict with "kubectl-client-side-apply" using v1: .data.a'
        )
        assert caught.value.details == {
            "causes": [
                {
                    "reason": "FieldManagerConflict",
                    "message": 'conflict with "kubectl-client-side-apply" using v1',
                    "field": ".data.a",
                }
            ]
        }
        with pytest.raises(ConflictError, match=r"2 conflicts: conflicts with .* using v1:\n- .data.a\n- .data.b"):
            await apply_to(api, config(a="2", b="2"))
        forced = await apply_to(api, config(a="2"), force=True)
        assert owners(forced)["one"] == {"f:data": {"f:a": {}}}
        assert owners(forced)["kubectl-client-side-apply"] == {"f:data": {".": {}, "f:b": {}}}


async def test_kubectl_can_upgrade_from_client_side_to_server_side_apply(sim: Simulation, boot: Any) -> None:
    """For kubectl, fields in the last-applied annotation do not conflict, and the annotation is updated."""
    text = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"cfg"},"data":{"a":"1"}}'
    async with boot(sim) as api:
        body = with_fields(config(a="1"), {"annotations": {LAST_APPLIED: text}}, "metadata")
        await api.create(CONFIG_MAPS, body, field_manager="kubectl-client-side-apply")
        with pytest.raises(ConflictError):
            await apply_to(api, config(a="2"))
        applied = await apply_to(api, config(a="2"), "kubectl")
        annotation = applied.object["metadata"]["annotations"][LAST_APPLIED]
        assert annotation == ('{"apiVersion":"v1","data":{"a":"2"},"kind":"ConfigMap","metadata":{"name":"cfg"}}\n')


@pytest.mark.parametrize(
    ("body", "kind", "words"),
    [
        ([], BadRequestError, "error decoding YAML: .* json: cannot unmarshal array into Go value of type map"),
        ({**config(), "kind": "Secret"}, BadRequestError, "invalid object type: /v1, Kind=Secret"),
        (
            with_fields(config(), {"managedFields": [{"manager": "x"}]}, "metadata"),
            BadRequestError,
            "metadata.managedFields must be nil",
        ),
        (
            {**config(), "dta": {}},
            ApiError,
            r"failed to create typed patch object \(/cfg; /v1, Kind=ConfigMap\): .dta: field not declared in schema",
        ),
        (with_fields(config(), {"name": "b"}, "metadata"), BadRequestError, "does not match the name on the URL"),
        (with_fields(config(), {"uid": "u"}, "metadata"), ConflictError, "uid mismatch: the provided object specified"),
    ],
)
async def test_an_invalid_apply_is_rejected(
    sim: Simulation, boot: Any, body: Any, kind: type[ApiError], words: str
) -> None:
    async with boot(sim) as api:
        with pytest.raises(kind, match=words):
            await apply_to(api, body)
        with pytest.raises(NotFoundError):
            await api.get(CONFIG_MAPS, "cfg")


async def test_an_apply_needs_a_field_manager(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError, match="fieldManager: Required value: is required for apply patch"):
            await apply_to(api, config(a="1"), "")


async def test_a_stale_resource_version_is_a_conflict_and_a_dry_run_writes_nothing(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        dry = await apply_to(api, config(a="1"), dry_run=True)
        assert dry.object["data"] == {"a": "1"}
        made = await apply_to(api, config(a="1"))
        assert (await apply_to(api, config(a="1"))).revision == made.revision
        stale = with_fields(config(a="2"), {"resourceVersion": "1"}, "metadata")
        with pytest.raises(ConflictError, match="please apply your changes to the latest version"):
            await apply_to(api, stale)


async def test_an_empty_list_or_an_entry_without_fields_resets_managed_fields(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config(a="1"))
        for entries in ([], [entry_of(("m", "Update", "v1", ""), "v1", {})]):
            assert not owners(
                await api.patch(CONFIG_MAPS, "cfg", {"metadata": {"managedFields": entries}}, dry_run=True)
            )
        many = [entry_of((f"m{number}", "Update", "v1", ""), "v1", {"f:data": {}}) for number in range(12)]
        assert len(owners(await api.patch(CONFIG_MAPS, "cfg", {"metadata": {"managedFields": many}}))) == 10


async def test_the_last_applied_annotation_is_dropped_if_it_has_too_many_bytes(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, with_fields(config(), {"annotations": {LAST_APPLIED: "{}"}}, "metadata"))
        body = config(a="ä" * 140_000) | {"metadata": {"name": "cfg", "annotations": {"empty": None}}}
        assert (await apply_to(api, body, "kubectl")).object["metadata"]["annotations"] == {"empty": ""}


async def test_a_conflict_quotes_the_manager(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await apply_to(api, config(a="1"), 'a"b')
        with pytest.raises(ConflictError, match=r'conflict with "a\\"b"'):
            await apply_to(api, config(a="2"))


def test_entries_that_admission_has_made_invalid_are_restored() -> None:
    before = {"managedFields": [entry_of(("m", "Update", "v1", ""), "v1", {"f:data": {}})]}
    metadata = {"managedFields": [{"manager": "m"}]}
    [warning] = restore_invalid_entries(metadata, before)
    assert warning.endswith("operation must be `Apply` or `Update`")
    assert metadata == before
    assert restore_invalid_entries({}, before) == []


def test_a_raw_extension_is_owned_as_a_whole() -> None:
    assert to_field_set(Schema.load().kind("apps/v1", "ControllerRevision"), {"data": {"a": 1}}) == {"f:data": {}}


@pytest.mark.parametrize(
    ("container", "message"),
    [
        ({"resources": {"limits": {"cpu": [1]}}}, "cpu: expected any scalar"),
        ({"ports": [{"containerPort": 80}, {"containerPort": 80.0}]}, "duplicate entries"),
        ({"image": ["a\n"]}, r'"a\\n"'),
    ],
)
def test_an_applied_container_is_checked_against_its_type(container: Object, message: str) -> None:
    with pytest.raises(TypedError, match=message):
        validate(Schema.load().node(PODS), {"spec": {"containers": [container]}})


NODE = Schema.load().node(CONFIG_MAPS)
DATA = st.dictionaries(st.sampled_from("abcd"), st.sampled_from("12"), max_size=4)


@settings(max_examples=60, deadline=None)
@given(DATA, DATA, DATA)
def test_applying_is_idempotent_and_a_subset_removes_what_was_owned_alone(
    first: dict[str, str], second: dict[str, str], shared: dict[str, str]
) -> None:
    run(lambda: _laws(first, second, shared))


async def _laws(first: dict[str, str], second: dict[str, str], shared: dict[str, str]) -> None:
    sim = Simulation(0)
    tracker = FieldTracker(CONFIG_MAPS, lambda: NODE)

    def once(live: Object, data: dict[str, str], manager: str) -> Object:
        request = Request("patch", CONFIG_MAPS, options=Options(field_manager=manager, force=True))
        return apply(tracker, RequestContext(sim, request, API_SERVER), live, config(**data))

    obj = once(EMPTY, first, "one")
    assert once(obj, first, "one") == obj
    obj = once(once(obj, shared, "two"), {**second, **shared}, "one")
    subset = {name: value for name, value in second.items() if name == "a"}
    left = once(obj, subset, "one")
    assert all((left.get("data") or {})[name] == value for name, value in subset.items())
    assert set(left.get("data") or {}) == set(subset) | set(shared)
