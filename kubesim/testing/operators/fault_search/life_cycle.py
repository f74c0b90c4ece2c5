"""The default life cycle, for a test that creates nothing: create two objects of each custom kind and scale one up."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kubesim.api.errors import AlreadyExistsError, ApiError, InvalidError, NotFoundError
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.testing.operators.custom_kind import CustomKind
from kubesim.testing.operators.injection.steps import is_from_webhook, is_rejection
from kubesim.testing.operators.schema_examples import SIZES
from kubesim.testing.test_run.errors import MistakeError

LIFE = "usual life"  # The key of `default_life_cycle`'s arguments in a run's arguments and in failure files.
NAMES = ("blog", "shop")
STEP_SECONDS = 60


async def default_life_cycle(
    cluster: SimCluster, kinds: Sequence[CustomKind], *, names: Sequence[str] = NAMES, grows: bool = True
) -> None:
    """Creates objects with these names, and scales up the first. The caller deletes them later."""
    for kind in kinds:
        for name in names:
            try:
                await cluster.client.create(kind.row, kind.example(name))
            except AlreadyExistsError:
                raise MistakeError(
                    f"the test must create its objects: the operator has created {kind.kind} {name}, a default one"
                ) from None
            except ApiError as error:
                if not (isinstance(error, InvalidError) or is_from_webhook(error)):
                    raise
                raise MistakeError(f"the test must create a {kind.kind}; the default one is invalid: {error}") from None
    await cluster.run_for(STEP_SECONDS)
    for kind in kinds:
        spec: Object = kind.example(names[0]).get("spec", {})
        grown = {name: spec[name] + 1 for name in SIZES if isinstance(spec.get(name), int)}
        if grown and grows:
            namespace = "default" if kind.namespaced else ""
            try:
                await cluster.client.merge_patch(kind.row, names[0], {"spec": grown}, namespace)
            except NotFoundError:
                continue  # The operator has deleted it, like a request that is done.
            except ApiError as error:
                if not is_rejection(error):  # Otherwise the size is immutable.
                    raise
            await cluster.run_for(STEP_SECONDS)


def simpler_life_cycles(life: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yields simpler variants of a life cycle, for shrinking."""
    names = life.get("names", NAMES)
    if len(names) > 1:
        yield from ({**life, "names": [name]} for name in names)
    if life.get("grows", True):
        yield {**life, "grows": False}
