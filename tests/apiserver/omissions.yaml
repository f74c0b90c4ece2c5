# One example for each row of the table: the field that the warning names, then the kind and the object.
# The containers of a Pod default to one that sleeps.
- [spec.hostPID, Pod, {spec: {hostPID: true}}]
- [spec.setHostnameAsFQDN, Pod, {spec: {setHostnameAsFQDN: true, subdomain: shop}}]
- [spec.resourceClaims, Pod, {spec: {resourceClaims: [{name: gpu, resourceClaimName: absent}]}}]
- - spec.initContainers[0].volumeDevices
  - Pod
  - spec:
      initContainers: [{name: i, image: busybox, volumeDevices: [{name: v, devicePath: /dev/xvda}]}]
      volumes: [{name: v, persistentVolumeClaim: {claimName: raw}}]
- ["spec.volumes[0].csi", Pod, {spec: {volumes: [{name: v, csi: {driver: secrets-store.csi.k8s.io}}]}}]
- ["spec.volumes[0].nfs", Pod, {spec: {volumes: [{name: v, nfs: {server: nas, path: /}}]}}]
- - spec.volumes[0].projected.sources[0].clusterTrustBundle.signerName
  - Pod
  - spec:
      volumes:
        - {name: v, projected: {sources: [{clusterTrustBundle: {signerName: kubernetes.io/kube-apiserver-serving, path: ca}}]}}
- - spec.securityContext.seccompProfile.localhostProfile
  - Pod
  - spec: {securityContext: {seccompProfile: &profile {type: Localhost, localhostProfile: strict}}}
- [spec.securityContext.appArmorProfile.localhostProfile, Pod, {spec: {securityContext: {appArmorProfile: *profile}}}]
- - spec.containers[0].securityContext.seccompProfile.localhostProfile
  - Pod
  - spec: {containers: [{name: c, image: nginx, securityContext: {seccompProfile: *profile}}]}
- - spec.containers[0].securityContext.appArmorProfile.localhostProfile
  - Pod
  - spec: {containers: [{name: c, image: nginx, securityContext: {appArmorProfile: *profile}}]}
- - metadata.annotations[kubernetes.io/egress-bandwidth]
  - Pod
  - {metadata: {annotations: {kubernetes.io/egress-bandwidth: 1M}}, spec: {}}
- [handler, RuntimeClass, {handler: runsc}]
- - spec.fc
  - PersistentVolume
  - spec: {capacity: &size {storage: 1Gi}, accessModes: &modes [ReadWriteOnce], fc: {wwids: [a]}}
- [spec.nfs, PersistentVolume, {spec: {capacity: *size, accessModes: *modes, nfs: {server: nas, path: /}}}]
- [spec.csi, PersistentVolume, {spec: {capacity: *size, accessModes: *modes, csi: {driver: a.io, volumeHandle: a}}}]
- - spec.dataSource
  - PersistentVolumeClaim
  - spec: {accessModes: *modes, resources: {requests: *size}, dataSource: {kind: PersistentVolumeClaim, name: a}}
- - spec.volumes[0].ephemeral.volumeClaimTemplate.spec.dataSourceRef
  - Pod
  - spec:
      volumes:
        - name: v
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                resources: {requests: {storage: 1Gi}}
                dataSourceRef: {kind: PersistentVolumeClaim, name: original}
- [parameters, VolumeAttributesClass, {driverName: a.io, parameters: {iops: "9"}}]
- - metadata.annotations[nginx.ingress.kubernetes.io/canary]
  - Ingress
  - metadata: {annotations: {nginx.ingress.kubernetes.io/canary: "true", nginx.ingress.kubernetes.io/use-regex: "true"}}
    spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
- [data, ConfigMap, {metadata: {name: tcp-services, namespace: ingress-nginx}, data: {"6379": "default/redis:6379"}}]
- - data.Corefile
  - ConfigMap
  - metadata: {name: coredns, namespace: kube-system}
    data: {Corefile: ".:53 {\n health {\n }\n}\nconsul.local:53 {\n forward . 10.150.0.1\n}"}
- - metadata.annotations[metallb.io/address-pool]
  - Service
  - {metadata: {annotations: {metallb.io/address-pool: a}}, spec: {ports: [{port: 80}]}}
- [IPAddress, IPAddress, {metadata: {name: 10.96.0.77}, spec: {parentRef: {resource: services, name: a}}}]
- - spec.metrics[0].external.metric.selector
  - HorizontalPodAutoscaler
  - spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
      maxReplicas: 3
      metrics:
        - type: External
          external: {metric: {name: jobs, selector: {matchLabels: {queue: a}}}, target: {type: Value, value: "1"}}
- [ResourceClaim, ResourceClaim, {spec: &claim {devices: {requests: [{name: a, exactly: {deviceClassName: gpu}}]}}}]
- [ResourceClaimTemplate, ResourceClaimTemplate, {spec: {spec: *claim}}]
- - ResourceSlice
  - ResourceSlice
  - spec: {driver: a.io, nodeName: node-1, pool: {name: a, generation: 1, resourceSliceCount: 1}}
- [DeviceClass, DeviceClass, {spec: {}}]
- [DeviceTaintRule, DeviceTaintRule, {spec: {taint: {key: broken, effect: NoSchedule}}}]
- [StorageVersionMigration, StorageVersionMigration, {spec: {resource: {resource: secrets}}}]
- [spec.limited, PriorityLevelConfiguration, {spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}]
- - spec.conversion.webhook
  - CustomResourceDefinition
  - metadata: {name: vases.example.com}
    spec:
      group: example.com
      scope: Cluster
      names: {plural: vases, kind: Vase}
      versions:
        - {name: v1, served: true, storage: true, schema: &schema {openAPIV3Schema: {type: object}}}
        - {name: v2, served: true, storage: false, schema: *schema}
      conversion:
        strategy: Webhook
        webhook: {clientConfig: {service: {name: convert, namespace: default}}, conversionReviewVersions: [v1]}
- - spec.auditAnnotations
  - ValidatingAdmissionPolicy
  - spec:
      matchConstraints: {resourceRules: [{apiGroups: [a.io], apiVersions: [v1], operations: [CREATE], resources: [as]}]}
      auditAnnotations: [{key: a, valueExpression: "'b'"}]
- - spec.signerName
  - CertificateSigningRequest
  - spec:
      signerName: kubernetes.io/kube-apiserver-client-kubelet
      usages: [client auth]
      request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KQUFBQQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
- [type, Secret, {type: bootstrap.kubernetes.io/token}]
