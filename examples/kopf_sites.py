"""A small kopf operator that writes the length of each Site's text into its status.

Run it on any cluster with `kopf run examples/kopf_sites.py`. examples/test_kopf_sites.py tests it without a cluster.
"""

import kopf


@kopf.on.resume("example.com", "v1", "sites")
@kopf.on.create("example.com", "v1", "sites")
@kopf.on.update("example.com", "v1", "sites", field="spec.text")
def publish(spec, patch, **_):
    """Updates the status. kopf runs a synchronous handler in a thread, and the simulated clock waits for it."""
    patch.status["characters"] = len(spec["text"])
