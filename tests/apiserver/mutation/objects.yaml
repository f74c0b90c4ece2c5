# A valid object of every kind that accepts writes. Each gets the name `it` unless it has one.
parts:
  - &web {matchLabels: {app: web}}
  - &condition {type: Ready, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-02T03:04:05Z"}
  - &pod
    initContainers: [{name: side, image: busybox, restartPolicy: Always}]
    containers:
      - name: web
        image: nginx
        ports: [{name: http, containerPort: 80}]
        env: [{name: ME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        resources: {requests: {cpu: 100m}, limits: {memory: 64Mi}}
        readinessProbe: {httpGet: {port: http}}
        volumeMounts: [{name: data, mountPath: /data}]
    volumes: [{name: data, emptyDir: {}}]
  - &template {metadata: {labels: {app: web}}, spec: *pod}
  - &job {completions: 2, completionMode: Indexed, template: {spec: {<<: *pod, restartPolicy: Never}}}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &rules [{apiGroups: [""], resources: [pods], verbs: [get]}]
  - &subjects [{kind: ServiceAccount, name: robot, namespace: default}, {kind: User, name: ada}]
  - &matched [{apiGroups: [other.example], apiVersions: [v1], operations: [CREATE], resources: [things]}]
  - &webhooks
    - name: check.shop.example
      admissionReviewVersions: [v1]
      sideEffects: None
      failurePolicy: Ignore
      clientConfig: {service: {namespace: default, name: check}}
      rules: *matched
      matchConditions: [{name: always, expression: "true"}]
  - &devices {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu}}]}}
  - &access {resourceAttributes: {namespace: default, verb: get, resource: pods}}
  - &target {apiVersion: apps/v1, kind: Deployment, name: web}
definition:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: widgets.shop.example}
  spec: &definition
    group: shop.example
    scope: Namespaced
    names: {kind: Widget, plural: widgets}
    versions:
      - &version
        name: v1
        served: true
        storage: true
        subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
        additionalPrinterColumns: [{name: Replicas, type: integer, jsonPath: .spec.replicas}]
        selectableFields: [{jsonPath: .spec.colour}]
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                x-kubernetes-validations: [{rule: "self.replicas < 100"}]
                properties:
                  replicas: {type: integer, default: 1, minimum: 0}
                  colour: {type: string, enum: [red, blue]}
                  since: {type: string, format: date-time, nullable: true}
                  size: {x-kubernetes-int-or-string: true}
                  tags: {type: array, items: {type: string, pattern: "^[a-z]*$"}, x-kubernetes-list-type: set}
                  limits: {type: object, additionalProperties: {type: number}}
                  free: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  child: {type: object, x-kubernetes-embedded-resource: true, x-kubernetes-preserve-unknown-fields: true}
                  ports:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [port]
                    items: {type: object, required: [port], properties: {port: {type: integer}, name: {type: string}}}
              status: {type: object, properties: {replicas: {type: integer}}}
      - {<<: *version, name: v2, storage: false}
