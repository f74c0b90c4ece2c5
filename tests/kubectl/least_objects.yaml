# By kind: the least that the server takes, and a few shapes that chance would hardly find. `random_objects.py` grows them.
ConfigMap: [{}]
Secret: [{}]
ServiceAccount: [{}]
Namespace: [{}]
Node: [{status: {capacity: {cpu: "2", memory: 4Gi, pods: "9", hugepages-2Mi: "0", example.com/gpu: "1"}}}]
Event: [{involvedObject: {kind: Pod, name: a0, namespace: default}}]
Pod:
  - spec: {containers: &containers [{name: a, image: a}]}
  - spec:
      nodeName: a0
      tolerations: [{operator: Exists}, {key: a, value: b, effect: NoExecute, tolerationSeconds: 0}]
      topologySpreadConstraints: [{topologyKey: b, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}, {topologyKey: a, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway}]
      volumes:
        - {name: a, persistentVolumeClaim: {claimName: a0}}
        - {name: b, downwardAPI: {items: [{path: a, fieldRef: {fieldPath: metadata.labels}}]}}
        - name: c
          ephemeral:
            volumeClaimTemplate:
              metadata: {labels: {a: b, c: d}}
              spec: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      containers: &rich
        - name: a
          image: a
          ports: [{containerPort: 80, name: http}, {containerPort: 81}]
          resources: {requests: {cpu: 250m, memory: 100M}, limits: {memory: 1Gi}}
          livenessProbe: {httpGet: {port: http, path: "a b?c=d"}}
          readinessProbe: {exec: {command: [a, b]}}
          startupProbe: {grpc: {port: 1}}
          envFrom: [{secretRef: {name: a}}, {configMapRef: {name: bb}, prefix: P}]
          env:
            - {name: A, value: "a\nb"}
            - {name: B, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: C, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: D, valueFrom: {resourceFieldRef: {resource: requests.memory, divisor: 1Mi}}}
            - {name: E, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
            - {name: F, valueFrom: {secretKeyRef: {name: a, key: b}}}
            - {name: G, valueFrom: {configMapKeyRef: {name: a, key: b}}}
PodTemplate: [{template: &template {metadata: {labels: {a: a}}, spec: {containers: *containers}}}]
ReplicationController: [{spec: {template: *template}}]
Deployment: [&workload {spec: {selector: &selector {matchLabels: {a: a}}, template: *template}}]
ReplicaSet: [*workload]
DaemonSet: [*workload]
StatefulSet: [{spec: {selector: *selector, template: *template, volumeClaimTemplates: [{metadata: {name: d}, spec: *claim}]}}]
ControllerRevision: [{revision: 1, data: {a: [1.5, null, [a, {b: true}]], podCIDRs: 1, myURLPath: {}, x-y: "", IPs: a}}]
Job: [&job {spec: {template: {spec: {restartPolicy: Never, containers: *rich}}}}]
CronJob: [{spec: {schedule: "* * * * *", jobTemplate: *job}}]
HorizontalPodAutoscaler:
  - spec:
      maxReplicas: 300
      scaleTargetRef: &target {apiVersion: apps/v1, kind: Deployment, name: a0}
      metrics:
        - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}
        - {type: ContainerResource, containerResource: {name: cpu, container: a, target: &average {type: AverageValue, averageValue: 1}}}
        - {type: Pods, pods: {metric: {name: a}, target: *average}}
        - {type: External, external: {metric: {name: a}, target: *average}}
        - {type: Object, object: {metric: {name: a}, describedObject: *target, target: {type: Value, value: 1k}}}
PodDisruptionBudget: [{spec: {}}]
PriorityClass: [{value: 1}]
Lease: [{spec: {}}]
Service: [{spec: {ports: [{port: 80}]}}, {spec: {type: LoadBalancer, ports: [{port: 80, name: a}, {port: 81, name: b}]}}]
Endpoints: [{subsets: [{addresses: [{ip: 10.244.0.1}]}]}]
EndpointSlice:
  - metadata: {labels: {kubernetes.io/service-name: a0}}
    addressType: IPv4
    ports: [{port: 80}]
    endpoints: [{addresses: [10.244.0.1]}, {addresses: [10.244.0.2]}]
IngressClass: [{spec: {controller: example.com/a}}]
Ingress:
  - spec: {rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: a0, port: {number: 80}}}}]}}]}
  - spec: {defaultBackend: {service: {name: none, port: {name: a}}}}
