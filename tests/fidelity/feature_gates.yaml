# What kubesim does about each of upstream's feature gates. test_feature_gates.py compares this list with upstream's.
# The labels are model-labelled: they come from reading both sources, and not from running each feature.
# Each section is sorted without regard to case.

# On by default, and kubesim has the visible behaviour. The value is its file or directory below kubesim/.
followed:
  AggregatedDiscoveryRemoveBetaType: apiserver/http/discovery.py
  AllowServiceExternalIPs: proxy/service_port.py
  APIResponseCompression: apiserver/http/response_writer.py
  AuthorizePodWebsocketUpgradeCreatePermission: apiserver/server.py
  ClearingNominatedNodeNameAfterBinding: apiserver/subresources/binding.py
  ClusterTrustBundleProjection: kubelet/volume/certificates/trust_bundles.py
  ContainerRestartRules: kubelet/pod_actions.py
  CRDObservedGenerationTracking: api/types/apiextensions.v1.txt
  CRDValidationRatcheting: apiserver/crd/custom_object.py
  CustomResourceFieldSelectors: api/selection.py
  DeclarativeValidationBeta: apiserver/validation/declarative.py
  DeploymentReplicaSetTerminatingReplicas: controllers/replica_set_status.py
  DisableNodeKubeProxyVersion: kubelet/node/node_setters.py
  EnvFiles: kubelet/container/env_files.py
  ExcludeAdmissionWebhookVirtualResources: apiserver/reviews.py
  ExecProbeTimeout: kubelet/prober/prober.py
  GracefulNodeShutdown: kubelet/node/node_shutdown.py
  GracefulNodeShutdownBasedOnPodPriority: kubelet/node/node_shutdown.py
  HostnameOverride: kubelet/container/pod_names.py
  HPAConfigurableTolerance: controllers/horizontal_pod_autoscaler
  HPAGeneration: controllers/horizontal_pod_autoscaler
  HPAScaleToZero: controllers/horizontal_pod_autoscaler
  ImageVolume: kubelet/container/container_starter.py
  InPlacePodLevelResourcesVerticalScaling: apiserver/subresources/resize.py
  InPlacePodVerticalScaling: kubelet/allocation.py
  InPlacePodVerticalScalingInitContainers: apiserver/subresources/resize.py
  JobManagedBy: controllers/job/controller.py
  KubeletEnsureSecretPulledImages: kubelet/image/images.py
  KubeProxyIPVS: proxy/ipvs.py
  MatchLabelKeysInPodAffinity: apiserver/kinds/core/pod.py
  MatchLabelKeysInPodTopologySpread: scheduler/plugins/spread_constraints.py
  MatchLabelKeysInPodTopologySpreadSelectorMerge: apiserver/kinds/core/pod.py
  MaxUnavailableStatefulSet: controllers/stateful_set
  MutablePodResourcesForSuspendedJobs: apiserver/kinds/batch/job_rules.py
  MutableSchedulingDirectivesForSuspendedJobs: apiserver/kinds/batch/job_rules.py
  MutatingAdmissionPolicy: apiserver/admission/mutating_policy.py
  NFTablesProxyMode: proxy/nftables.py
  NodeControllerLeaseCircuitBreaker: controllers/node_lifecycle/lease_check.py
  NodeInclusionPolicyInPodTopologySpread: scheduler/plugins/spread_constraints.py
  NominatedNodeNameForExpectation: scheduler/cycle.py
  OpenAPIEnums: api/schema/definitions.py
  PersistentVolumeClaimUnusedSinceTime: controllers/volume/protection_controllers.py
  PodCertificateRequest: kubelet/volume/certificates/pod_certificates.py
  PodDeletionCost: controllers/pod_ranking.py
  PodLevelResources: kubelet/pod_resources.py
  PodLevelResourcesFixDefaulting: apiserver/kinds/core/pod_level_resources.py
  PodLevelResourcesFixKubeletQOSClass: kubelet/pod_resources.py
  PodObservedGenerationTracking: kubelet/status/pod_status.py
  PodReadyToStartContainersCondition: kubelet/status/pod_status.py
  PodSchedulingReadiness: scheduler/plugins/scheduling_gates.py
  PodTopologyLabelsAdmission: apiserver/admission/pod_topology_labels.py
  PortForwardWebsockets: apiserver/http/connections.py
  PreferSameTrafficDistribution: proxy/topology.py
  RecursiveReadOnlyMounts: kubelet/status/container_status.py
  RelaxedEnvironmentVariableValidation: api/validation/field.py
  RelaxedServiceNameValidation: apiserver/kinds/core/service.py
  RestartAllContainersOnContainerExits: kubelet/pod_actions.py
  SchedulerAsyncPreemption: scheduler/preemption/executor.py
  SchedulerPopFromBackoffQ: scheduler/queue/backoff_queue.py
  SeparateTaintEvictionController: controllers/taint_eviction.py
  ServiceAccountTokenJTI: apiserver/auth/service_account_tokens.py
  ServiceAccountTokenNodeBinding: apiserver/auth/service_account_tokens.py
  ServiceAccountTokenNodeBindingValidation: apiserver/auth/service_account_tokens.py
  ServiceAccountTokenPodNodeInfo: apiserver/auth/service_account_tokens.py
  ServiceCIDRStatusFieldWiping: apiserver/registry/strategy.py
  StaleControllerConsistencyDaemonSet: controllers/daemon_set/controller.py
  StaleControllerConsistencyHPA: controllers/horizontal_pod_autoscaler/controller.py
  StaleControllerConsistencyJob: controllers/job/controller.py
  StaleControllerConsistencyReplicaSet: controllers/replica_set.py
  StaleControllerConsistencyStatefulSet: controllers/stateful_set/controller.py
  StorageCapacityScoring: scheduler/plugins/volume_capacity.py
  StorageVersionHash: apiserver/http/discovery.py
  StrictIPCIDRValidation: apiserver/validation/addresses.py
  SupplementalGroupsPolicy: containers/process_status.py
  TokenRequestServiceAccountUIDValidation: apiserver/auth/service_account_tokens.py
  TranslateStreamCloseWebsocketRequests: apiserver/http/websocket.py
  UserNamespacesSupport: containers/process_status.py
  VolumeLimitScaling: scheduler/plugins/node_volume_limits.py
  WatchList: apiserver/registry/watch.py

