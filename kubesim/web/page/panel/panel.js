// @ts-check
// The panel beside the figure. It shows one object, one component or the whole cluster, at the moment that is drawn.

/** @import { Run } from "../details/run.js" */
/** @import { Moment, Picture } from "../details/types.js" */
/** @import { Context, Host, Tab } from "./panel_types.js" */

import { redraw, updateTimes } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { Actions } from "./actions.js";
import { componentOf, TablesTab } from "./components.js";
import { EventsTab } from "./events_tab.js";
import { headerOf } from "./header.js";
import { HistoryTab } from "./history_tab.js";
import { partsOf } from "./links.js";
import { LogsTab } from "./logs_tab.js";
import { NarrationTab } from "./narration_tab.js";
import { ObjectsTab } from "./objects_tab.js";
import { subjectState } from "./subject_state.js";
import { WhyTab } from "./why_tab.js";
import { YamlTab } from "./yaml_tab.js";

const NO_DETAILS = "The details of this time are no longer kept. Move the slider to a later time.";

/** @type {Record<string, {label: string, View: new () => Tab}>} */
const TABS = {
  why: { label: "Why", View: WhyTab },
  yaml: { label: "YAML", View: YamlTab },
  events: { label: "Events", View: EventsTab },
  logs: { label: "Logs", View: LogsTab },
  history: { label: "History", View: HistoryTab },
  kubelet: { label: "kubelet", View: TablesTab },
  tables: { label: "Tables", View: TablesTab },
  log: { label: "Log", View: NarrationTab },
  objects: { label: "Objects", View: ObjectsTab },
};

/** The tabs for which the host has data. @param {string} key @param {Host} host */
function tabsOf(key, { ask, details }) {
  const { kind } = partsOf(key);
  if (kind === "cluster") return ["log", "objects"];
  if (kind === "component") return ["tables"];
  const tabs = ["why", "yaml"];
  if (ask || details?.events?.[key]) tabs.push("events");
  if (ask && kind === "Pod") tabs.push("logs");
  tabs.push("history");
  if (kind === "Node") tabs.push("kubelet");
  return tabs;
}

export class Panel {
  /** `Pod default/web-1`, `component scheduler` or `cluster`; "" while the panel is closed. */
  key = "";
  tab = "";
  #root;
  #host;
  #actions;
  /** @type {Run | undefined} */ #run;
  /** @type {Tab | undefined} */ #view;
  #subject = { position: "", state: "" };
  #title = make("div", { class: "panel-title", tabindex: -1, role: "group", "aria-labelledby": "panel-name" });
  #tabs = make("div", { class: "panel-tabs", role: "tablist", "aria-labelledby": "panel-name" });
  #body = make("div", { id: "panel-body", tabindex: 0 });
  #notice = make("p", { id: "panel-notice", hidden: true }, NO_DETAILS);
  #scroller = make("div", { class: "panel-scroller" });
  #clusterButton = make("button", { type: "button", id: "panel-cluster", title: "The log and all objects" }, "Cluster");

