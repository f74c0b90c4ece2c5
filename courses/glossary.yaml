# The glossary of the manual (written by `make reference`) and of the library page in the browser.
Kubernetes:
  Actual state: What currently exists in the cluster. Components report it in an object's `status`.
  Admission: The stage of an API request, after authorization, in which plugins and webhooks change or reject an object before it is stored.
  Affinity and anti-affinity: Scheduling rules that attract a Pod to nodes with certain labels, or place it near to or away from other Pods.
  API server: The component that serves the Kubernetes API. It authenticates, authorizes, admits and validates each request, and is the only client of etcd.
  Back-off: A delay that grows after each failure, so that a component does not retry at full speed.
  Binding: The assignment of a Pod to a node. The scheduler creates it, and the API server then sets `spec.nodeName`.
  Condition: An entry in an object's status, such as `Ready`, whose value is `True`, `False` or `Unknown`.
  ConfigMap: An object that holds configuration. A Pod reads it as environment variables or as files.
  Control loop: A loop that compares the desired state with the actual state and acts to reduce the difference. Every controller is one.
  Control plane: "The components that manage the cluster: the API server, etcd, the scheduler and the controller manager."
  Controller: A control loop for one kind of object. The ReplicaSet controller, for example, creates and deletes Pods until their number is right.
  Controller manager: The process that runs the built-in controllers.
  CrashLoopBackOff: The state of a container that keeps exiting. The kubelet waits longer before each restart, up to five minutes.
  CustomResourceDefinition (CRD): An object that adds a new kind to the API.
  DaemonSet: A workload that runs one Pod on each eligible node.
  Deployment: A workload for interchangeable Pods. It creates one ReplicaSet for each revision of its Pod template.
  Desired state: What a user declares should exist, usually in an object's `spec`.
  Drain: Marking a node as unschedulable (cordoning it) and evicting its Pods, usually before maintenance.
  EndpointSlice: An object that lists the addresses of the Pods behind a Service, and whether each is ready.
  etcd: The consistent key-value store that holds all API objects.
  Eviction: The removal of a Pod from its node, through the Eviction API, because of a `NoExecute` taint, or by the kubelet under resource pressure.
  Finalizer: A key in an object's metadata that delays its deletion until a controller has cleaned up and removed the key.
  Garbage collection: The deletion of objects whose owners no longer exist.
  Heartbeat: A kubelet's regular renewal of its node's Lease. Without heartbeats, the node is marked `Ready=Unknown`.
  HorizontalPodAutoscaler (HPA): An object that sets a workload's number of replicas from metrics such as CPU usage.
  Informer: A client-side cache that lists objects once, follows them with a watch, and calls handlers for each change.
  Ingress: An object with rules that route HTTP requests from outside the cluster to Services.
  Job and CronJob: A Job runs Pods until a number of them succeed. A CronJob creates Jobs on a schedule.
  kube-proxy: The component on each node that turns Services and EndpointSlices into packet forwarding rules.
  kubelet: The agent on each node. It runs the containers of the Pods bound to its node, and reports their status.
  Label and selector: A label is a key and a value on an object. A selector chooses objects by their labels.
  Leader election: The way in which several replicas of a component agree, through a Lease, on the one that is active.
  Lease: A small object that its holder renews regularly. It is used for heartbeats and leader election.
  Namespace: A scope for the names of objects. Quotas and Roles apply to one namespace; some kinds, such as Node, belong to none.
  NetworkPolicy: An object that limits the connections to and from the Pods that it selects.
  Node: A machine that runs Pods, and the API object that represents it.
  Operator: A custom controller that manages an application, usually through a CustomResourceDefinition.
  Owner reference: A field that links an object to the object that manages it, such as a Pod to its ReplicaSet.
  PersistentVolumeClaim (PVC): A request for storage. It is bound to a PersistentVolume, which outlives the Pods that mount it.
  Pod: One or more containers that are scheduled together and share an IP address. It never moves to another node.
  PodDisruptionBudget (PDB): An object that limits how many of an application's Pods the Eviction API may remove at once.
  Preemption: The deletion of Pods with a lower priority, so that the scheduler can place a Pod with a higher one.
  Probe: A check that the kubelet runs on a container. A failed readiness probe stops traffic; a failed liveness or startup probe restarts the container.
  Quorum: More than half of etcd's members. A write is committed only when a quorum has stored it.
  Raft: The consensus algorithm with which etcd's members elect a leader and replicate a log.
  RBAC: Role-based access control. Roles list permissions, and bindings grant them to users, groups and ServiceAccounts.
  Reconcile: To run one iteration of a control loop for one object. A reconcile reads the current state, not the event that triggered it.
  ReplicaSet: An object that keeps a number of identical Pods in existence.
  Requests and limits: The scheduler places a Pod by the CPU and memory that it requests. The node enforces its limits.
  resourceVersion: The version of an object, taken from etcd's revision. An update with an outdated one fails with a conflict.
  Rollout: The gradual replacement of a workload's Pods after its Pod template has changed.
  Scheduler: The component that chooses a node for each new Pod. It filters the nodes, scores the feasible ones, and binds the Pod.
  Secret: An object that holds confidential data, such as a password. By default, it is stored without encryption.
  Service: A stable name and virtual IP address for a changing set of Pods.
  ServiceAccount: The identity that a Pod's processes use for requests to the API server.
  StatefulSet: A workload whose Pods have stable names and keep their volumes when they are replaced.
  Taint and toleration: A taint on a node repels Pods. A Pod with a matching toleration is exempt.
  Volume: A directory that a Pod's containers mount. Data outside volumes is lost when a container restarts, and data in an emptyDir volume when the Pod is deleted. A PersistentVolume keeps it.
  Watch: A long-running API request that streams the changes to objects after a given resourceVersion.
  Work queue: A controller's queue of the objects to reconcile. It merges duplicates and retries failures with back-off.
kubesim:
  Behaviour: What a simulated container does, described as data. kubesim does not run real images.
  Course: A sequence of lessons, practices, experiments and exercises, grouped into chapters.
  Exercise: A broken or unfinished cluster, with goals that check your solution.
  Experiment: A scenario whose settings you change until every measurement meets its goal.
  Figure: The diagram that a stop shows, such as the cluster or the stages of a request.
  Healthy, hollow and plausible: The three built-in container behaviours. Plausible containers pull images and take time; healthy ones have their images, and their programs always work; hollow ones start at once.
  Lab: An assignment in which you write one component of Kubernetes, and kubesim checks it.
  Lesson: A scenario with a text and questions, from the built-in library or written by a teacher.
  Narration: The lines that describe a run, in the terminal or beside the diagram. Each says which component did what, and after which trigger.
  Practice: A guided exercise whose text shows the commands.
  Profile: A named cluster of `kubesim start`, as in minikube. A scheduler profile is a set of scheduler plugins.
  Recording: A file with the changes of one run, on a simulated or a real cluster.
  Scenario: A YAML file that describes a cluster, timed steps and expectations.
  Seed: The number from which all randomness of a run is derived. The same seed gives the same run.
  Service process: The background process that runs a profile's cluster. It is unrelated to the Kubernetes kind Service.
  Step: One timed action of a scenario, or one item of a course. The command `kubesim step` advances a paused clock.
  Stop: A moment at which a lesson pauses, with a title, one or two sentences and a figure.
  Trace: The record of which component made each write, and what triggered it.
  Virtual time: The simulated clock. It jumps ahead whenever no component has work to do.