# On by default, but simulated only in part or not at all. The value says what is missing, or why a user cannot see it.
omitted:
  AllowParsingUserUIDFromCertAuth: the UID in a client certificate is ignored
  AllowUnsafeMalformedObjectDeletion: the delete option is ignored; a stored object is never undecodable
  APIServerIdentity: the API server has no identity Lease
  ClusterTrustBundle: bundles are stored, but none is published for the API server's signer
  ComponentFlagz: no /flagz
  ComponentStatusz: no /statusz
  ConcurrentWatchObjectDecode: changes only the speed
  ConstrainedImpersonation: impersonation always needs the verb impersonate
  ContainerCheckpoint: the kubelet has no /checkpoint
  ContextualLogging: concerns only the format of the components' logs
  CPUManagerPolicyBetaOptions: no CPU manager
  CPUManagerPolicyOptions: no CPU manager
  CSIServiceAccountTokenSecrets: no CSI driver is called
  CustomCPUCFSQuotaPeriod: no kubelet setting cpuCFSQuotaPeriod
  DeclarativeValidation: only compares two implementations of validation, for a metric
  DetectCacheInconsistency: only compares the watch cache with etcd, to find bugs
  DisableAllocatorDualWrite: concerns only the migration between two allocators of cluster IPs
  DisableCPUQuotaWithExclusiveCPUs: no CPU manager
  DRAAdminAccess: no device is allocated
  DRAConsumableCapacity: no device is allocated
  DRADeviceBindingConditions: no device is allocated
  DRADeviceTaintRules: rules are stored, but taint no device
  DRADeviceTaints: taints are stored, but evict no Pod
  DRAExtendedResource: no device is allocated
  DRAFractionalCapacityRange: no device is allocated
  DRAPartitionableDevices: no device is allocated
  DRAPrioritizedList: no device is allocated
  DRAResourceClaimDeviceStatus: no device is allocated
  DRAResourceClaimGranularStatusAuthorization: a claim's status needs no further permissions
  DRASchedulerFilterTimeout: no device is allocated
  DynamicResourceAllocation: the kinds are stored, but no device is allocated
  EtcdRangeStream: changes only the speed
  ExtendWebSocketsToKubelet: nodes declare it, but the kubelet's errors arrive as they do without it
  ExternalServiceAccountTokenSigner: no external signer can be configured
  HPAOptimizedSelectorStore: changes only the speed
  HugepageAwareEviction: memory.available does not subtract huge pages
  ImageMaximumGCAge: no kubelet setting imageMaximumGCAge
  KubeletCgroupDriverFromCRI: a simulated runtime has no cgroup driver
  KubeletCrashLoopBackOffMax: no kubelet setting maxContainerRestartPeriod
  KubeletFineGrainedAuthz: Pods cannot reach the kubelet's port
  KubeletInUserNamespace: concerns only the kubelet's own process
  KubeletPodResourcesDynamicResources: the kubelet has no gRPC socket
  KubeletPodResourcesGet: the kubelet has no gRPC socket
  KubeletPodResourcesListUseActivePods: the kubelet has no gRPC socket
  KubeletPSI: no metrics of pressure stalls
  KubeletSeparateDiskGC: a node has one filesystem
  KubeletServiceAccountTokenForCredentialProviders: no credential providers
  KubeletTracing: no OpenTelemetry spans
  ListFromCacheSnapshot: changes only the speed
  LoggingBetaOptions: concerns only the format of the components' logs
  ManifestBasedAdmissionControlConfig: policies and webhooks cannot be loaded from files
  MemoryQoS: no memory.min, memory.low or memory.high
  MultiCIDRServiceAllocator: ServiceCIDRs work, but Services have no IPAddress objects
  MutableCSINodeAllocatableCount: the count can be changed, but the kubelet does not refresh it
  NativeHistograms: histograms have only classic buckets
  NFTablesNetlink: changes only the speed
  NodeDeclaredFeatures: nodes declare features and admission checks them, but the scheduler does not
  NodeLogQuery: no node logs
  NodeSwap: nodes have no swap
  OpportunisticBatching: changes only the speed
  PLEGOnDemandRelist: only changes how soon the kubelet sees a container's new state
  PodsAPI: the kubelet has no gRPC socket
  ProcMountType: validated, but without effect on a container
  RecoverVolumeExpansionFailure: a request can be lowered again, but a PVC has no allocatedResources
  ReloadKubeletClientCAFile: the kubelet has no certificate files
  ReloadKubeletServerCertificateFile: the kubelet has no certificate files
  RemoteRequestHeaderUID: no headers identify the user to an extension API server
  ResourceHealthStatus: no devices report their health
  ResourceHealthStatusMessage: no devices report their health
  RotateKubeletServerCertificate: the kubelet requests no serving certificate
  SELinuxChangePolicy: validated, but without effect on a container
  SELinuxMount: volumes have no SELinux labels
  SELinuxMountReadWriteOncePod: volumes have no SELinux labels
  ServiceAccountNodeAudienceRestriction: NodeRestriction does not check a kubelet's TokenRequests
  SizeBasedListCostEstimate: requests are classified, but never queued
  StatefulSetSemanticRevisionComparison: an old revision gets no newer defaults before it is compared
  StorageNamespaceIndex: changes only the speed
  StorageVersionMigrator: migrations are stored, but rewrite no object
  StructuredAuthenticationConfigurationEgressSelector: no JWT authenticators can be configured
  StructuredAuthenticationConfigurationJWKSMetrics: no JWT authenticators can be configured
  SystemdWatchdog: concerns only the kubelet's own process
  TopologyManagerPolicyBetaOptions: no topology manager
  TopologyManagerPolicyOptions: no topology manager
  UnauthenticatedHTTP2DOSMitigation: the API server speaks only HTTP/1.1
  UnknownVersionInteroperabilityProxy: all API servers have the same version
  VolumeAttributesClass: classes are stored and protected, but no volume is modified
  WatchCacheInitializationPostStartHook: only delays readiness while the watch caches fill
  WatchListCompression: a watch is not compressed
  WebhookRoundTripLoadBalancing: the calls to a webhook are not balanced among its Pods
  WindowsGracefulNodeShutdown: no Windows nodes
  WinDSR: no Windows nodes
  WinOverlay: no Windows nodes

