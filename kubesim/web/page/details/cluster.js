// @ts-check
// The frame of the picture: the components around the API server. One of them is open, and the others show a summary.

/** @import { Run } from "./run.js" */
/** @import { Change, ComponentView, Moment, Scene } from "./types.js" */

import { arrowsAt, drawArrows, wire, writesAt } from "./arrows.js";
import { make } from "../shared/dom.js";
import { countBefore } from "./history.js";
import { Nodes } from "./nodes.js";
import { componentsOf } from "./run.js";
import { apiServerView } from "./view_apiserver.js";
import { controllerManagerView } from "./view_controller_manager.js";
import { etcdView } from "./view_etcd.js";
import { schedulerView } from "./view_scheduler.js";
import { entitle, note, powerButton, redraw, updateTimes } from "./widgets.js";

/** @type {Record<string, {title: string, view: ComponentView, canCrash?: boolean}>} */
const COMPONENTS = {
  "controller-manager": { title: "kube-controller-manager", view: controllerManagerView, canCrash: true },
  scheduler: { title: "kube-scheduler", view: schedulerView, canCrash: true },
  etcd: { title: "etcd", view: etcdView },
  apiserver: { title: "kube-apiserver", view: apiServerView },
};
const TOP_ROW = ["controller-manager", "scheduler", "etcd"];
const CLIENTS_MAX = 4;

/**
 * @typedef {object} Actions
 * @property {(key: string) => void} choose Shows an object's details.
 * @property {(key: string) => boolean} isShown
 * @property {(component: string) => void} toggle Opens a component, or closes it if it is open.
 * @property {(key: string, button: HTMLElement) => void} [power] Only a running cluster has it.
 */

export class Cluster {
  /** @param {HTMLElement} root @param {Run} run @param {Actions} actions */
  constructor(root, run, actions) {
    this.root = root;
    this.run = run;
    this.actions = actions;
    this.boxes = new Map(Object.keys(COMPONENTS).map((name) => [name, this.#box(name)]));
    this.clients = make("ul", { class: "clients" });
    this.nodes = new Nodes(root, run, actions);
    this.key = "";
    const slot = (/** @type {string} */ name) =>
      make(
        "div",
        { class: "slot", "data-slot": name },
        this.boxes.get(name)?.element,
        name === "apiserver" ? "" : wire(name),
      );
    const clients = make("div", { class: "part", "data-part": "clients" }, make("h3", {}, "Clients"), this.clients);
    root.replaceChildren(
      make("div", { class: "control-plane" }, ...TOP_ROW.map(slot)),
      slot("apiserver"),
      make(
        "div",
        { class: "workers" },
        make("div", { class: "slot", "data-slot": "clients" }, wire("clients"), clients),
        make("div", { class: "slot", "data-slot": "nodes" }, this.nodes.element),
      ),
    );
  }

  /** Continues with a longer history of the same nodes. @param {Run} run */
  open(run) {
    this.run = run;
    this.nodes.open(run);
    this.key = "";
  }

  /** Makes the next `show` draw everything again. */
  invalidate() {
    this.key = "";
    this.nodes.invalidate();
  }

  /** @param {string} name */
  #box(name) {
    const { title, canCrash } = COMPONENTS[name];
    const { toggle, power } = this.actions;
    const opener = make("button", { type: "button", class: "opener", onclick: () => toggle(name) }, title);
    const button = power && canCrash ? powerButton((self) => power(name, self)) : undefined;
    const body = make("div", { class: "body" });
    const header = make("header", {}, make("h3", {}, opener), make("small", { class: "down" }, "not running"), button);
    return { element: make("div", { class: "part", "data-part": name }, header, body), opener, button, body };
  }

  /** @param {Moment} moment @param {{open: string, hide: string[]}} layout @param {boolean} isMoving */
  show(moment, { open, hide }, isMoving) {
    const { beat, picture, hasLanded, isSilent, isOver, stop } = moment;
    const key = [open, hide, picture.turn, beat.number, hasLanded, isSilent, isOver, stop].join();
    const isNew = key !== this.key;
    this.key = key;
    if (isNew) this.#drawComponents(moment, open, hide);
    this.nodes.show(this.#scene("nodes", moment, open), isMoving);
    if (isNew) this.#drawActivity(moment);
    updateTimes(this.root, moment.t);
  }

  /** @param {Moment} moment @param {string} open @param {string[]} hide */
  #drawComponents(moment, open, hide) {
    this.root.dataset.open = open.split("/")[0];
    for (const slot of this.root.querySelectorAll("[data-slot]")) {
      const name = slot.getAttribute("data-slot") ?? "";
      slot.classList.toggle("is-expanded", name === open);
      slot.classList.toggle("is-hidden", name !== open && hide.includes(name));
      slot.classList.toggle("is-stopped", moment.picture.off.has(name));
    }
    this.root.querySelector(".control-plane")?.classList.toggle("has-expanded", TOP_ROW.includes(open));
    for (const [name, { element, opener, button, body }] of this.boxes) {
      const { view } = COMPONENTS[name];
      const isOff = moment.picture.off.has(name);
      const scene = this.#scene(name, moment, open);
      element.classList.toggle("has-no-power", isOff);
      opener.setAttribute("aria-expanded", String(name === open));
      entitle(button, `${isOff ? "Start" : "Crash"} the ${name.replace("-", " ")}`);
      redraw(body, name === open ? view.inside(scene) : view.summary(scene));
    }
  }

  /** @param {string} name @param {Moment} moment @param {string} open @returns {Scene} */
  #scene(name, moment, open) {
    const { picture } = moment;
    const { choose, isShown } = this.actions;
    const writes = writesAt(moment);
    const steps = this.run.steps.get(name === "nodes" ? open : name) ?? [];
    const past = steps.slice(
      0,
      countBefore(steps, (step) => step.turn <= picture.turn),
    );
    const current = past.findLast(
      (step) => step === moment.step || step.writes.some((write) => writes.includes(write)),
    );
    const entries = picture.views.get(name) ?? new Map();
    const step = current ?? past.at(-1);
    return { entries, picture, moment, step, isActive: Boolean(current), writes, open, run: this.run, choose, isShown };
  }

  /** Draws the arrows, and marks the components that act. @param {Moment} moment */
  #drawActivity(moment) {
    const { step, beat, isSilent, isOver } = moment;
    const ofBeat = isSilent || isOver ? [] : componentsOf(beat);
    const acting = step ? [step.component] : ofBeat;
    for (const element of this.root.querySelectorAll("[data-part]")) {
      element.classList.toggle("is-writing", acting.includes(element.getAttribute("data-part") ?? ""));
    }
    drawArrows(this.root, arrowsAt(this.run, moment));
    this.#drawClients(moment, writesAt(moment));
  }

  /** Lists kubectl and the programs that have written so far. @param {Moment} moment @param {Change[]} writes */
  #drawClients({ picture }, writes) {
    const namesIn = (/** @type {Change[]} */ changes) =>
      changes.filter((each) => each.component === "clients").map((each) => each.by ?? "");
    const acting = namesIn(writes);
    const names = [
      ...new Set(["kubectl", ...namesIn(this.run.changes.filter((change) => change.turn <= picture.turn)), ...acting]),
    ];
    const listed = names.filter((name, number) => number < CLIENTS_MAX || acting.includes(name));
    const items = listed.map((name) => make("li", { class: acting.includes(name) && "is-acting" }, name));
    const more = names.length - listed.length;
    redraw(this.clients, [...items, more ? make("li", {}, note(`and ${more} more`)) : ""]);
  }
}
