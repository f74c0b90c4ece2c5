"""The projected volume sources `clusterTrustBundle` and `podCertificate`, in a whole cluster."""

import asyncio
import subprocess
import sys

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from kubesim.api.key_pair import key_pair_error
from kubesim.api.resources import CLUSTER_TRUST_BUNDLES, EVENTS, POD_CERTIFICATE_REQUESTS, PODS, RESOURCE_QUOTAS
from kubesim.apiserver.kinds.certificates.pod_certificate_rules import validate_stub_pkcs10_request
from kubesim.apiserver.validation.certificate_projections import KEY_TYPES
from kubesim.kubelet.volume.certificates import pod_certificates
from kubesim.kubelet.volume.certificates.keys import generate_key_and_proof
from tests.decided import decided, deciding
from tests.pod_signer import SIGNER, answer_requests, authority, bundle, outcome

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
POD = "Pod default/web"
ONE, TWO, THREE = (authority(name).certificate for name in ("one", "two", "three"))
CERTIFICATE = {
    "podCertificate": {
        "signerName": SIGNER,
        "keyType": "ED25519",
        "credentialBundlePath": "both",
        "keyPath": "key",
        "certificateChainPath": "chain",
    }
}


def anchors(path="ca", **selection):
    return {"clusterTrustBundle": {"path": path, **selection}}


async def start(cluster, *sources, mounts=(), **spec):
    mounts = [{"name": "v", "mountPath": "/v"}, *mounts]
    spec["containers"] = [{"name": "c", "image": "nginx:1.27", "volumeMounts": mounts}]
    spec["volumes"] = [{"name": "v", "projected": {"sources": list(sources)}}]
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(10)


async def start_with_certificate(cluster, **spec):
    await start(cluster, CERTIFICATE, **spec)
    await answer_requests(cluster)
    await cluster.run_for(20)


async def run(cluster, script):
    return (await cluster.client.execute("web", ["sh", "-c", script])).stdout


def events(cluster, reason):
    return [each.object["message"] for each in cluster.all(EVENTS) if each.object["reason"] == reason]


def phase(cluster):
    return cluster.get(PODS, "default/web").object["status"]["phase"]


async def test_a_pod_waits_for_a_named_bundle(cluster):
    await start(cluster, anchors(name="roots"))
    assert events(cluster, "FailedMount") == [
        'MountVolume.SetUp failed for volume "v" : while getting ClusterTrustBundle: '
        'clustertrustbundle.certificates.k8s.io "roots" not found'
    ]
    deciding(cluster.sim, POD, "kubelet.volume.no-trust-bundle", wanted="roots")
    await cluster.apply(bundle("roots", "A comment.\n", ONE))
    await cluster.run_for(20)
    assert await run(cluster, "cat /v/ca") == ONE


async def test_the_bundles_that_a_signer_and_labels_select_are_joined_without_duplicates(cluster):
    live = {"use": "live"}
    await cluster.apply(
        bundle("a", ONE, signer=SIGNER, labels=live),
        bundle("b", ONE, TWO, signer=SIGNER, labels=live),
        bundle("c", THREE, signer=SIGNER),
        bundle("d", THREE, signer="example.com/other", labels=live),
    )
    await start(cluster, anchors(signerName=SIGNER, labelSelector={"matchLabels": live}))
    assert await run(cluster, "cat /v/ca") in (ONE + TWO, TWO + ONE)


async def test_a_signer_without_a_selector_matches_no_bundle(cluster):
    await cluster.apply(bundle("a", ONE, signer=SIGNER))
    await start(cluster, anchors(signerName=SIGNER))
    assert events(cluster, "FailedMount")[0].endswith("signerName and labelSelector matched zero ClusterTrustBundles")
    deciding(cluster.sim, POD, "kubelet.volume.no-trust-bundle")


async def test_an_optional_bundle_appears_at_the_next_sync_but_not_through_a_sub_path(cluster):
    mount = {"name": "v", "mountPath": "/frozen", "subPath": "ca"}
    await start(cluster, anchors(name="roots", optional=True), mounts=[mount])
    await cluster.apply(bundle("roots", ONE))
    await cluster.run_for(49)
    assert await run(cluster, "cat /v/ca && echo read") == "read\n"
    await cluster.run_for(2)
    assert await run(cluster, "cat /v/ca") == ONE
    assert await run(cluster, "cat /frozen && echo read") == "read\n"


