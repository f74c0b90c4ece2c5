"""kube-proxy as kubeadm installs it: a DaemonSet in kube-system, with its ConfigMap and ServiceAccount.

Its node selector has one more label than kubeadm's, which only simulated nodes have. Otherwise a real kubelet that
joins the cluster would run the real image, which changes the iptables rules of its machine.

Upstream: cmd/kubeadm/app/phases/addons/proxy.
"""

from kubesim import KUBERNETES_VERSION
from kubesim.api.stored import Object
from kubesim.proxy.config import CLUSTER_CIDR

NAME = "kube-proxy"
NAMESPACE = "kube-system"
NODE_LABEL = "kubesim.dev/kube-proxy"
LABELS = {"k8s-app": NAME}
RBAC = "rbac.authorization.k8s.io"
DIRECTORY = "/var/lib/kube-proxy"
TOKEN_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount"
NOTE = "# kubesim does not read these settings, so changes have no effect."

CONFIGURATION = f"""\
{NOTE}
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
bindAddress: 0.0.0.0
clientConnection:
  kubeconfig: {DIRECTORY}/kubeconfig.conf
clusterCIDR: {CLUSTER_CIDR}
iptables:
  masqueradeAll: false
  minSyncPeriod: 1s
ipvs:
  scheduler: ""
  strictARP: false
metricsBindAddress: ""
mode: ""
"""

KUBECONFIG = f"""\
{NOTE}
apiVersion: v1
kind: Config
clusters:
- name: default
  cluster:
    certificate-authority: {TOKEN_DIRECTORY}/ca.crt
    server: https://192.168.49.2:6443
contexts:
- name: default
  context:
    cluster: default
    namespace: default
    user: default
current-context: default
users:
- name: default
  user:
    tokenFile: {TOKEN_DIRECTORY}/token
"""

POD_SPEC: Object = {
    "priorityClassName": "system-node-critical",
    "serviceAccountName": NAME,
    "hostNetwork": True,
    "nodeSelector": {"kubernetes.io/os": "linux", NODE_LABEL: "true"},
    "tolerations": [{"operator": "Exists"}],
    "containers": [
        {
            "name": NAME,
            "image": f"registry.k8s.io/{NAME}:{KUBERNETES_VERSION}",
            "imagePullPolicy": "IfNotPresent",
            "command": [
                f"/usr/local/bin/{NAME}",
                f"--config={DIRECTORY}/config.conf",
                "--hostname-override=$(NODE_NAME)",
            ],
            "env": [{"name": "NODE_NAME", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}],
            "securityContext": {"privileged": True},
            "volumeMounts": [
                {"name": NAME, "mountPath": DIRECTORY},
                {"name": "xtables-lock", "mountPath": "/run/xtables.lock"},
                {"name": "lib-modules", "mountPath": "/lib/modules", "readOnly": True},
            ],
        }
    ],
    "volumes": [
        {"name": NAME, "configMap": {"name": NAME}},
        {"name": "xtables-lock", "hostPath": {"path": "/run/xtables.lock", "type": "FileOrCreate"}},
        {"name": "lib-modules", "hostPath": {"path": "/lib/modules"}},
    ],
}

MANIFESTS: tuple[Object, ...] = (
    {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": NAME, "namespace": NAMESPACE}},
    {
        "apiVersion": f"{RBAC}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": "kubeadm:node-proxier"},
        "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "system:node-proxier"},
        "subjects": [{"kind": "ServiceAccount", "name": NAME, "namespace": NAMESPACE}],
    },
    {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": NAME, "namespace": NAMESPACE, "labels": {"app": NAME}},
        "data": {"config.conf": CONFIGURATION, "kubeconfig.conf": KUBECONFIG},
    },
    {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": NAME, "namespace": NAMESPACE, "labels": LABELS},
        "spec": {"selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": POD_SPEC}},
    },
)