objects:
  - &widget
    apiVersion: shop.example/v1
    kind: Widget
    spec:
      replicas: 2
      colour: red
      since: "2020-01-02T03:04:05Z"
      size: 50%
      tags: [a, b]
      limits: {weight: 1.5}
      free: {any: [{thing: 1}]}
      child: {apiVersion: v1, kind: ConfigMap, metadata: {name: child, labels: {app: web}}}
      ports: [{port: 80, name: http}]
    status: {replicas: 1}
  - {<<: *widget, apiVersion: shop.example/v2}
  - {apiVersion: v1, kind: Binding, target: {kind: Node, name: node-1}}
  - {apiVersion: v1, kind: ConfigMap, data: {colour: blue}, binaryData: {logo: YWJj}}
  - {apiVersion: v1, kind: Endpoints, subsets: [{addresses: [{ip: 192.0.2.7}], ports: [{port: 80}]}]}
  - {apiVersion: v1, kind: Event, involvedObject: {kind: Pod, namespace: default, name: web}, reason: Started, type: Normal}
  - {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: Container, min: {cpu: 50m}, max: {cpu: "1"}}]}}
  - {apiVersion: v1, kind: Namespace, status: {phase: Active, conditions: [*condition]}}
  - apiVersion: v1
    kind: Node
    spec: {podCIDR: 10.244.0.0/24, taints: [{key: team, effect: NoSchedule}]}
    status: {capacity: {cpu: "2"}, addresses: [{type: InternalIP, address: 192.0.2.9}], conditions: [*condition]}
  - {apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim, status: {phase: Bound, capacity: {storage: 1Gi}}}
  - apiVersion: v1
    kind: PersistentVolume
    spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /srv}}
    status: {phase: Available}
  - apiVersion: v1
    kind: Pod
    spec: *pod
    status:
      phase: Running
      podIPs: [{ip: 10.244.0.2}]
      conditions: [*condition]
      containerStatuses: [{name: web, image: nginx, ready: true, restartCount: 1, state: {running: {}}, resources: {}}]
  - {apiVersion: v1, kind: PodTemplate, template: *template}
  - {apiVersion: v1, kind: ReplicationController, spec: {template: *template}, status: {replicas: 1}}
  - {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: "9"}}, status: {hard: {pods: "9"}, used: {pods: "1"}}}
  - {apiVersion: v1, kind: Secret, data: {word: c2VzYW1l}, stringData: {user: ada}}
  - {apiVersion: v1, kind: ServiceAccount, imagePullSecrets: [{name: keys}]}
  - apiVersion: v1
    kind: Service
    spec: {type: LoadBalancer, selector: {app: web}, ports: [{name: http, port: 80}]}
    status: {loadBalancer: {ingress: [{ip: 192.0.2.8}]}}
  - {apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {spec: {}}}
  - {apiVersion: apps/v1, kind: DaemonSet, spec: {selector: *web, template: *template}, status: {numberReady: 0}}
  - {apiVersion: apps/v1, kind: Deployment, spec: {selector: *web, template: *template}, status: {conditions: [*condition]}}
  - {apiVersion: apps/v1, kind: ReplicaSet, spec: {selector: *web, template: *template}, status: {replicas: 1}}
  - apiVersion: apps/v1
    kind: StatefulSet
    spec: {selector: *web, template: *template, volumeClaimTemplates: [{metadata: {name: store}, spec: *claim}]}
    status: {replicas: 1}
  - {apiVersion: batch/v1, kind: CronJob, spec: {schedule: "@hourly", jobTemplate: {spec: *job}}, status: {active: [{name: a}]}}
  - {apiVersion: batch/v1, kind: Job, spec: *job, status: {active: 1, startTime: "2020-01-02T03:04:05Z", conditions: [*condition]}}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    spec:
      scaleTargetRef: *target
      maxReplicas: 5
      metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}]
      behavior: {scaleDown: {policies: [{type: Pods, value: 1, periodSeconds: 60}]}}
    status: {desiredReplicas: 1, currentMetrics: [{type: Resource, resource: {name: cpu, current: {averageUtilization: 5}}}]}
  - apiVersion: autoscaling/v1
    kind: HorizontalPodAutoscaler
    spec: {scaleTargetRef: *target, maxReplicas: 5, targetCPUUtilizationPercentage: 60}
    status: {desiredReplicas: 1}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {minAvailable: 1, selector: *web}, status: {conditions: [*condition]}}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 1000}
  - {apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {holderIdentity: me, renewTime: "2020-01-02T03:04:05.000000Z"}}
  - {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{addresses: [192.0.2.7]}], ports: [{port: 80}]}
  - apiVersion: events.k8s.io/v1
    kind: Event
    regarding: {kind: Pod, namespace: default, name: web}
    eventTime: "2020-01-02T03:04:05.000000Z"
    reportingController: shop.example/test
    reportingInstance: test
    action: Start
    reason: Started
    type: Normal
  - {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: shop.example/ingress}}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    spec: {rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}
    status: {loadBalancer: {ingress: [{ip: 192.0.2.8}]}}
  - {apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: 192.0.2.8}, spec: {parentRef: {resource: services, name: web}}}
  - apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    spec: {podSelector: *web, ingress: [{from: [{ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: 80}]}]}
  - {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: {cidrs: [192.0.2.0/24]}, status: {conditions: [*condition]}}
  - {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: runc, overhead: {podFixed: {cpu: 10m}}}
  - {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {attachRequired: false}}
  - {apiVersion: storage.k8s.io/v1, kind: CSINode, spec: {drivers: [{name: disks.example, nodeID: one}]}, status: {}}
  - {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, storageClassName: slow, capacity: 1Gi, nodeTopology: *web}
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: disks.example/slow}
  - apiVersion: storage.k8s.io/v1
    kind: VolumeAttachment
    spec: {attacher: disks.example, nodeName: node-1, source: {persistentVolumeName: one}}
    status: {attached: true}
  - {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: disks.example, parameters: {speed: low}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, spec: {selectors: [{cel: {expression: "true"}}]}}
  - apiVersion: resource.k8s.io/v1
    kind: DeviceTaintRule
    spec: {deviceSelector: {driver: gpu.example, pool: one, device: gpu}, taint: {key: broken, effect: NoSchedule}}
    status: {conditions: [*condition]}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, spec: *devices, status: {allocation: {devices: {}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, spec: {spec: *devices}}
  - apiVersion: resource.k8s.io/v1
    kind: ResourceSlice
    spec: {driver: gpu.example, nodeName: node-1, pool: {name: one, resourceSliceCount: 1}, devices: [{name: gpu}]}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, subjects: *subjects, roleRef: {kind: ClusterRole, name: view}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, rules: *rules, aggregationRule: {clusterRoleSelectors: [*web]}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, subjects: *subjects, roleRef: {kind: Role, name: view}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, rules: *rules}
  - apiVersion: certificates.k8s.io/v1
    kind: CertificateSigningRequest
    spec: {signerName: kubernetes.io/kube-apiserver-client, usages: [client auth], request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTk1FRUNBUUF3RGpFTU1Bb0dBMVVFQXd3RFlXUmhNQ293QlFZREsyVndBeUVBQlQzOVZTdHg0bVZ6NDRHVgoyZnNrL28wSXpvanhSMCtmZFF0Vmh5Z2VBUm1nQURBRkJnTXJaWEFEUVFBcytFQXp0d2VKTTVLMFlZWHpib29PCkJKMkhqbFcybzV4Y3B2UzVRMWdBRzdOcXlwTWZFbmxlTFdVWEtVK3JQOWJTT2tkK3BqTkdhUHFZU2pwNzVLZ00KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==}
    status: {conditions: [{type: Approved, status: "True"}]}
  - {apiVersion: certificates.k8s.io/v1, kind: ClusterTrustBundle, spec: {trustBundle: "-----BEGIN CERTIFICATE-----\nMIHqMIGdoAMCAQICEADPGw+hpJ+cgBWO8V+nFaMwBQYDK2VwMA0xCzAJBgNVBAMM\nAmNhMB4XDTIwMDEwMTAwMDAwMFoXDTIwMTIzMTAwMDAwMFowDTELMAkGA1UEAwwC\nY2EwKjAFBgMrZXADIQC6g9Nb1zxcPhdwKCA5phvBfafTrk685UBNPEei6ypG/qMT\nMBEwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXADQQClysq9j1ufUyx4QAY7w6zLOTso\nkO1lpAqk/mSySLDLwKg50UnhlGGnQAyT6Uv5upBwKsuuiU9SMdRg0JDPK0gN\n-----END CERTIFICATE-----\n"}}
  - apiVersion: certificates.k8s.io/v1
    kind: PodCertificateRequest
    spec: {signerName: example.com/a, podName: a0, podUID: a, serviceAccountName: a0, serviceAccountUID: a, nodeName: a0, nodeUID: a, stubPKCS10Request: MIGqMF4CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAOrhyHk7VZfEs/SQ52rDEXLEOWkPjuFBQruFGmH5pJ8OoB8wHQYJKoZIhvcNAQkOMRAwDjAMBgNVHREEBTADggFhMAUGAytlcANBAOchs/JMTu4XhGs9AH25CnSEiYbXMOHpAsuxbvGwrU0sGk8QHDdPqnC8K+EB+2aEgD/pGfjT4dPDJN6jqlRmNA0=}
    status: {conditions: [{<<: *condition, type: Denied}]}
  - apiVersion: storagemigration.k8s.io/v1
    kind: StorageVersionMigration
    spec: {resource: {group: apps, resource: deployments}}
    status: {resourceVersion: "5", conditions: [*condition]}
  - {apiVersion: authentication.k8s.io/v1, kind: SelfSubjectReview}
  - {apiVersion: authentication.k8s.io/v1, kind: TokenReview, spec: {token: a.b.c, audiences: [web]}}
  - {apiVersion: authorization.k8s.io/v1, kind: LocalSubjectAccessReview, metadata: {}, spec: {<<: *access, user: ada}}
  - {apiVersion: authorization.k8s.io/v1, kind: SelfSubjectAccessReview, metadata: {}, spec: *access}
  - {apiVersion: authorization.k8s.io/v1, kind: SelfSubjectRulesReview, spec: {namespace: default}}
  - {apiVersion: authorization.k8s.io/v1, kind: SubjectAccessReview, metadata: {}, spec: {<<: *access, user: ada, extra: {a: [b]}}}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, webhooks: *webhooks}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, webhooks: *webhooks}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: MutatingAdmissionPolicy
    spec:
      matchConstraints: {resourceRules: *matched}
      reinvocationPolicy: Never
      mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/a'}]"}}]
  - {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, spec: {policyName: one}}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    spec: {matchConstraints: {resourceRules: *matched}, variables: [{name: a, expression: "1"}], validations: [{expression: "true"}]}
    status: {conditions: [*condition]}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, spec: {policyName: one, validationActions: [Deny]}}
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: gadgets.shop.example}
    spec: {<<: *definition, names: {kind: Gadget, plural: gadgets}}
    status: {storedVersions: [v1], acceptedNames: {kind: Gadget, plural: gadgets}, conditions: [*condition]}
  - apiVersion: apiregistration.k8s.io/v1
    kind: APIService
    metadata: {name: v1.other.example}
    spec: {group: other.example, version: v1, groupPriorityMinimum: 100, versionPriority: 10, service: {namespace: default, name: api}}
    status: {conditions: [*condition]}
  - apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: FlowSchema
    spec:
      priorityLevelConfiguration: {name: workload-low}
      rules: [{subjects: [{kind: User, user: {name: ada}}], nonResourceRules: [{verbs: [get], nonResourceURLs: [/healthz]}]}]
    status: {conditions: [*condition]}
  - apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: PriorityLevelConfiguration
    spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {queues: 8, handSize: 2}}}}
    status: {conditions: [*condition]}
# The bodies of subresources that are a separate kind.
subresources:
  scale: {apiVersion: autoscaling/v1, kind: Scale, spec: {replicas: 3}}
  binding: {apiVersion: v1, kind: Binding, target: {kind: Node, name: node-1}}
  eviction: {apiVersion: policy/v1, kind: Eviction, deleteOptions: {gracePeriodSeconds: 5, dryRun: [All]}}
  token: {apiVersion: authentication.k8s.io/v1, kind: TokenRequest, spec: {audiences: [web], expirationSeconds: 600}}
