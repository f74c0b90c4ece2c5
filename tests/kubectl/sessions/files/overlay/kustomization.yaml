resources: [../base]
components: [../extra]
namespace: default
namePrefix: test-
commonLabels: {stage: test}
labels: [{pairs: {team: a}}]
commonAnnotations: {owner: ann}
images: [{name: nginx, newTag: "1.27"}]
replicas: [{name: shop, count: 2}]
configMapGenerator:
  - {name: settings, behavior: merge, literals: [COLOUR=red]}
patches:
  - target: {kind: Service}
    patch: '- {op: add, path: /spec/ports/0/name, value: http}'
