apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: rollout-steps}
spec:
  title: The steps of a rollout
  cluster: {nodes: 1}
  until: 40s
  steps:
    - kubectl: create deployment web --image=nginx:1.27 --replicas=2
      stops:
        - see: request deployment
          figure: request
          title: A request
          say: The user creates a Deployment.
          ask:
            question: Which stage checks the user's permissions?
            choices:
              - {text: Authentication, mark: authentication}
              - {text: Authorization, mark: authorization, right: true}
    - at: 10s
      kubectl: set image deployment/web nginx=nginx:1.28
      stops:
        - figure: cluster
          title: A new image
          say: The Pod template changes.
          ask:
            question: What does the Deployment controller do?
            decide: deployment-controller
            skip: 1
            all: true
    - at: 30s
      kubectl: delete pods -l app=web
      byName: true
      stops:
        - see: deleted pod
          all: true
          title: Deletion
          say: The user deletes both Pods.
        - see: created pod
          all: true
          title: Replacement
          say: The ReplicaSet controller creates two Pods.
