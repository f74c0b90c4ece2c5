"""An experiment that runs in a fraction of a second."""

import json

PODS = {"get": "pods"}
PEAK = {"title": "Most Pods", "peak": PODS, "atMost": 2}
STEPS = [
    {"at": 0, "kubectl": ["create deployment web --image=example.com/web", "expose deployment web --port=80"]},
    {"at": 10, "kubectl": "scale deployment web --replicas=${replicas}"},
]
SPEC = {
    "title": "How many Pods?",
    "until": 40,
    "parameters": {"replicas": {"title": "Replicas", "field": "spec.replicas", "values": [0, 2, 3], "default": 3}},
    "cluster": {"nodes": 2, "images": {"example.com/web": {"answerTime": "250ms", "http": [{"body": "ok"}]}}},
    "steps": STEPS,
    "traffic": [{"name": "users", "to": "web", "at": 4.5, "rate": 1}],
}


def write_experiment(directory, spec=None, **experiment):
    experiment = {"from": 4, "measurements": [PEAK], "conclusion": "Fewer Pods cost less."} | experiment
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "small"}}
    path = directory / "scenario.yaml"
    path.write_text(json.dumps(document | {"spec": SPEC | (spec or {}) | {"experiment": experiment}}, indent=1))
    return path
