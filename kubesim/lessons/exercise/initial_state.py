"""What the goals `unchanged` and `permissions` compare with. It is stored, so that a restart does not reset it."""

import msgspec

from kubesim.api.policy_rule import PolicyRule
from kubesim.api.stored import Object
from kubesim.apiserver.auth.rbac import Grant


class InitialState(msgspec.Struct):
    """Parts of the cluster when the exercise began. `Progress.begin` adds those that are missing."""

    objects: dict[str, dict[str, Object]] = {}  # For each selection, the objects by key.
    grants: dict[str, list[Grant]] = {}  # By subject.
    roles: dict[str, tuple[PolicyRule, ...]] = {}  # The rules of ClusterRoles, by name.

    def encode(self) -> bytes:
        """Returns the stored form."""
        return msgspec.json.encode(self)

    @classmethod
    def decode(cls, content: bytes) -> InitialState:
        """Reads the stored form. The result is empty if there is none, as for an exercise of an earlier release."""
        try:
            return msgspec.json.decode(content, type=cls)
        except msgspec.MsgspecError:
            return cls()