  /** @param {HTMLElement} root @param {Host} host */
  constructor(root, host) {
    this.#root = root;
    this.#host = host;
    this.#actions = host.ask && new Actions(host.ask);
    this.#tabs.onkeydown = (event) => this.#moveAmongTabs(event);
    this.#scroller.append(this.#actions?.element ?? "", this.#tabs, this.#notice, this.#body);
    const close = make("button", { type: "button", id: "panel-close", onclick: () => this.close() }, "Close");
    this.#clusterButton.onclick = () => this.#choose("cluster");
    const buttons = make("div", { class: "panel-exits" }, close, this.#clusterButton);
    root.replaceChildren(make("header", {}, this.#title, buttons), this.#scroller);
  }

  /** The name in `run.steps` whose tables are visible, or "none". */
  get component() {
    return this.#view instanceof TablesTab ? componentOf(this.key) : "none";
  }

  /** Without a tab that the key has, it opens the first one. @param {string} key @param {string} [tab] */
  open(key, tab = "") {
    const tabs = tabsOf(key, this.#host);
    const wanted = tabs.includes(tab) ? tab : tabs[0];
    const isNew = key !== this.key;
    this.key = key;
    this.#root.hidden = false;
    this.#clusterButton.hidden = key === "cluster";
    if (isNew) this.#listTabs(tabs);
    if (isNew || wanted !== this.tab) this.#selectTab(wanted);
    this.#host.onChoice();
  }

  close() {
    this.key = "";
    this.tab = "";
    this.#view = undefined;
    this.#body.replaceChildren();
    this.#root.hidden = true;
    this.#host.onChoice();
  }

  focus() {
    this.#title.focus({ preventScroll: true });
    this.#root.scrollIntoView({ block: "nearest" });
  }

  /** @param {Run} run @param {Moment} moment @param {{isPresent?: boolean, stop?: number}} options */
  show(run, moment, { isPresent = false, stop } = {}) {
    if (!this.#view) return;
    this.#run = run;
    const state = this.#stateAt(moment.picture);
    /** @type {Context} */
    const context = {
      key: this.key,
      run,
      moment,
      picture: moment.picture,
      isPresent,
      state,
      stop,
      host: this.#host,
      choose: (key) => this.#choose(key),
      seekLine: (line) => this.#seekLine(line),
    };
    const isKnown = isPresent || run.hasPictureAt(moment.t);
    this.#body.hidden = !isKnown && this.tab !== "log";
    this.#notice.hidden = !this.#body.hidden;
    redraw(this.#title, headerOf(context, isKnown));
    this.#actions?.show(this.key, { isPresent, turn: moment.picture.turn });
    if (this.#body.hidden) return;
    this.#view.show(context);
    updateTimes(this.#body, moment.t);
  }

  /** It is computed once for each turn, because the page calls `show` several times a second. @param {Picture} picture */
  #stateAt(picture) {
    const position = `${this.key} ${picture.turn}`;
    if (position !== this.#subject.position) this.#subject = { position, state: subjectState(this.key, picture) };
    return this.#subject.state;
  }

  /** @param {string} key */
  #choose(key) {
    this.open(key);
    this.focus();
  }

  /** @param {number} line */
  #seekLine(line) {
    const run = this.#run;
    if (run) this.#host.seek(run.at(run.beats[run.lines[line].beat].to - 0.01));
  }

  /** @param {string[]} tabs */
  #listTabs(tabs) {
    const buttons = tabs.map((name) => {
      const properties = { type: "button", role: "tab", id: `tab-${name}`, "aria-controls": "panel-body" };
      return make("button", { ...properties, onclick: () => this.open(this.key, name) }, TABS[name].label);
    });
    this.#tabs.replaceChildren(...buttons);
    this.#tabs.hidden = tabs.length === 1;
    this.#body.setAttribute("role", this.#tabs.hidden ? "group" : "tabpanel");
  }

  /** @param {string} name */
  #selectTab(name) {
    this.tab = name;
    for (const button of this.#tabs.querySelectorAll("button")) {
      const isSelected = button.id === `tab-${name}`;
      button.setAttribute("aria-selected", String(isSelected));
      button.tabIndex = isSelected ? 0 : -1;
    }
    this.#view = new TABS[name].View();
    this.#body.setAttribute("aria-labelledby", `tab-${name}`);
    this.#body.replaceChildren(this.#view.element);
    this.#scroller.scrollTop = 0;
  }

  /** @param {KeyboardEvent} event */
  #moveAmongTabs(event) {
    const buttons = [...this.#tabs.querySelectorAll("button")];
    const current = buttons.findIndex((button) => button.id === `tab-${this.tab}`);
    const next = { ArrowLeft: current - 1, ArrowRight: current + 1, Home: 0, End: -1 }[event.key];
    if (next === undefined || event.altKey) return;
    event.preventDefault();
    event.stopPropagation(); // The page uses the same keys to move in time.
    const button = buttons.at(next % buttons.length);
    button?.click();
    button?.focus();
  }
}
