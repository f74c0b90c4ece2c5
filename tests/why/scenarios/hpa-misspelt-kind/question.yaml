thread: https://github.com/open-telemetry/opentelemetry-helm-charts/issues/1024
question: Why does the HPA not scale my StatefulSet?
ask: hpa/collector
answer: scaleTargetRef.kind is spelled Statefulset; it must be StatefulSet.
must:
- there is StatefulSet
never:
- at 0 replicas
