// @ts-check
// Links from an object to its owners, its node, the objects that it owns, and its Pods.

/** @import { Picture } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { heading, more } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { objectLink, partsOf } from "./links.js";

const LINKS_MAX = 30;

/** An object's owners that exist, its controller first. @param {string} key @param {Picture} picture */
function directOwners(key, { objects }) {
  const { ownerReferences = [], namespace } = objects.get(key)?.object.metadata ?? {};
  const references = [...ownerReferences].sort((a, b) => Number(!a.controller) - Number(!b.controller));
  return references.flatMap(({ kind, name, uid }) => {
    const keys = [`${kind} ${namespace}/${name}`, `${kind} ${name}`];
    return keys.filter((each) => objects.has(each) && objects.get(each)?.object.metadata.uid === uid);
  });
}

/** The chain of owners, the topmost first. @param {string} key @param {Picture} picture */
export function ownersOf(key, picture) {
  /** @type {string[]} */
  const owners = [];
  for (let [next] = directOwners(key, picture); next && !owners.includes(next); [next] = directOwners(next, picture)) {
    owners.unshift(next);
  }
  return owners;
}

/** @param {Context} context @param {string} title @param {string[]} keys */
function links(context, title, keys) {
  if (!keys.length) return [];
  const items = keys.slice(0, LINKS_MAX).map((key) => {
    const { kind, name } = partsOf(key);
    return make("li", {}, objectLink(context, key, kind === "Pod" ? name : `${kind} ${name}`));
  });
  return [heading(title), make("ul", {}, ...items), more(keys.length - items.length)];
}

/** An object's node, what it owns, and its Pods. @param {string} key @param {Picture} picture */
export function relativesOf(key, picture) {
  const { objects, allPods, services } = picture;
  const node = allPods.get(key)?.node;
  const owned = [...objects.keys()].filter((each) => !allPods.has(each) && directOwners(each, picture).includes(key));
  const owners = new Set([key, ...owned]);
  const isOwned = (/** @type {string} */ pod) => directOwners(pod, picture).some((owner) => owners.has(owner));
  const pods = [...allPods.keys()].filter((pod) => allPods.get(pod).node === key || isOwned(pod));
  const endpoints = services.get(key)?.filter((each) => each.startsWith("Pod ")); // The others are addresses.
  return { nodes: node ? [node] : [], owned, pods: endpoints ?? pods };
}

/** @param {Context} context */
export function relatedObjects(context) {
  const { key, picture } = context;
  const { nodes, owned, pods } = relativesOf(key, picture);
  return [
    ...links(context, "Owned by", ownersOf(key, picture)),
    ...links(context, "Scheduled to", nodes),
    ...links(context, "Owns", owned),
    ...links(context, "Pods", pods),
  ];
}
