"""Owner references: adopting and releasing objects."""

from typing import Any

from msgspec.structs import replace

from kubesim.api.errors import ForbiddenError, is_namespace_terminating
from kubesim.api.resources import REPLICA_SETS
from kubesim.api.selectors import equality_selector
from kubesim.api.stored import Stored
from kubesim.api.views import OwnerReference
from kubesim.client.informer import Informer
from kubesim.controllers.ownership import plan_claims, resolve_controller_ref

WEB = equality_selector({"app": "web"})


def thing(name: str, app: str = "web", **metadata: Any) -> Stored:
    return Stored(
        1, {"metadata": {"name": name, "namespace": "default", "uid": name, "labels": {"app": app}, **metadata}}
    )


def test_matching_orphans_are_adopted_and_pods_that_do_not_match_are_released() -> None:
    mine, strayed, orphan, foreign = thing("a"), thing("b", "debug"), thing("c"), thing("d", "db")
    claims = plan_claims(thing("owner"), WEB, [mine, strayed], [orphan, foreign])
    assert (claims.keep, claims.adopt, claims.release) == ([mine], [orphan], [strayed])


def test_an_orphan_that_is_being_deleted_is_not_adopted() -> None:
    leaving = thing("c", deletionTimestamp="2024-01-13T09:00:00Z")
    assert plan_claims(thing("owner"), WEB, (), [leaving]).adopt == []


def test_an_owner_that_is_being_deleted_neither_adopts_nor_releases() -> None:
    """Otherwise it would undo `kubectl delete --cascade=orphan`."""
    owner = thing("owner", deletionTimestamp="2024-01-13T09:00:00Z")
    claims = plan_claims(owner, WEB, [thing("a"), thing("b", "debug")], [thing("c")])
    assert ([one.name for one in claims.keep], claims.adopt, claims.release) == (["a"], (), ())


async def test_an_owner_reference_resolves_only_to_an_object_with_the_same_uid() -> None:
    informer = Informer(REPLICA_SETS)
    informer.replace([thing("web")], 1)
    reference = OwnerReference(kind="ReplicaSet", name="web", uid="web")
    assert resolve_controller_ref(informer, "default", reference) is informer.get("default/web")
    assert resolve_controller_ref(informer, "default", replace(reference, uid="older")) is None
    assert resolve_controller_ref(informer, "default", replace(reference, kind="Job")) is None
    assert resolve_controller_ref(informer, "default", None) is None


def test_a_terminating_namespace_is_distinguished_from_other_errors() -> None:
    """A creation in a terminating namespace can never succeed, so no event is recorded for it."""
    refused = ForbiddenError("no", {"causes": [{"reason": "NamespaceTerminating"}]})
    assert is_namespace_terminating(refused)
    assert not is_namespace_terminating(ForbiddenError("exceeded quota"))
    assert not is_namespace_terminating(ValueError())
