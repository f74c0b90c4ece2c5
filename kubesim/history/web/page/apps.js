// Pods as a person knows them: by their app and in its colour.

import { make, mark } from "./dom.js";

const COLOURS = 6;

// Apps get their colours in the order in which they came, so none changes its own. The system's have none.
export function coloursOf(run) {
  const shown = [run.shown, ...run.changes.map((change) => change.shows ?? {})].flatMap(Object.entries);
  const pods = shown.filter(([key, entry]) => entry?.app && !key.startsWith("Pod kube-"));
  return new Map([...new Set(pods.map(([, { app }]) => app))].map((app, number) => [app, number % COLOURS]));
}

// What stands in a Pod's block: its mark, app and suffix, and where there is room its trouble, or else its image.
export function podLabel({ sign, app, suffix, detail }) {
  return [mark(sign), make("span", { class: "called" }, make("b", {}, app), " ", make("span", {}, suffix)), make("small", {}, detail)];
}
