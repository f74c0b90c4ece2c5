"""What a stored run needs beside `EARLIER_DEFAULTS` to replay as it was recorded."""

from kubesim.apiserver.admission.plugin import Attributes
from kubesim.apiserver.admission.service_account import ServiceAccount
from kubesim.cluster.sim_cluster import SimCluster
from kubesim.kubectl.earlier_rules import ALL_EARLIER_RULES
from kubesim.runtime.earlier_image_guesses import EarlierImageGuesses


def use_earlier_rules(cluster: SimCluster) -> None:
    """Call it before the cluster starts."""
    cluster.sim.chance.bootstrap_uid_stream = "uid"
    if (guesses := cluster.registries.guesses) is not None:
        cluster.registries.guesses = EarlierImageGuesses(guesses.profile)
    cluster.kubectl.earlier_rules = ALL_EARLIER_RULES
    cluster.pod_network.use_earlier_dns()
    cluster.pod_network.has_late_nodes = False
    cluster.observer.reads_ahead = False
    cluster.admission_plugins = tuple(
        EarlierServiceAccount if each is ServiceAccount else each for each in cluster.admission_plugins
    )


class EarlierServiceAccount(ServiceAccount):
    """Rejects a Pod at once if its ServiceAccount is missing."""

    async def wait_for_dependency(self, _attributes: Attributes, /) -> bool:
        """See `AdmissionPlugin`."""
        return False
