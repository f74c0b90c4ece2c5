// @ts-check
// Decides when the panel's answers about an object are outdated.

/** @import { Picture } from "../details/types.js" */

import { stateOf } from "./header.js";
import { relativesOf } from "./related.js";

const OF_ONE_NODE = /^(Node |kubelet\/|runtime\/)/;

/**
 * A text that changes with the state that is shown for the object and for its node, and with an outage of the control
 * plane. Other changes, such as those of its Pods, do not contradict an answer, and only refresh it.
 * @param {string} key @param {Picture} picture
 */
export function subjectState(key, picture) {
  const { nodes, pods } = relativesOf(key, picture);
  const object = picture.objects.get(key)?.object;
  const own = picture.nodes.has(key) ? [nodeFields(object), pods.length] : object?.metadata.generation;
  const isUnscheduled = picture.allPods.has(key) && !nodes.length;
  const related = isUnscheduled ? [...picture.nodes.keys()] : nodes;
  const states = [key, ...related].map((each) => stateOf(each, picture).text);
  const outages = [...picture.off].filter((each) => !OF_ONE_NODE.test(each));
  return JSON.stringify([key, own, states, outages]);
}

/** @param {{spec?: object, status?: {conditions?: {status: string}[]}}} [node] */
const nodeFields = (node) => [node?.spec, node?.status?.conditions?.map(({ status }) => status)];
