// @ts-check
// The home page's list of drills, in the order of a Pod's life.

import { make, mark } from "../shared/dom.js";
import { addressOf } from "./link.js";

/** @typedef {{id: string, component: string, decision: string, levels: string[]}} ListedDrill */

/** @param {ListedDrill[]} drills @param {string[]} done The completed steps. */
export function drillSection(drills, done) {
  const items = drills.map(({ id, component, decision }) => {
    const tick = done.includes(id) ? make("span", { class: "done" }, mark("met"), "Done") : "";
    const href = addressOf(id.replace("/", "="));
    return make("li", {}, make("a", { href }, make("b", {}, component), make("span", {}, decision), tick));
  });
  const title = make("h2", {}, "Make each component's decision, in the order of a Pod's life");
  return make("section", {}, title, make("ol", { class: "cards drills", "aria-label": "Drills" }, ...items));
}
