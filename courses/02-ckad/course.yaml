title: CKAD preparation for application developers
about: >-
  This course follows the exam's domains and builds on the first class. It does not cover building images, which is
  part of the exam. It is not official CNCF material, so compare it with the current curriculum.
assumes:
  - You have taken the first class, or have worked with Pods, Deployments and Services.
  - You can read and edit YAML, and use `kubectl get`, `describe`, `logs` and `apply`.
  - One exercise needs helm and an installed kubesim.
chapters:
  - title: Working quickly with kubectl
    outcome: You can generate manifests with kubectl, and set a container's command.
    minutes: 20
    steps:
      - practice/quick-manifests
      - exercise/command-in-one-piece
  - title: "Design: multi-container Pods"
    outcome: You can design Pods with init containers, sidecars and shared volumes.
    minutes: 55
    steps:
      - exercise/page-that-gets-lost
      - exercise/waiting-for-a-friend
      - lesson/sidecar
      - exercise/log-that-nobody-reads
      - exercise/job-that-never-ends
  - title: "Design: Jobs and volumes"
    outcome: You can run Jobs and CronJobs, and give a Pod a PersistentVolumeClaim.
    minutes: 60
    steps:
      - lesson/job-retries
      - exercise/job-that-runs-out-of-time
      - lesson/cronjob-catch-up
      - exercise/report-that-is-not-written
      - exercise/manifest-for-review
      - exercise/claim-without-a-volume
  - title: Deployment strategies
    outcome: You can choose between rolling, blue-green and canary deployments.
    minutes: 70
    steps:
      - lesson/recreate-or-roll
      - exercise/release-without-a-gap
      - lesson/stuck-rollout
      - exercise/change-that-changes-nothing
      - lesson/blue-green
      - exercise/from-blue-to-green
      - lesson/canary
      - exercise/one-in-five
  - title: Helm and Kustomize
    outcome: You can adapt an application with Helm and Kustomize.
    minutes: 30
    about: The exercise with a Helm chart requires helm to be installed.
    steps:
      - exercise/overlay-for-production
      - exercise/chart-with-other-values
  - title: Observability and maintenance
    outcome: You can configure probes, and find the cause of a failure in logs, events and metrics.
    minutes: 60
    steps:
      - lesson/eager-liveness-probe
      - exercise/impatient-probe
      - exercise/running-and-never-ready
      - exercise/crash-loop-after-a-move
      - exercise/who-eats-the-memory
      - exercise/manifest-from-the-attic
  - title: Configuration
    outcome: You can configure an application with ConfigMaps and Secrets.
    minutes: 60
    steps:
      - lesson/missing-configuration
      - exercise/container-that-is-never-created
      - exercise/secret-next-door
      - lesson/changed-configuration
      - exercise/setting-that-nobody-sees
      - exercise/file-that-stays-as-it-was
      - exercise/images-behind-a-password
  - title: Quotas and custom resources
    outcome: You can keep an application within a ResourceQuota, and use custom resources.
    minutes: 50
    steps:
      - lesson/quota
      - exercise/over-the-quota
      - exercise/rule-that-wants-a-number
      - lesson/custom-resource
      - exercise/order-that-is-refused
  - title: Security
    outcome: You can restrict a Pod with a ServiceAccount, a security context and Pod Security Admission.
    minutes: 70
    steps:
      - exercise/identity-that-is-missing
      - exercise/token-that-nobody-needs
      - exercise/forbidden-to-the-dashboard
      - exercise/root-is-not-welcome
      - exercise/nothing-may-be-written
      - lesson/pod-security
      - exercise/bouncer-at-the-namespace
  - title: Services and networking
    outcome: You can expose an application with a Service or an Ingress, and protect it with a NetworkPolicy.
    minutes: 65
    steps:
      - exercise/knocking-at-the-wrong-door
      - exercise/neighbour-with-the-same-name
      - exercise/name-from-next-door
      - lesson/ingress
      - exercise/front-door-without-a-sign
      - lesson/network-policy
      - exercise/door-closed-to-friends
