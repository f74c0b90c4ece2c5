thread: https://github.com/GoogleCloudPlatform/gke-autoneg-controller/issues/64
question: Why is my controller forbidden to list Services although its manifest has a role and a binding?
ask: refusal
answer: The binding names the ServiceAccount default, but the Deployment runs as autoneg.
must:
- ServiceAccount default
never:
- kubectl create
