"""The output that the text of each practice refers to, and the edits that it asks for."""

# For each Run block, the regular expressions that match its output in this order. A command may print an error only if
# it is listed here, or if the text itself mentions the error's reason, such as Forbidden.
OUTPUTS = {
    "practice/image": [
        ["hello +1/1 +Running"],
        ["Pulling", "Pulled", "Created", "Started"],
        ["pod/typo created", "typo +0/1 +(ErrImagePull|ImagePullBackOff)"],
    ],
    "practice/pod": [
        ["IP +NODE", r"frontend-\S+ +1/1", "hello +1/1"],
        ["start worker process", "\nhello\n"],
        ['pod "hello" deleted', r"frontend-\S+ +\d/1"],
    ],
    "practice/manifests": [
        ["greeter created"],
        ["greeter configured", r"greeter-\S+ +\d/1", r"greeter-\S+ +\d/1"],
        ["greeter edited"],
    ],
    "practice/deployment": [
        ["web created", "successfully rolled out"],
        ["DESIRED", r"web-\w+ +3 +3 +3 .* nginx:1.28", r"web-\w+ +0 +0 +0 .* nginx:1.27"],
        ["DESIRED", r"web-\w+ +0 +0 +0 .* nginx:1.28", r"web-\w+ +3 +3 +3 .* nginx:1.27"],
    ],
    "practice/service": [
        ["CLUSTER-IP .* SELECTOR", r"web +ClusterIP +10\..* app=web"],
        [" IP ", *[r"Running .* 10\.244\."] * 3, "ENDPOINTS", r"10\.244\.\S+,10\.244\.\S+,10\.244\."],
        ["Welcome to nginx!"],
    ],
    "practice/compose": [
        [],
        ["note: ", "not published", "apps/frontend created", "claim/db-data", "secret/db", "service/db"],
        ["Name: +db-data", "Status: +Bound"],
        ['"POSTGRES_PASSWORD":"c2VjcmV0"', "\nsecret\n"],
    ],
    "practice/parts": [
        ["etcd-node-1", "kube-apiserver-node-1", "kube-controller-manager-node-1", "kube-scheduler-node-1"],
        ["STATUS(?=(?s:.*?Pending){2})", "Running", "Running", "Running"],
        ["up to 15 seconds", "successfully rolled out"],
    ],
    "practice/failure": [
        ["node-2 +NotReady"],
        ["STATUS", "Terminating .* node-2", "Terminating .* node-2"],
        ["node/node-2 condition met"],
    ],
    "practice/quick-manifests": [
        ["deployment.apps/api created"],
        ["Recreate", "RollingUpdate"],
        ["configmap/api created", "env updated", "resource requirements updated"],
        ['"memory":"128Mi"', '"cpu":"100m"'],
    ],
    "practice/on-a-node": [
        [r"active \(running\)"],
        ["etcd.yaml", "kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"],
        ["Running +kube-scheduler"],
        ["NAME", "etcd-node-1", "kube-apiserver-node-1", r"kube-controller-manager-node-1.*\n(?!kube-scheduler)"],
        ["kube-scheduler"],
    ],
    "practice/change-the-spec": [
        ["paused", r"web-\w+ scaled"],
        [*[r"web-\S+ +1/1 +Running"] * 3, "deployment-controller .* from 1 to 3"],
    ],
    "practice/request-stages": [
        [r'\(Forbidden\).* "jane" cannot create resource "pods"'],
        ["pod-creator created", "jane created"],
        [r"\(Forbidden\).* exceeded quota: limits"],
        ["limits edited"],
        ["pod/hello created"],
    ],
    "practice/watch-events": [
        [r"\n\d+\n"],
        ["pod/shop labeled"],
        [r'"MODIFIED"\n"resourceVersion":"\d+"'],
        ["NODE", "mail .* node-3"],
    ],
    "practice/one-reconcile": [
        ["deployment-controller: .* scaled from 2 to 3"],
        ["READY", r"web-\w+ +1 +1 +0", r"web-\w+ +3 +3 +3"],
        ["web edited"],
        ["rolled back"],
    ],
    "practice/filter-and-score": [
        ["NODE", "report +1/1 .* node-3"],
        ["STATUS(?=(?s:.*?Pending))", "cache-.* node-[23]", "cache-.* node-[23]"],
        [r"1 node\(s\) didn't match Pod's node", r"2 node\(s\) didn't match pod anti-affinity"],
    ],
    "practice/heartbeats": [
        ["RENEWED", r"node-2 +\d{4}-"],
        ["node-2 +Ready"],
        ["node-2 +NotReady", "unreachable:NoExecute"],
    ],
    "practice/service-rules": [
        ["service/web exposed", "ENDPOINTS", r"10\.244\.\S+,10\.244\."],
        ["chosen", "DNAT", "HTTP 200"],
        ["SELECTOR", "app=web", "LABELS", "canary .* run=canary", "web-.* app=web"],
    ],
    "practice/quorum": [
        ["etcd-0 is stopped", "one-down created"],
        ["etcd-1 is stopped"],
        ["error: .*timed out"],
    ],
}
# What a student replaces when a block opens the editor.
EDITS = {
    "practice/manifests": ("image: nginx:1.27", "image: nginx:1.28"),
    "practice/request-stages": ('pods: "1"', 'pods: "2"'),
    "practice/one-reconcile": ("maxSurge: 25%", "maxSurge: 2"),
}
# The file that a student changes before the block with this index, and the replacement.
FILE_EDITS = {("practice/manifests", 1): ("greeter.yaml", "replicas: 1", "replicas: 2")}