# Off by default.
disabled:
  - AllowDNSOnlyNodeCSR
  - AllowInsecureKubeletCertificateSigningRequests
  - AllowOverwriteTerminationGracePeriodSeconds
  - APIServerWebhookAuthenticationToken
  - APIServingWithRoutine
  - AtomicWriteVolumeUserFields
  - CBORServingAndStorage
  - ChangeContainerStatusOnKubeletRestart
  - CloudControllerManagerWatchBasedRoutesReconciliation
  - CloudControllerManagerWebhook
  - CompositePodGroup
  - ConsistentListFromCacheSkipTimeoutFallback
  - ContainerStopSignals
  - ControllerManagerReleaseLeaderElectionLockOnExit
  - CoordinatedLeaderElection
  - CPUManagerPolicyAlphaOptions
  - CRIListStreaming
  - CrossNamespaceVolumeDataSource
  - CSIVolumeHealth
  - DeclarativeValidationTakeover
  - DefaultPodSysctls
  - DRADerivedAttributes
  - DRADeviceCompatibilityGroups
  - DRAListTypeAttributes
  - DRANodeAllocatableResources
  - DRAOptionalNodeOperations
  - DRAPartitionableDevicesType
  - DRAResourcePoolStatus
  - DRAWorkloadResourceClaims
  - EmptyDirVolumeMode
  - EventedPLEG
  - EvictionRequestAPI
  - GenericWorkload
  - GitRepoVolumeDriver
  - GRPCContainerProbeTLS
  - H2CContainerProbe
  - ImageVolumeWithDigest
  - InPlacePodVerticalScalingExclusiveCPUs
  - InPlacePodVerticalScalingExclusiveMemory
  - InPlacePodVerticalScalingMemoryBackedVolumes
  - InPlacePodVerticalScalingSchedulerPreemption
  - InterPodAffinityHostnameFastPath
  - KMSv1
  - KubeletAllocatedPodsEndpoint
  - KubeletRegistrationGetOnExistsOnly
  - KubeProxyNFTablesLocalhostNodePorts
  - LocalStorageCapacityIsolationFSQuotaMonitoring
  - LoggingAlphaOptions
  - MutablePVNodeAffinity
  - NodeLifecycleConditions
  - PodAndContainerStatsFromCRI
  - PodGroupPreemptionPolicy
  - PodLevelResourceManagers
  - PodLogsQuerySplitStreams
  - QOSReserved
  - ReduceDefaultCrashLoopBackOffDecay
  - RuntimeClassInImageCriApi
  - SchedulerAsyncAPICalls
  - SchedulerPreQueueingHints
  - SeparateCacheWatchRPC
  - ShardedListAndWatch
  - StatefulSetRecreateStrategy
  - StorageVersionAPI
  - TaintTolerationComparisonOperators
  - TopologyAwareWorkloadScheduling
  - TopologyManagerPolicyAlphaOptions
  - UserNamespacesHostNetworkSupport
  - VolumeBindMountOptions
  - WindowsCPUAndMemoryAffinity
  - WindowsHostNetwork
  - WorkloadWithJob
