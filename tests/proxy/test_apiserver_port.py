"""The API server, as `curl` in a Pod reaches it."""

import pytest

from kubesim.cluster import SimCluster

TOKEN = '-H "Authorization: Bearer $(cat /var/run/secrets/kubernetes.io/serviceaccount/token)"'
YAML = f"{TOKEN} -H 'Content-Type: application/yaml; charset=utf-8' -d"
MAPS = "/api/v1/namespaces/default/configmaps"
POD = "/api/v1/namespaces/default/pods/client"
REVIEWS = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [
            {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
        ],
    },
}
REQUESTS = [
    ("/readyz", "", "200 text/plain", "ok"),
    ("/readyz?verbose", "", "200 text/plain", "[+]etcd ok"),
    ("/version", "", "200 application/json", '"goVersion"'),
    ("/", "", "403 application/json", "cannot get path"),
    ("/api", "", "403", '"details": {}'),
    (MAPS, "", "403", "cannot list resource"),
    ("/api", "-H 'Authorization: Bearer wrong'", "401", "Unauthorized"),
    ("/api", TOKEN.replace("Bearer", "bearer"), "200", '"kind": "APIVersions"'),
    ("/apis/apps/v1", TOKEN, "200", "APIResourceList"),
    ("/apis/example.com/v1/widgets", TOKEN, "200", "WidgetList"),
    (f"{MAPS}?labelSelector=a%3Db", TOKEN, "200", '"items": []'),
    (f"{MAPS}?labelSelector=a", f"{TOKEN} -X DELETE", "200", "ConfigMapList"),
    (f"{MAPS}?dryRun=All", f"{YAML} 'metadata: {{name: a}}'", "201", '"name": "a"'),
    (f"{MAPS}/a", TOKEN, "404", "not found"),
    (MAPS, f"{TOKEN} -d '{{}}'", "415", "unknown format"),
    (REVIEWS, f"{YAML} '{{}}'", "201", "system:serviceaccount:default:default"),
    (f"{POD}/log", TOKEN, "200 text/plain", "start worker process"),
    (f"{POD}/log?follow=true", TOKEN, "501", "kubesim:"),
    (f"{POD}/proxy/", TOKEN, "501", "kubesim:"),
    (f"{MAPS}?watch", TOKEN, "501", "kubesim:"),
    (f"{MAPS}?watch=false", TOKEN, "200", "ConfigMapList"),
]


@pytest.mark.cluster(nodes=1)
async def test_a_pod_gets_the_same_responses_as_other_clients(cluster: SimCluster) -> None:
    await cluster.apply(WIDGETS)
    await cluster.kubectl("create clusterrolebinding all --clusterrole=cluster-admin --serviceaccount=default:default")
    await cluster.kubectl("run client --image=nginx")
    await cluster.run_for(30)
    wrong = []
    for path, options, status, text in REQUESTS:
        curl = f"curl -ski {options} 'https://kubernetes.default.svc{path}'"
        output = (await cluster.client.execute("client", ["sh", "-c", curl])).stdout
        code, _, content_type = status.partition(" ")
        if output.split()[1] != code or content_type not in output or text not in output:
            wrong.append(f"{path}: {output[-100:]!r}")
    assert not wrong, "\n".join(wrong)
