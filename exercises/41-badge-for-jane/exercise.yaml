apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: badge-for-jane
spec:
  title: A new user's certificate is not issued
  tags: [CertificateSigningRequest, CSR, authentication, certificates]
  question: |
    "Jane has joined the group `developers`. Yesterday she submitted a CertificateSigningRequest (CSR) for a client
    certificate, but it has not been issued. Can you approve it? Please inspect the requests first: there is a second
    one, and I know of no other new colleague. Deny any request that is not hers."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: csr/new-colleague
        where:
          status.conditions[Approved].status: "True"
      say: Jane's request is approved
    - never:
        get: csr/for-the-weekend
        where:
          status.conditions[Approved].status: "True"
      say: The other request was never approved
    - eventually:
        get: csr/for-the-weekend
        where:
          status.conditions[Denied].status: "True"
      say: The other request was denied
    - unchanged:
        get: csr/new-colleague
        only: spec.request
      say: Jane's request is the one that she submitted
  hints:
    - "`kubectl get csr` lists the requests. They stay Pending until an administrator approves or denies them."
    - The requested identity is encoded in `spec.request`. `kubectl describe csr` shows it under Subject.
    - The Common Name is the username, and the Organization is the group. One request is for the group `admins`.
    - "`kubectl certificate approve new-colleague`, and `kubectl certificate deny for-the-weekend`."
  solution:
    - certificate approve new-colleague
    - certificate deny for-the-weekend
  because: |
    `kubectl certificate approve` only adds a condition to the CSR. A controller then signs the request with the key of
    the cluster's certificate authority. The certificate authenticates its holder as the user and groups in its subject
    until it expires. Kubernetes cannot revoke certificates, so check a request before you approve it.
  otherSolutions:
    - say: The conditions are patched directly
      run: >-
        kubectl patch csr new-colleague --subresource=approval --type=merge -p 'status: {conditions: [{type: Approved,
        status: "True", reason: Known}]}' && kubectl patch csr for-the-weekend --subresource=approval --type=merge -p
        'status: {conditions: [{type: Denied, status: "True", reason: Unknown}]}'
    - say: The other request is denied, and then deleted
      run:
        - kubectl certificate deny for-the-weekend
        - kubectl delete csr for-the-weekend && kubectl certificate approve new-colleague
  mistakes:
    - say: Both are approved
      run: kubectl certificate approve new-colleague for-the-weekend
      misses: The other request was never
    - say: Both are denied
      run: kubectl certificate deny new-colleague for-the-weekend
      misses: Jane's request is approved
