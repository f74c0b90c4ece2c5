"""On an imported cluster, `kubesim why` does not call an object missing whose kind was not imported."""

import json
from pathlib import Path
from typing import Any

DUMP = """
apiVersion: v1
kind: Node
metadata: {name: node-1, uid: c}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: default, uid: a, labels: {app: web}}
spec:
  nodeName: node-1
  serviceAccountName: robot
  containers: [{name: main, image: nginx, envFrom: [{secretRef: {name: db}}]}]
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: default, uid: b}
spec: {selector: {app: webb}, ports: [{port: 80}]}
"""


def test_only_references_to_imported_kinds_are_checked(call: Any, tmp_path: Path) -> None:
    (tmp_path / "cluster.yaml").write_text(DUMP)
    directory = str(tmp_path / "shop")
    assert call("import", str(tmp_path / "cluster.yaml"), "-o", directory).code == 0

    def reasons(name: str) -> str:
        return "\n".join(json.loads(call("why", name, "--scenario", directory, "-o", "json").out)["reasons"])

    assert "app=webb; there are Pods with app=web." in reasons("svc/web")
    assert [each for each in ("Secret db", "ServiceAccount robot") if each in reasons("pod/web")] == []
