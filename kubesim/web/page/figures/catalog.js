// @ts-check
// All figures, by the names in kubesim/presentation/figures/catalog.py.

import { drawChart } from "./chart/figure.js";
import { clusterSlowdown, drawCluster } from "./whole_cluster/figure.js";
import { drawControlLoop } from "./control_loop.js";
import { drawKubelet, kubeletSlowdown } from "./kubelet/figure.js";
import { drawDependencies } from "./dependencies/figure.js";
import { drawListAndWatch } from "./list_and_watch.js";
import { drawNodeFailure } from "./node_failure.js";
import { drawScheduler } from "./scheduler.js";
import { drawRaft, raftSlowdown } from "./raft.js";
import { drawRequest } from "./request.js";
import { drawRequestPath, requestPathSlowdown } from "./request_path/figure.js";
import { drawService } from "./service.js";
import { drawRollingUpdate } from "./rolling_update.js";

/**
 * A figure with `hasClock` has timers, so the page lets time pass between its frames. Timers of a second or two
 * need a `slowdown`.
 * @type {Record<string, {draw: import("./types.js").Figure, hasClock?: boolean, slowdown?: (state: any) => number}>}
 */
export const FIGURES = {
  chart: { draw: drawChart, hasClock: true },
  cluster: { draw: drawCluster, hasClock: true, slowdown: clusterSlowdown },
  "control-loop": { draw: drawControlLoop },
  kubelet: { draw: drawKubelet, hasClock: true, slowdown: kubeletSlowdown },
  dependencies: { draw: drawDependencies, hasClock: true },
  "list-and-watch": { draw: drawListAndWatch },
  "node-failure": { draw: drawNodeFailure, hasClock: true },
  scheduler: { draw: drawScheduler },
  raft: { draw: drawRaft, hasClock: true, slowdown: raftSlowdown },
  request: { draw: drawRequest },
  "request-path": { draw: drawRequestPath, hasClock: true, slowdown: requestPathSlowdown },
  service: { draw: drawService },
  "rolling-update": { draw: drawRollingUpdate },
};