async def test_the_file_of_a_deleted_bundle_stays(cluster):
    await cluster.apply(bundle("roots", ONE))
    await start(cluster, anchors(name="roots"))
    await cluster.client.delete(CLUSTER_TRUST_BUNDLES, "roots")
    await cluster.run_for(60)
    assert len(events(cluster, "FailedMount")) == 1
    assert await run(cluster, "cat /v/ca") == ONE


async def test_a_pod_waits_until_a_signer_issues_its_certificate(cluster):
    await start(cluster, CERTIFICATE, securityContext={"fsGroup": 7})
    assert events(cluster, "FailedMount")[0].endswith(": credential bundle is not issued yet")
    [request] = await answer_requests(cluster)
    record = deciding(cluster.sim, POD, "kubelet.volume.certificate-pending", signer=SIGNER)
    assert record.decision.waits_for == (f"PodCertificateRequest default/{request['metadata']['name']}",)
    assert request["spec"]["maxExpirationSeconds"] == 86400
    await cluster.run_for(20)
    key, chain, both = [await run(cluster, f"cat /v/{name}") for name in ("key", "chain", "both")]
    assert both == key + chain
    assert key_pair_error(chain.encode(), key.encode()) == ""
    assert await run(cluster, "stat -L -c %a /v/key") == "640\n"


async def test_a_request_that_cannot_be_created_is_not_blamed_on_the_signer(cluster):
    spec = {"hard": {"count/podcertificaterequests.certificates.k8s.io": "0"}}
    await cluster.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "none"}, "spec": spec})
    await cluster.run_for(1)
    await start(cluster, CERTIFICATE)
    record = deciding(cluster.sim, POD, "kubelet.volume.certificate-not-requested")
    assert "exceeded quota: none" in record.decision.values["cause"]
    await cluster.client.delete(RESOURCE_QUOTAS, "none", "default")
    await cluster.run_for(30)
    deciding(cluster.sim, POD, "kubelet.volume.certificate-pending")


async def test_a_denied_request_is_final(cluster):
    await start(cluster, CERTIFICATE)
    await answer_requests(cluster, outcome("Denied"))
    await cluster.run_for(1800)
    error = 'PodCertificateRequest was permanently denied: reason="Policy" message="as configured"'
    deciding(cluster.sim, POD, "kubelet.volume.certificate-refused", error=error)
    assert len(events(cluster, "Denied")) == 1
    assert (phase(cluster), cluster.all(POD_CERTIFICATE_REQUESTS)) == ("Pending", [])


async def test_a_pending_request_is_deleted_after_15_minutes_and_replaced(cluster):
    await start(cluster, CERTIFICATE)
    [first] = cluster.all(POD_CERTIFICATE_REQUESTS)
    await cluster.run_for(888)
    assert cluster.all(POD_CERTIFICATE_REQUESTS) == [first]
    await cluster.run_for(4)
    decided(cluster.sim, first, "pod-certificate-cleaner.expired")
    [second] = cluster.all(POD_CERTIFICATE_REQUESTS)
    assert second.object["spec"]["stubPKCS10Request"] != first.object["spec"]["stubPKCS10Request"]


async def test_a_certificate_is_renewed_with_a_new_key(cluster):
    await start_with_certificate(cluster)
    old_key = await run(cluster, "cat /v/key")
    await cluster.run_for(29 * 60)
    assert await answer_requests(cluster) == []
    await cluster.run_for(6 * 60)
    assert await run(cluster, "cat /v/key") == old_key
    assert len(await answer_requests(cluster)) == 1
    await cluster.run_for(29 * 60)
    assert await run(cluster, "cat /v/key") not in ("", old_key)
    assert events(cluster, "CertificateOverdueForRefresh") == events(cluster, "CertificateExpired") == []


