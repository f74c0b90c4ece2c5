// @ts-check
// The tab "Objects": all objects that exist at the moment, by kind, including those that the figure does not draw.

/** @import { Context } from "./panel_types.js" */

import { qualifiedNameOf } from "../details/objects.js";
import { heading, note, redraw } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { stateOf } from "./header.js";
import { objectLink, panelButton, partsOf } from "./links.js";

const FIRST_KINDS = ["Deployment", "StatefulSet", "DaemonSet", "CronJob", "Job", "Pod", "Service", "Node"];
const BUILT_IN_KEYS = [
  / (kube-[^/]+\/|kubeadm:|system:)/,
  /^Namespace kube-/,
  /^PriorityClass system-/,
  /^(Namespace |ServiceAccount \S+\/)default$/,
  /^(Service|ServiceCIDR|Endpoints|EndpointSlice) (default\/)?kubernetes$/,
  /\/kube-root-ca\.crt$/,
];
const BUILT_IN_MARKS = [
  "addonmanager.kubernetes.io/mode",
  "apf.kubernetes.io/autoupdate-spec",
  "kube-aggregator.kubernetes.io/automanaged",
  "kubernetes.io/bootstrapping",
];
const LISTED_FIRST = 12;
const LISTED_MORE = 100;
const BY_NUMBER = new Intl.Collator("en", { numeric: true });

/** @param {string} kind */
const rankOf = (kind) => (FIRST_KINDS.includes(kind) ? FIRST_KINDS.indexOf(kind) : FIRST_KINDS.length);

/** Whether Kubernetes or an add-on has created an object for its own use. @param {string} key @param {Context} context */
function isBuiltIn(key, { picture }) {
  const { labels, annotations } = picture.objects.get(key)?.object.metadata ?? {};
  const isMarked = BUILT_IN_MARKS.some((name) => labels?.[name] ?? annotations?.[name]);
  return isMarked || BUILT_IN_KEYS.some((pattern) => pattern.test(key));
}

/** @param {string} key @param {Context} context */
function objectItem(key, context) {
  const label = qualifiedNameOf(key);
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
  /** @type {Map<string, number>} How many objects each section lists. */ #limits = new Map();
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
    const groups = Map.groupBy(keys, (key) => isBuiltIn(key, context));
    const sections = [
      ...this.#sections("", groups.get(false) ?? [], context),
      ...this.#sections("Built-in ", groups.get(true) ?? [], context),
    ];
    redraw(this.#list, sections.length ? sections : [note("No object matches the filter.")]);
  }

  /** @param {string} prefix Of each title. @param {string[]} keys @param {Context} context */
  #sections(prefix, keys, context) {
    const kinds = [...Map.groupBy(keys, (key) => partsOf(key).kind)];
    kinds.sort(([a], [b]) => rankOf(a) - rankOf(b) || a.localeCompare(b));
    return kinds.map(([kind, own]) => this.#section(prefix + kind, own.sort(BY_NUMBER.compare), context));
  }

  /** @param {string} title @param {string[]} keys @param {Context} context */
  #section(title, keys, context) {
    const limit = this.#limits.get(title) ?? LISTED_FIRST;
    const items = keys.slice(0, limit).map((key) => objectItem(key, context));
    const more = panelButton("Show more", () => {
      this.#limits.set(title, limit + LISTED_MORE);
      this.#draw();
    });
    more.dataset.key = `${title} ${limit}`;
    const caption = heading(`${title} (${keys.length})`);
    return make(
      "div",
      { "data-kind": partsOf(keys[0]).kind },
      caption,
      make("ul", {}, ...items),
      keys.length > limit ? more : "",
    );
  }
}
