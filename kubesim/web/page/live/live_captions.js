// @ts-check
// The names and titles of a running cluster's figures, and what they say while they are empty.

const CREATE = "kubectl create deployment web --image=nginx --replicas=3";
export const ONE_MEMBER = [
  "This cluster has no group of etcd members.",
  "The panel of etcd shows what it stores.",
  "To see three members elect a leader, open",
  "the practice “Lose and restore quorum”.",
];

/** @type {Record<string, string>} */
export const MENU = {
  cluster: "Whole cluster",
  kubelet: "Containers",
  dependencies: "Dependencies",
  "request-path": "Request path",
  chart: "Chart",
  request: "API server",
  scheduler: "Scheduler",
  "control-loop": "Control loop",
  "rolling-update": "Rollout",
  "list-and-watch": "Cache",
  "node-failure": "Heartbeats",
  service: "kube-proxy",
  raft: "etcd",
};

/**
 * `advice` says how to fill a figure while `isEmpty`.
 * @type {Record<string, {title: string, isEmpty?: (state: any) => boolean, advice?: [string, string]}>}
 */
export const CAPTIONS = {
  cluster: { title: "Select anything to inspect it or break it." },
  chart: {
    title: "Replicas, memory and their limits",
    isEmpty: (state) => !state.plots?.length,
    advice: ["Create a workload to see its replicas over time:", CREATE],
  },
  request: {
    title: "The API server handles a request",
    isEmpty: (state) => !state.number,
    advice: ["Send a request to see it pass each stage:", "kubectl run hello --image=nginx"],
  },
  dependencies: {
    title: "What Pods need to run",
    isEmpty: (state) => !state.links.length && !state.hidden && state.topic === "images",
    advice: ["Create a Pod to see its node pull the image:", "kubectl run example --image=nginx"],
  },
  "list-and-watch": { title: "A client caches Pods" },
  scheduler: {
    title: "The scheduler chooses a node",
    isEmpty: (state) => !state.subject,
    advice: ["Create a Pod to see the scheduler choose its node:", "kubectl run example --image=nginx"],
  },
  "control-loop": {
    title: "The control loop of a ReplicaSet",
    isEmpty: (state) => (state.stored.replicas ?? null) === null,
    advice: ["There is no ReplicaSet yet. A Deployment creates one:", CREATE],
  },
  "rolling-update": {
    title: "The rollout of a Deployment",
    isEmpty: (state) => !state.sets?.length,
    advice: ["There is no Deployment yet. Create one:", CREATE],
  },
  kubelet: {
    title: "The kubelet runs containers",
    isEmpty: (state) => !state.groups.length,
    advice: ["Create a Pod to see a kubelet start its container:", "kubectl run example --image=nginx"],
  },
  "node-failure": { title: "Heartbeats of the nodes" },
  "request-path": {
    title: "The path of a request",
    isEmpty: (state) => !state.services.length && !state.flows.length,
    advice: ["There is no Service yet. Create one for a Deployment:", "kubectl expose deployment NAME --port=80"],
  },
  service: {
    title: "From a Service to its Pods",
    isEmpty: (state) => !state.service,
    advice: ["There is no Service yet. Create one for a Deployment:", "kubectl expose deployment NAME --port=80"],
  },
  raft: { title: "The members of etcd" },
};
