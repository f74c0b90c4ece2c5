thread: https://github.com/pegasystems/pega-helm-charts/issues/47
question: Why does my HPA show <unknown> targets and 0 replicas?
ask: hpa/pega-web-hpa
answer: The scaleTargetRef uses the removed apiVersion extensions/v1beta1; it must be apps/v1.
must:
- apps/v1
