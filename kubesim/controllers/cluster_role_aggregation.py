"""The ClusterRole aggregation controller: fills an aggregated ClusterRole with the rules of the roles that it selects.

This is how a ClusterRole with the right label adds permissions to the built-in `view`, `edit` and `admin` roles.
Upstream: pkg/controller/clusterroleaggregation.
"""

from collections.abc import Sequence

from kubesim.api.resources import CLUSTER_ROLES
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import ClusterRole, LabelSelector
from kubesim.api.wire import APPLY_PATCH, Options
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule


class ClusterRoleAggregationController(Controller):
    """Reconciles the ClusterRoles that have an `aggregationRule`."""

    name = "clusterrole-aggregation-controller"
    kind = "ClusterRole"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._roles = self.informers.of(CLUSTER_ROLES)
        self._roles.add_handler(
            on_add=self._enqueue_all, on_update=lambda _old, new: self._enqueue_all(new), on_delete=self._enqueue_all
        )

    async def reconcile(self, key: str) -> None:
        """Updates the rules of an aggregated ClusterRole if they have changed."""
        role = self._roles.get(key)
        if role is None or not selectors_of(role):
            return
        rules = self._aggregate_rules(role)
        if rules != (role.object.get("rules") or []):
            with self.decide(role, AGGREGATE(rules=len(rules))):
                await self._apply_cluster_roles(role.name, rules)

    async def _apply_cluster_roles(self, name: str, rules: list[Object]) -> None:
        """Writes the rules with server-side apply, which makes this controller their field manager."""
        applied: Object = {"apiVersion": CLUSTER_ROLES.api_version, "kind": self.kind, "metadata": {"name": name}}
        if rules:
            applied["rules"] = rules
        options = Options(field_manager=self.name, force=True)
        await self.client.patch(CLUSTER_ROLES, name, applied, patch_type=APPLY_PATCH, options=options)

    def _aggregate_rules(self, role: Stored) -> list[Object]:
        rules: list[Object] = []
        for selector in selectors_of(role):
            matches = label_selector(selector)
            for other in sorted(self._roles.list(), key=lambda stored: stored.name):
                if other.name != role.name and matches.matches(other.metadata.labels):
                    rules += other.object.get("rules") or ()
        return [rule for position, rule in enumerate(rules) if rules.index(rule) == position]  # Without duplicates.

    def _enqueue_all(self, _role: Stored) -> None:
        """Enqueues all aggregated ClusterRoles. There are few, and any of them may select the changed role."""
        for role in self._roles.list():
            if selectors_of(role):
                self.enqueue(role)


def selectors_of(role: Stored) -> Sequence[LabelSelector]:
    """Returns the selectors of a ClusterRole's `aggregationRule`."""
    if "aggregationRule" not in role.object:
        return ()  # Most roles. This is called for each of them whenever one changes.
    rule = role.view(ClusterRole).aggregation_rule
    return rule.cluster_role_selectors if rule else ()


AGGREGATE = Rule(
    "clusterrole.aggregate",
    Effect.ACTS,
    brief="copies {rules:#rule} from the selected ClusterRoles",
    text="The aggregation controller copied {rules:#rule} to ClusterRole {name} from the ClusterRoles that its "
    "aggregationRule selects. Direct edits are overwritten, unless there is no rule to copy.",
    controlled_by="aggregationRule",
)
