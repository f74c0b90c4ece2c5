// @ts-check
// All figures, by the names in kubesim/presentation/figures/catalog.py.

import { drawChart } from "./figure_chart.js";
import { clusterSlowdown, drawCluster } from "./figure_cluster.js";
import { drawControlLoop } from "./figure_control_loop.js";
import { drawKubelet, kubeletSlowdown } from "./figure_kubelet.js";
import { drawDependencies } from "./figure_dependencies.js";
import { drawListAndWatch } from "./figure_list_and_watch.js";
import { drawNodeFailure } from "./figure_node_failure.js";
import { drawScheduler } from "./figure_scheduler.js";
import { drawRaft, raftSlowdown } from "./figure_raft.js";
import { drawRequest } from "./figure_request.js";
import { drawRequestPath, requestPathSlowdown } from "./figure_request_path.js";
import { drawService } from "./figure_service.js";
import { drawRollingUpdate } from "./figure_rolling_update.js";

/**
 * A figure with `hasClock` has timers, so the page lets time pass between its frames. Timers of a second or two
 * need a `slowdown`.
 * @type {Record<string, {draw: import("./figure_types.js").Figure, hasClock?: boolean, slowdown?: (state: any) => number}>}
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
