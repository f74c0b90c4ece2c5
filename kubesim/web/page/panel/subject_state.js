// @ts-check
// Decides when the panel's answers about an object are outdated.

/** @import { Picture } from "../details/types.js" */

import { stateOf } from "./header.js";
import { relativesOf } from "./related.js";

const OF_ONE_NODE = /^(Node |kubelet\/|runtime\/)/;

/**
 * A text that changes with the object, with its Pods and their nodes, and with an outage of the control plane.
 * @param {string} key @param {Picture} picture
 */
export function subjectState(key, picture) {
  const change = picture.objects.get(key);
  // A kubelet regularly writes the status of its Node without changing it.
  const own = picture.nodes.has(key) ? nodeFields(change?.object) : change?.rev;
  const { nodes, pods } = relativesOf(key, picture);
  const isUnscheduled = picture.allPods.has(key) && !nodes.length;
  const related = isUnscheduled ? [...picture.nodes.keys()] : [...nodes, ...pods];
  const states = [key, ...related].map((each) => stateOf(each, picture).text);
  const outages = [...picture.off].filter((each) => !OF_ONE_NODE.test(each));
  return JSON.stringify([key, own, states, outages]);
}

/** @param {{spec?: object, status?: {conditions?: {status: string}[]}}} [node] */
const nodeFields = (node) => [node?.spec, node?.status?.conditions?.map(({ status }) => status)];
