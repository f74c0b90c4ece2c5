"""Lists the features of the tenant and their properties, and runs their steps."""

from collections.abc import Callable, Iterator, Sequence

from hypothesis import strategies as st

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.testing.machines.cluster_machine import ClusterMachine
from kubesim.testing.whole_cluster.generators.clusters import choice
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.safety import deletions, kubelets, objects, scheduling
from kubesim.testing.whole_cluster.state import State
from kubesim.testing.whole_cluster.store_history import BATCH_SECONDS, StoreHistory, Write
from kubesim.testing.whole_cluster.tenant import admission, claims, defects, namespaces, policies, pressure, storage
from kubesim.testing.whole_cluster.tenant.objects import TENANT, Action, tenant_object

STEPS: dict[str, Callable[[State], st.SearchStrategy[list[Action]]]] = {
    "admission": policies.steps,
    "pressure": pressure.steps,
    "claims": storage.steps,
    "defects": defects.steps,
    "namespaces": namespaces.steps,
}
PREREQUISITES: dict[str, Sequence[Object]] = {"pressure": [pressure.PRIORITY_CLASS], "claims": storage.STORAGE_CLASSES}

Safety = dict[str, Callable[[Write], Iterator[str]]]
# For the writes in the tenant's namespace. The first are properties of the workloads that need no other object there.
NAMESPACE_SAFETY: Safety = {
    "The API server maintains an object's metadata": objects.metadata,
    "A request changes only its subresource": objects.subresources,
    "A binding satisfies the Pod's constraints": scheduling.bindings,
    "Only a Pod with a higher priority preempts": scheduling.preemptions,
    "A Pod stays for as long as it tolerates its node's taints": deletions.taint_evictions,
    "A Pod's lifecycle only moves forward": kubelets.lifecycle,
    "An admitted Pod satisfies the policies": admission.admitted_pods,
    "A ResourceQuota is never exceeded": admission.quota_limits,
    "A PVC is bound to one volume": claims.claim_bindings,
    "A Pod is scheduled where its volume is": claims.pod_bindings,
}
# For all writes.
CLUSTER_SAFETY: Safety = {
    "A node's conditions show its pressure": pressure.conditions,
    "A kubelet evicts only under pressure, and in order": pressure.evictions,
    "A volume is bound only to a PVC that it satisfies": claims.volume_bindings,
    "A volume or a PVC is protected while it is in use": claims.protection,
    "A volume is reclaimed as its policy says": claims.reclaiming,
    "A deleted namespace only loses content": namespaces.content,
    "A namespace is removed after its content": namespaces.removal,
}
PROGRESS: dict[str, Callable[[Situation], Iterator[str]]] = {
    "A kubelet ends the pressure on its node": pressure.relief,
    "A PVC gets a volume that matches": claims.claim_phases,
    "A volume's phase follows its PVC": claims.volume_phases,
    "A Pod runs, or shows its defect": defects.symptoms,
    "A ResourceQuota counts its objects": admission.quota_usage,
    "A deleted namespace is removed": namespaces.termination,
}


@st.composite
def features(draw: st.DrawFn) -> list[str]:
    """The tenant's features in one run."""
    return [name for name in STEPS if draw(choice(False, False, False, True, True))]


class Tenant:
    """Runs the tenant's steps, and checks its properties of safety."""

    def __init__(self, machine: ClusterMachine, history: StoreHistory) -> None:
        self._machine = machine  # Its `wait` keeps the history current.
        self._history = history
        self._pods = 0
        history.namespaces.add(TENANT)

    def create(self, features: Sequence[str]) -> None:
        """Creates the namespace, and what the features need."""
        self.run([namespaces.NAMESPACE, *(each for name in features for each in PREREQUISITES.get(name, ()))])

    def run(self, actions: Sequence[Action]) -> None:
        """Runs commands and applies manifests, one after the other."""
        for action in actions:
            if isinstance(action, float):
                self._machine.wait(action)
            elif isinstance(action, str):
                self._machine.kubectl(action)
            elif action["kind"] == "Pod":
                self._create_pod(action)
            elif not self._is_existing_storage(action):
                self._machine.apply(action)
            self._machine.wait(0)

    def check(self, write: Write) -> None:
        """Fails the run if a write breaks a property."""
        properties = NAMESPACE_SAFETY | CLUSTER_SAFETY if write.new.namespace == TENANT else CLUSTER_SAFETY
        for name, violations in properties.items():
            self._machine.require(name, (f"{write.after.seconds:.3f} s: {each}" for each in violations(write)))

    def _create_pod(self, pod: Object) -> None:
        self._pods += 1
        pod = with_fields(pod, {"name": f"{pod['metadata']['name']}-{self._pods}"}, "metadata")
        clock = self._machine.cluster.sim.clock
        begin = clock.now()
        if self._machine.apply(pod):
            return
        self._machine.wait(0)
        if self._history.faults.is_reliable(begin):
            problems = admission.wrong_rejection(pod, self._history.since(begin - BATCH_SECONDS))
            self._machine.require("A Pod that satisfies the policies is admitted", problems)

    def _is_existing_storage(self, manifest: Object) -> bool:
        """The properties assume that the spec of a volume or a PVC is not replaced."""
        kind = manifest["kind"]
        name = manifest["metadata"]["name"]
        state = self._history.state
        return kind in (claims.CLAIM, claims.VOLUME) and bool(state.get(kind, name) or tenant_object(state, kind, name))
