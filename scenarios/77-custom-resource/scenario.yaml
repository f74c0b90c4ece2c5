apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: custom-resource
spec:
  title: A CustomResourceDefinition without a controller
  tags: [CustomResourceDefinition, CRD, custom resource, operator, controller]
  about: |
    A CustomResourceDefinition (CRD) adds the kind Website to the API. The API server stores and validates Websites like
    built-in objects, but nothing reconciles them. An operator needs both a CRD and a controller.
  replayable: true
  cluster:
    nodes: 1
  until: 1m30s
  steps:
    - at: 0s
      say: The API server does not serve the kind Website yet.
      kubectl: apply -f manifests/blog.yaml
      refused: Website
    - at: 10s
      say: You create a CRD, which adds the kind to the API.
      kubectl: apply -f manifests/definition.yaml
    - at: 20s
      say: You create a Website with two replicas.
      ask:
        question: How many Pods will be created?
        choices:
          - text: Two
            say: No controller watches Websites, so the replicas field has no effect.
          - text: None
            right: true
            say: The API server stores the desired state, but no controller reconciles it.
      kubectl: apply -f manifests/blog.yaml
    - at: 30s
      say: For comparison, you create a Deployment, which has a controller.
      kubectl: create deployment shop --image=nginx:1.27 --replicas=2
    - at: 40s
      say: The API server still validates Websites against the schema in the CRD.
      kubectl: patch website blog --type=merge -p '{"spec":{"replicas":9}}'
      refused: less than or equal to 5
    - at: 1m
      say: You delete the CRD and then recreate it.
      ask:
        question: Does the Website blog still exist afterward?
        choices:
          - text: Yes, it is a separate object
            say: A custom resource cannot exist without its CRD.
          - text: No, it is deleted with the CRD
            right: true
            say: Deleting a CRD deletes all of its custom resources, in every namespace.
      kubectl: delete -f manifests/definition.yaml
    - at: 1m10s
      kubectl: apply -f manifests/definition.yaml
    - at: 1m20s
      kubectl: get website blog
      refused: not found
  expect:
    - eventually:
        get: crd/websites.example.com
        where:
          status.conditions[Established].status: "True"
      say: the CRD is Established
    - never:
        get: pods
        selector: app!=shop
      say: no Pod is ever created for the Website
