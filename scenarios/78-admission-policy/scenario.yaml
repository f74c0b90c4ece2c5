apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: admission-policy
spec:
  title: ValidatingAdmissionPolicy and the scale subresource
  tags: [ValidatingAdmissionPolicy, admission control, CEL, subresource]
  about: |
    No Deployment should have more than three replicas. A ValidatingAdmissionPolicy states this rule in the Common
    Expression Language (CEL), and the API server evaluates it without a webhook. But the policy misses one kind of
    request.
  replayable: true
  cluster:
    nodes: 1
  until: 1m30s
  steps:
    - at: 0s
      open: apiserver
      kubectl:
        - apply -f manifests/policy.yaml
        - apply -f manifests/binding.yaml
      stops:
        - see: created validatingadmissionpolicy
          show: [validatingadmissionpolicy/modest, validatingadmissionpolicybinding/modest]
          title: A policy
          say: >-
            You create an **admission policy**, a rule that the API server checks requests against. This one allows a
            Deployment at most three replicas, but is not enforced yet.
          note: >-
            Its kind is ValidatingAdmissionPolicy. The rule is written in the Common Expression Language (CEL):
            `object.spec.replicas <= 3`.
        - see: created validatingadmissionpolicybinding
          title: A binding
          say: >-
            A policy has no effect without a **binding**. This one makes the API server deny requests that violate the
            rule.
    - at: 10s
      kubectl: create deployment web --image=nginx:1.27 --replicas=4
      refused: at most three replicas
      stops:
        - see: request deployment
          figure: request
          mark: authorization
          title: Four replicas
          say: >-
            An administrator creates a Deployment with four replicas. **Authorization**, the check of permissions,
            allows this user everything.
          ask:
            question: The administrator has all permissions. Is the request accepted?
            choices:
              - text: "Yes"
                say: Permissions control who can create Deployments, not what they may contain.
              - text: "No"
                right: true
                say: Policies are checked after authorization, and apply to every user.
        - mark: validating
          title: Denied
          say: The last stage, **validating admission**, checks the policy and refuses the request. Nothing is stored.
    - at: 20s
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
      stops:
        - see: request deployment
          mark: etcd
          title: Three replicas
          say: >-
            With three replicas, the Deployment passes every stage. The API server stores it in **etcd**, the cluster's
            database.
    - at: 40s
      kubectl: scale deployment/web --replicas=4
      stops:
        - see: request deployment
          mark: client
          title: Another way
          say: Now the administrator asks for four replicas with `kubectl scale`. This request has a different path.
          ask:
            question: The policy matches the creation and update of `deployments`. Does it block `kubectl scale`?
            choices:
              - text: "Yes"
                say: That request goes to deployments/scale, which the policy does not list.
              - text: "No"
                right: true
                say: That request goes to deployments/scale, which the policy does not list.
        - mark: check
          title: A subresource
          say: >-
            The path ends in `/scale`, a **subresource**: a separate address for one part of an object. The policy does
            not match it, so the change is stored.
    - at: 1m
      kubectl: >-
        patch validatingadmissionpolicy modest --type=json -p
        '[{"op":"add","path":"/spec/matchConstraints/resourceRules/0/resources/-","value":"deployments/scale"}]'
      stops:
        - see: request validatingadmissionpolicy
          mark: check
          title: The fix
          say: You add `deployments/scale` to the resources that the policy matches.
        - after: 5s
          figure: control-loop
          mark: pods
          title: Existing objects stay
          say: There are still {actual:#Pod}. A policy checks requests, and does not change what is already stored.
    - at: 1m10s
      kubectl: scale deployment/web --replicas=5
      refused: at most three replicas
      stops:
        - see: request deployment
          figure: request
          mark: validating
          title: Scaling is denied
          say: >-
            The next `kubectl scale`, to five replicas, is refused. A policy must list every resource and subresource
            that can change the field.
  expect:
    - inTheEnd:
        get: deployment/web
        where:
          status.availableReplicas: 4
      say: the Deployment keeps the four replicas that it got before the fix
