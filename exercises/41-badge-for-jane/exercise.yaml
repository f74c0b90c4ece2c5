apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: badge-for-jane
spec:
  title: A certificate that is not issued
  question: |
    "Jane is new in the team `developers`. Yesterday she asked the cluster for a certificate, and she still has none.
    Can you let her in? Look closely before you sign anything, please: there is a second request, and I know of no other
    new colleague. Deny any request that is not hers."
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
      say: Jane gets her certificate
    - never:
        get: csr/for-the-weekend
        where:
          status.conditions[Approved].status: "True"
      say: The other request was never approved
    - eventually:
        get: csr/for-the-weekend
        where:
          status.conditions[Denied].status: "True"
      say: It has got an answer, too
  hints:
    - "`kubectl get csr` lists the requests. Their condition is Pending until a person decides."
    - What a request asks for stands in `spec.request`. `kubectl get csr NAME -o jsonpath='{.spec.request}' | base64 -d |
      openssl req -noout -subject` shows it.
    - CN is the name of the user, and O the group. One request is for the group `admins`.
    - "`kubectl certificate approve new-colleague`, and `kubectl certificate deny for-the-weekend`."
  solution:
    - certificate approve new-colleague
    - certificate deny for-the-weekend
  because: |
    `kubectl certificate approve` writes only a condition. Then a controller signs the request with the key of the
    cluster, and whoever has the certificate is the user and the groups that stand in it, until it expires. A certificate
    cannot be taken back, so the decision is made before.
  otherSolutions:
    - say: The conditions are written by hand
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
      misses: The other request
    - say: Both are denied
      run: kubectl certificate deny new-colleague for-the-weekend
      misses: Jane gets
