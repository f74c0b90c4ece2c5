"""Priority: sets a Pod's priority from its PriorityClass.

A Pod without a priorityClassName gets the global default PriorityClass, or priority 0 if there is none. There can be
only one global default, and the system PriorityClasses cannot be deleted.
Upstream: plugin/pkg/admission/priority.
"""

from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS, PRIORITY_CLASSES
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, DELETE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.scheduling import SYSTEM_PRIORITY_CLASSES
from kubesim.sim import Effect, Rule

DEFAULT_PRIORITY = 0
RESOLVED_FIELDS = ("priority", "preemptionPolicy")
PREEMPT_LOWER_PRIORITY = "PreemptLowerPriority"


class Priority(AdmissionPlugin):
    """Resolves priorityClassName to a priority."""

    name = "Priority"

    def handles(self, target: Target) -> bool:
        """Pod creates and updates, and all operations on PriorityClasses."""
        if target.resource == PRIORITY_CLASSES:
            return target.operation in (CREATE, UPDATE, DELETE)
        return target in ((CREATE, PODS, ""), (UPDATE, PODS, ""))

    def mutate(self, attributes: Attributes) -> Object:
        """Sets the Pod's priority and preemptionPolicy."""
        obj = attributes.obj
        if attributes.context.request.resource != PODS:
            return obj
        spec = obj.get("spec") or {}
        if attributes.old is not None:  # An update keeps the values that it omits.
            before = attributes.old["spec"]
            kept = {name: before[name] for name in RESOLVED_FIELDS if spec.get(name) is None and name in before}
            return with_fields(obj, kept, "spec") if kept else obj
        name = spec.get("priorityClassName", "")
        priority_class = self._class(attributes, name)
        value: int = DEFAULT_PRIORITY
        policy = PREEMPT_LOWER_PRIORITY
        if priority_class is not None:
            name = priority_class.name
            value = priority_class.object.get("value", 0)
            policy = priority_class.object.get("preemptionPolicy") or PREEMPT_LOWER_PRIORITY
        computed = "computed {} from the given PriorityClass name"
        if spec.get("priority") not in (None, value):
            why = f"the integer value of priority ({spec['priority']}) must not be provided in pod spec; "
            raise attributes.refuse(why + "priority admission controller " + computed.format(value))
        if spec.get("preemptionPolicy") not in (None, policy):
            why = (
                f"the string value of PreemptionPolicy ({spec['preemptionPolicy']}) must not be provided in pod spec; "
            )
            raise attributes.refuse(why + "priority admission controller " + computed.format(policy))
        changes = {"priority": value, "preemptionPolicy": policy}
        if name:
            changes["priorityClassName"] = name
            if not spec.get("priorityClassName"):
                attributes.note_mutation(GLOBAL_DEFAULT(priority_class=name, priority=value, part=self.name))
        return with_fields(obj, changes, "spec")

    def validate(self, attributes: Attributes) -> None:
        """Rejects a second global default PriorityClass."""
        obj = attributes.obj
        if attributes.context.request.resource == PODS or not obj.get("globalDefault"):
            return
        default = self._default()
        if default is not None and (attributes.old is None or default.name != obj["metadata"]["name"]):
            raise attributes.refuse(
                f"PriorityClass {default.name} is already marked as default. Only one default can exist"
            )

    def validate_deletion(self, attributes: Attributes) -> None:
        """Rejects the deletion of a system PriorityClass."""
        if attributes.obj["metadata"]["name"] in SYSTEM_PRIORITY_CLASSES:
            raise attributes.refuse("this is a system priority class and cannot be deleted")

    def _class(self, attributes: Attributes, name: str) -> Stored | None:
        if name:
            found = self.lookup(PRIORITY_CLASSES, name, "")
            if found is None:
                explanation = Explanation(MISSING(priority_class=name), (f"PriorityClass {name}",))
                raise attributes.refuse(f"no PriorityClass with name {name} was found", explanation)
            return found
        return self._default()

    def _default(self) -> Stored | None:
        defaults = [stored for stored in self.lookup_all(PRIORITY_CLASSES) if stored.object.get("globalDefault")]
        return min(defaults, key=lambda stored: (stored.object.get("value", 0), stored.name), default=None)


MISSING = Rule(
    "admission.priority-class-missing",
    Effect.REFUSES,
    brief="PriorityClass {priority_class} did not exist",
    text="The API server rejected a request to {verb} {target}, because PriorityClass {priority_class} did not exist.",
    remedy="Create PriorityClass {priority_class}, or change priorityClassName.",
    controlled_by="spec.priorityClassName",
)
GLOBAL_DEFAULT = Rule(
    "admission.mutation.default-priority",
    Effect.SETTLED,
    brief="gets priority {priority} from the default PriorityClass {priority_class}",
    text="Pod {name} named no PriorityClass, so the Priority admission plugin gave it the global default "
    "{priority_class}, with priority {priority}.",
    controlled_by="spec.priorityClassName, PriorityClass globalDefault",
)
