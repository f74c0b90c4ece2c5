// @ts-check
// All figures, by the names in kubesim/history/figures/catalog.py.

import { drawCluster } from "./figure_cluster.js";
import { drawControlLoop } from "./figure_control_loop.js";
import { drawNodeFailure } from "./figure_node_failure.js";
import { drawScheduler } from "./figure_scheduler.js";

/**
 * A figure with `hasClock` has timers, so the page lets time pass between its frames.
 * @type {Record<string, {draw: import("./figure_types.js").Figure, hasClock?: boolean}>}
 */
export const FIGURES = {
  cluster: { draw: drawCluster },
  "control-loop": { draw: drawControlLoop },
  "node-failure": { draw: drawNodeFailure, hasClock: true },
  scheduler: { draw: drawScheduler },
};
