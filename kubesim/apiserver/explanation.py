"""The explanation of a rejected request, as it travels from the check that failed to the rejection log.

Upstream has no counterpart: the real API server only returns the error.
"""

from collections.abc import Callable

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.sim import Decision


class Explanation(msgspec.Struct, frozen=True):
    """Why a request is rejected. The templates of the rule may also use {verb}, {target} and {client}.

    `depends_on` names the objects that the check read or missed, such as `ResourceQuota shop/compute`. A write to one
    of them makes the rejection outdated, unless `still_applies` returns true for the written object. The name `*`
    stands for every object of a kind in a namespace.
    """

    decision: Decision
    depends_on: tuple[str, ...] = ()
    still_applies: Callable[[Object], bool] | None = None
    change: str = "has changed"  # What it means when `still_applies` returns false.


class Rejection(msgspec.Struct, frozen=True):
    """An error with its explanation and the rejected object. `plugin` is the admission plugin that raised it."""

    error: ApiError
    explanation: Explanation
    obj: Object
    plugin: str = ""
