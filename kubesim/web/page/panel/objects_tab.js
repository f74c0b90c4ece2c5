// @ts-check
// The tab "Objects": all objects that exist at the moment, by kind, including those that the figure does not draw.

/** @import { Context } from "./panel_types.js" */

import { heading, note, redraw } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { stateOf } from "./header.js";
import { objectLink, panelButton, partsOf } from "./links.js";

const FIRST_KINDS = ["Deployment", "StatefulSet", "DaemonSet", "CronJob", "Job", "Pod", "Service", "Node"];
const LISTED_FIRST = 12;
const LISTED_MORE = 100;
const BY_NUMBER = new Intl.Collator("en", { numeric: true });

/** @param {string} kind */
const rankOf = (kind) => (FIRST_KINDS.includes(kind) ? FIRST_KINDS.indexOf(kind) : FIRST_KINDS.length);

/** Sorts by name, with the objects of Kubernetes itself last. @param {string} a @param {string} b */
const compareKeys = (a, b) => Number(a.includes(" kube-")) - Number(b.includes(" kube-")) || BY_NUMBER.compare(a, b);

/** @param {string} key @param {Context} context */
function objectItem(key, context) {
  const label = key.replace(/^\S+ (default\/)?/, "");
  return make("li", {}, objectLink(context, key, label), note(stateOf(key, context.picture).text));
}

export class ObjectsTab {
  #filter = /** @type {HTMLInputElement} */ (
    make("input", {
      type: "search",
      id: "panel-filter",
      placeholder: "Filter by kind, name or state",
      "aria-label": "Filter the objects",
      oninput: () => this.#draw(),
    })
  );
  #list = make("div", { class: "panel-objects" });
  /** @type {Map<string, number>} How many objects of each kind are listed. */ #limits = new Map();
  /** @type {Context | undefined} */ #context;
  element = make("div", {}, this.#filter, this.#list);

  /** @param {Context} context */
  show(context) {
    const hasChanged = context.picture.turn !== this.#context?.picture.turn;
    this.#context = context;
    if (hasChanged) this.#draw();
  }

  #draw() {
    const context = this.#context;
    if (!context) return;
    const words = this.#filter.value.toLowerCase().split(" ");
    const keys = [...context.picture.objects.keys()].filter((key) => {
      const text = `${key} ${stateOf(key, context.picture).text}`.toLowerCase();
      return words.every((word) => text.includes(word));
    });
    const kinds = [...Map.groupBy(keys, (key) => partsOf(key).kind)];
    kinds.sort(([a], [b]) => rankOf(a) - rankOf(b) || a.localeCompare(b));
    const sections = kinds.map(([kind, own]) => this.#section(kind, own.sort(compareKeys), context));
    redraw(this.#list, sections.length ? sections : [note("No object matches the filter.")]);
  }

  /** @param {string} kind @param {string[]} keys @param {Context} context */
  #section(kind, keys, context) {
    const limit = this.#limits.get(kind) ?? LISTED_FIRST;
    const items = keys.slice(0, limit).map((key) => objectItem(key, context));
    const more = panelButton("Show more", () => {
      this.#limits.set(kind, limit + LISTED_MORE);
      this.#draw();
    });
    more.dataset.key = `${kind} ${limit}`;
    const title = heading(`${kind} (${keys.length})`);
    return make("div", { "data-kind": kind }, title, make("ul", {}, ...items), keys.length > limit ? more : "");
  }
}
