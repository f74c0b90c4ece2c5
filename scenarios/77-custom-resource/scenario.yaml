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
      kubectl: apply -f manifests/blog.yaml
      refused: Website
      stops:
        - see: output
          show: [website/blog]
          mark: website/blog
          output: true
          title: An unknown kind
          say: >-
            Every object has a **kind**, such as Pod. You try to create a Website, but the API server has no such kind.
    - at: 10s
      kubectl: apply -f manifests/definition.yaml
      stops:
        - see: output
          after: 2s
          show: [website/blog, crd/websites.example.com]
          mark: crd/websites.example.com
          title: A new kind
          say: You create a **CRD**, a CustomResourceDefinition. It adds the kind Website to the API.
          note: No component is changed or restarted.
    - at: 20s
      kubectl: apply -f manifests/blog.yaml
      stops:
        - see: output
          mark: website/blog
          title: A custom resource
          say: >-
            Now the API server stores the Website, a **custom resource**. Its **desired state** is two replicas, or
            copies of a Pod.
          ask:
            question: How many Pods will be created?
            choices:
              - text: Two
                say: No controller watches Websites, so the replicas field has no effect.
              - text: None
                right: true
                say: The API server stores the desired state, but no controller reconciles it.
        - after: 8s
          mark: node/*
          title: No Pods
          say: >-
            The node stays empty. A **controller** is a program that makes the cluster match a desired state, and
            Websites have none.
    - at: 30s
      kubectl: create deployment shop --image=nginx:1.27 --replicas=2
      stops:
        - see: replicaset.scale-up
          after: 1s
          show: [website/blog, crd/websites.example.com, deployment/shop]
          mark: deployment/shop
          title: A kind with a controller
          say: >-
            For comparison, you create a Deployment with {desired} replicas. Built-in controllers, in the controller
            manager, create its Pods at once.
    - at: 40s
      kubectl: patch website blog --type=merge -p '{"spec":{"replicas":9}}'
      refused: less than or equal to 5
      stops:
        - see: output
          mark: crd/websites.example.com
          output: true
          title: Validation still works
          say: >-
            You ask for 9 replicas, but the CRD's **schema**, its rules for each field, allows at most 5. The API server
            rejects the change.
    - at: 1m
      kubectl: delete -f manifests/definition.yaml
      stops:
        - see: deleted crd
          mark: crd/websites.example.com
          title: Deleting the CRD
          say: You delete the CRD, and will create it again a moment later.
          ask:
            question: Does the Website blog still exist afterward?
            choices:
              - text: Yes, it is a separate object
                say: A custom resource cannot exist without its CRD.
              - text: No, it is deleted with the CRD
                right: true
                say: Deleting a CRD deletes all of its custom resources, in every namespace.
        - see: deletion.finalized
          after: 2s
          mark: website/blog
          title: The Website is deleted too
          say: Deleting a CRD deletes all of its custom resources, without asking for confirmation.
    - at: 1m10s
      kubectl: apply -f manifests/definition.yaml
      stops: []
    - at: 1m20s
      kubectl: get website blog
      refused: not found
      stops:
        - see: output
          mark: website/blog
          output: true
          title: Only the kind returns
          say: >-
            The CRD exists again, but the Website does not. A CRD only lets the API server store and validate objects.
          note: To act on them, you also need a controller. A CRD with its controller is called an **operator**.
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
