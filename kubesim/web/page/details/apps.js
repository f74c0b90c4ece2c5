// Pods as a person knows them: by their app and in its colour.

import { make, mark } from "../shared/dom.js";

// What stands in a Pod's block: its mark, app and suffix, and where there is room its trouble, or else its image.
export function podLabel({ sign, app, suffix, detail, revision }) {
  return [mark(sign), make("span", { class: "called" }, make("b", {}, app), " ", make("span", {}, suffix), " ", revision ? make("span", { class: "revision" }, `rev ${revision}`) : ""), make("small", {}, detail)];
}