NetworkPolicy: [{spec: {podSelector: {}}}, {spec: {ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}, {}], egress: [{ports: [{port: 1, endPort: 2}]}]}}]
IPAddress: [{metadata: {name: "10.96.9.{}"}, spec: {parentRef: {resource: a, name: a}}}]
ServiceCIDR: [{spec: {cidrs: [10.200.0.0/24]}}]
PersistentVolumeClaim: [{spec: *claim}]
PersistentVolume:
  - spec: &volume {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /a}}
  - spec:
      <<: *volume
      hostPath: null
      csi: {driver: a, volumeHandle: a, volumeAttributes: {a: b, c: d}}
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}, {key: b, operator: In, values: [a, b]}]}]}}
StorageClass: [{provisioner: a}]
VolumeAttributesClass: [{driverName: a, parameters: {a: a}}]
VolumeAttachment: [{spec: {attacher: a, nodeName: a0, source: {persistentVolumeName: a0}}}]
CSIDriver: [{spec: {}}]
CSINode: [{spec: {drivers: []}}]
CSIStorageCapacity: [{storageClassName: a}]
RuntimeClass: [{handler: a}]
DeviceClass: [{spec: {}}]
DeviceTaintRule: [{spec: {taint: {key: a, effect: NoSchedule}}}]
ResourceClaim: [{spec: {}}]
ResourceClaimTemplate: [{spec: {spec: {}}}]
ResourceSlice: [{spec: {driver: a.example.com, nodeName: a0, pool: {name: a, resourceSliceCount: 1}}}]
Role: [&role {rules: [{apiGroups: ["", apps], resources: [pods, pods/log], verbs: [get]}]}]
ClusterRole: [*role]
RoleBinding: [&binding {roleRef: {kind: ClusterRole, name: a0}, subjects: [{kind: User, name: a}]}]
ClusterRoleBinding: [*binding]
ClusterTrustBundle: [{spec: {trustBundle: "-----BEGIN CERTIFICATE-----\nMIHqMIGdoAMCAQICEADPGw+hpJ+cgBWO8V+nFaMwBQYDK2VwMA0xCzAJBgNVBAMM\nAmNhMB4XDTIwMDEwMTAwMDAwMFoXDTIwMTIzMTAwMDAwMFowDTELMAkGA1UEAwwC\nY2EwKjAFBgMrZXADIQC6g9Nb1zxcPhdwKCA5phvBfafTrk685UBNPEei6ypG/qMT\nMBEwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXADQQClysq9j1ufUyx4QAY7w6zLOTso\nkO1lpAqk/mSySLDLwKg50UnhlGGnQAyT6Uv5upBwKsuuiU9SMdRg0JDPK0gN\n-----END CERTIFICATE-----\n"}}]
PodCertificateRequest: [{spec: {signerName: example.com/a, podName: a0, podUID: a, serviceAccountName: a0, serviceAccountUID: a, nodeName: a0, nodeUID: a, stubPKCS10Request: MIGqMF4CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAOrhyHk7VZfEs/SQ52rDEXLEOWkPjuFBQruFGmH5pJ8OoB8wHQYJKoZIhvcNAQkOMRAwDjAMBgNVHREEBTADggFhMAUGAytlcANBAOchs/JMTu4XhGs9AH25CnSEiYbXMOHpAsuxbvGwrU0sGk8QHDdPqnC8K+EB+2aEgD/pGfjT4dPDJN6jqlRmNA0=}}]
StorageVersionMigration: [{spec: {resource: {resource: secrets}}}]
CertificateSigningRequest: [{spec: {signerName: example.com/a, usages: [client auth], request: REQUEST}}]
MutatingWebhookConfiguration: [{}]
ValidatingWebhookConfiguration: [{}]
ValidatingAdmissionPolicy:
  - spec:
      matchConstraints: &nothing {resourceRules: [{apiGroups: [a], apiVersions: [v1], operations: [CREATE], resources: [a]}]}
      validations: [{expression: "true"}]
MutatingAdmissionPolicy:
  - spec: {matchConstraints: *nothing, reinvocationPolicy: Never, mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{ }"}}]}
ValidatingAdmissionPolicyBinding: [{spec: {policyName: none, validationActions: [Audit]}}]
MutatingAdmissionPolicyBinding: [{spec: {policyName: none}}]
FlowSchema: [{spec: {priorityLevelConfiguration: {name: a}}}]
PriorityLevelConfiguration: [{spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}]
APIService: [{metadata: {name: "v1.s{}.example.com"}, spec: {group: "s{}.example.com", version: v1, groupPriorityMinimum: 1, versionPriority: 1}}]
CustomResourceDefinition:
  - metadata: {name: "widgets.g{}.example.com"}
    spec:
      group: g{}.example.com
      scope: Namespaced
      names: {plural: widgets, kind: Widget}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
# Last, since they would refuse the others.
LimitRange: [{spec: {limits: [{type: Container, max: {cpu: "8"}}]}}]
ResourceQuota: [{spec: {hard: {pods: "99"}, scopes: [NotTerminating]}}]