async def test_the_kubelet_warns_about_a_certificate_that_is_not_renewed(cluster):
    await start_with_certificate(cluster)
    await cluster.run_for(59 * 60)
    assert events(cluster, "CertificateOverdueForRefresh") == ["PodCertificate refresh overdue"]
    assert events(cluster, "CertificateExpired") == []
    await cluster.run_for(60)
    assert events(cluster, "CertificateExpired") == ["PodCertificate expired"]


async def test_a_restarted_kubelet_requests_a_new_certificate_and_keeps_the_files_until_then(cluster):
    await start_with_certificate(cluster)
    old_key = await run(cluster, "cat /v/key")
    kubelet = f"kubelet/{cluster.get(PODS, 'default/web').object['spec']['nodeName']}"
    cluster.faults.crash(kubelet)
    await cluster.run_for(1)
    cluster.faults.restart(kubelet)
    await cluster.run_for(10)
    assert await run(cluster, "cat /v/key") == old_key
    assert len(await answer_requests(cluster)) == 1
    await cluster.run_for(30)
    assert await run(cluster, "cat /v/key") not in ("", old_key)


async def test_a_deleted_pod_leaves_no_request_and_gets_no_new_one(cluster):
    await start(cluster, CERTIFICATE)
    await cluster.client.delete(PODS, "web", "default")
    await cluster.run_for(60)
    assert cluster.all(POD_CERTIFICATE_REQUESTS) == []
    assert not [task for task in asyncio.all_tasks() if "pod-certificate" in task.get_name()]


async def test_the_browser_version_says_that_it_has_no_pod_certificates(cluster, monkeypatch):
    monkeypatch.setattr(pod_certificates, "has_cryptography", lambda: False)
    await start(cluster, CERTIFICATE)
    assert events(cluster, "FailedMount")[0].endswith("Pod certificates are not simulated in the browser version")


async def test_a_kubelet_watches_neither_kind_until_a_pod_needs_it(cluster):
    await start(cluster, {"serviceAccountToken": {"path": "token"}})
    watched = {selection.resource for name, selection, _ in cluster.live_informers() if name.startswith("kubelet")}
    assert PODS in watched
    assert not watched & {CLUSTER_TRUST_BUNDLES, POD_CERTIFICATE_REQUESTS}


def test_trust_bundles_and_their_kinds_load_without_cryptography():
    modules = "kubesim.cluster, kubesim.apiserver.kinds.builtin, kubesim.kubelet.volume.certificates.sources"
    subprocess.run(
        [sys.executable, "-c", f"import sys; sys.modules['cryptography'] = None; import {modules}"], check=True
    )


@pytest.mark.slow
@pytest.mark.parametrize("key_type", KEY_TYPES)
async def test_a_key_has_its_type_and_a_valid_proof(key_type):
    key, proof = await generate_key_and_proof(key_type, "seed")
    assert validate_stub_pkcs10_request(proof) == []
    public_key = load_pem_private_key(key, None).public_key()
    assert public_key == x509.load_der_x509_csr(proof).public_key()
    assert key_type.endswith(str(getattr(public_key, "key_size", 25519)))


async def test_a_key_and_its_proof_depend_only_on_the_seed():
    first, again, other = [await generate_key_and_proof("ECDSAP256", seed) for seed in "aab"]
    assert first == again != other


@pytest.mark.cluster(nodes=1, behavior="healthy")
async def test_a_pod_that_is_assumed_to_be_healthy_waits_for_no_signer(cluster):
    await start(cluster, CERTIFICATE, anchors(name="roots"))
    assert phase(cluster) == "Running"


@pytest.mark.cluster(nodes=1, behavior="hollow")
async def test_a_hollow_pod_with_a_config_map_waits_for_no_signer(cluster):
    """A hollow node sets up volumes only if one of them is a ConfigMap or a Secret."""
    volumes = [{"name": "v", "projected": {"sources": [CERTIFICATE]}}]
    volumes.append({"name": "w", "configMap": {"name": "settings", "optional": True}})
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in "vw"]
    spec = {"containers": [{"name": "c", "image": "nginx:1.27", "volumeMounts": mounts}], "volumes": volumes}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(10)
    assert phase(cluster) == "Running"
