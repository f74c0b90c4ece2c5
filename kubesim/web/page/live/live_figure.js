// @ts-check
// The figure of a running cluster. It plays what has happened, and then shows the present. Selecting a component opens
// that component's figure, and "Details" switches to the tables.

/** @import { Frame } from "../figures/figure_types.js" */

import { $, isStill, make } from "../shared/dom.js";
import { Stage } from "../lesson/lesson_stage.js";

const QUEUED_MAX = 40;
const PLAYED_MIN = 6; // A batch of this many frames plays at nearly full length.
const LABELS_SECONDS = 2; // Changes that follow each other within this time keep the labels of their messages.
const CREATE = "kubectl create deployment web --image=nginx --replicas=3";
const ONE_MEMBER = [
  "This cluster has no group of etcd members.",
  "Select Details to see what etcd stores.",
  "To see three members elect a leader, open",
  "the practice “Lose and restore quorum”.",
];

const MENU = {
  cluster: "Whole cluster",
  kubelet: "Containers",
  dependencies: "Dependencies",
  "request-path": "Request path",
  chart: "Chart",
  request: "API server",
  scheduler: "Scheduler",
  "control-loop": "Control loop",
  "rolling-update": "Rollout",
  "list-and-watch": "Cache",
  "node-failure": "Heartbeats",
  service: "kube-proxy",
  raft: "etcd",
};

/** @type {Record<string, string>} The server chooses among the controller manager's figures. */
const FIGURE_OF_COMPONENT = {
  clients: "request",
  apiserver: "request",
  scheduler: "scheduler",
  "controller-manager": "controller-manager",
  etcd: "raft",
};

/**
 * `tables` is the component that "Details" opens. `advice` says how to fill a figure while `isEmpty`.
 * @type {Record<string, {title: string, tables?: string, isEmpty?: (state: any) => boolean, advice?: [string, string]}>}
 */
const FIGURES = {
  cluster: { title: "Select a component to see how it works." },
  chart: {
    title: "Replicas, memory, quotas and PodDisruptionBudgets",
    tables: "controller-manager",
    isEmpty: (state) => !state.plots?.length,
    advice: ["Create a workload to see its memory over time:", CREATE],
  },
  request: {
    title: "The API server handles a request",
    tables: "apiserver",
    isEmpty: (state) => !state.number,
    advice: ["Send a request to see it pass each stage:", "kubectl run hello --image=nginx"],
  },
  dependencies: {
    title: "What Pods need to run",
    isEmpty: (state) => !state.links.length && !state.hidden && state.topic === "images",
    advice: ["Create a Pod to see its node pull the image:", "kubectl run example --image=nginx"],
  },
  "list-and-watch": { title: "A client caches Pods", tables: "apiserver" },
  scheduler: {
    title: "The scheduler chooses a node",
    tables: "scheduler",
    isEmpty: (state) => !state.subject,
    advice: ["Create a Pod to see the scheduler choose its node:", "kubectl run example --image=nginx"],
  },
  "control-loop": {
    title: "The control loop of a ReplicaSet",
    tables: "controller-manager",
    isEmpty: (state) => (state.stored.replicas ?? null) === null,
    advice: ["There is no ReplicaSet yet. A Deployment creates one:", CREATE],
  },
  "rolling-update": {
    title: "The rollout of a Deployment",
    tables: "controller-manager",
    isEmpty: (state) => !state.sets?.length,
    advice: ["There is no Deployment yet. Create one:", CREATE],
  },
  kubelet: {
    title: "The kubelet runs containers",
    isEmpty: (state) => !state.groups.length,
    advice: ["Create a Pod to see a kubelet start its container:", "kubectl run example --image=nginx"],
  },
  "node-failure": { title: "Heartbeats of the nodes", tables: "controller-manager" },
  "request-path": {
    title: "The path of a request",
    isEmpty: (state) => !state.services.length && !state.flows.length,
    advice: ["There is no Service yet. Create one for a Deployment:", "kubectl expose deployment NAME --port=80"],
  },
  service: {
    title: "From a Service to its Pods",
    isEmpty: (state) => !state.service,
    advice: ["There is no Service yet. Create one for a Deployment:", "kubectl expose deployment NAME --port=80"],
  },
  raft: { title: "The members of etcd", tables: "etcd" },
};

/** @typedef {{figure: string, default: string, isFirst: boolean, frames: Frame[], description: string}} Update See serve/dashboard/live_figures.py. */
/** @typedef {{figure: string, subject: string}} Choice An empty figure is the cluster's default. */

/**
 * @typedef {object} Handlers
 * @property {(key: string) => void} select Shows an object's details.
 * @property {(component?: string) => void} openDetails
 * @property {() => void} closeDetails
 * @property {() => void} onChoice Called when the user has chosen another figure.
 */

export class LiveFigure {
  /** @type {Choice} */ choice = { figure: "", subject: "" };
  /** @type {Update | undefined} */ #update;
  /** @type {Frame[]} The frame that is shown, and those that have not been played yet. */ #frames = [];
  #isDrawn = false;
  #isShown = true;
  #movedAt = 0;
  #selected = ""; // The component that gets the focus back.
  #handlers;
  #menu = /** @type {HTMLSelectElement} */ ($("figure-menu"));

  /** @param {Handlers} handlers */
  constructor(handlers) {
    this.#handlers = handlers;
    this.stage = new Stage((key) => this.#select(key));
    $("figure-button").onclick = () =>
      this.#isShown ? handlers.openDetails(FIGURES[this.#update?.figure ?? ""]?.tables) : handlers.closeDetails();
    $("figure-back").onclick = () => this.back();
    this.#menu.append(...Object.entries(MENU).map(([value, name]) => make("option", { value }, name)));
    this.#menu.onchange = () => this.choose(this.#menu.value);
    $("figure-skip").onclick = () => this.#skip();
    $("live-figure").append($("figure"), $("figure-legend"));
  }

  /** @param {string} figure @param {string} subject The key of an object that the figure must show. */
  choose(figure, subject = "") {
    if (figure === this.choice.figure && subject === this.choice.subject) return;
    this.choice = { figure, subject };
    this.#handlers.onChoice();
  }

  /** Returns to the figure that the cluster opens with. */
  back() {
    this.choose("");
  }

  /** @param {Update | undefined} update */
  receive(update) {
    if (!update) return;
    this.#update = update;
    if (update.isFirst) {
      this.#menu.value = update.figure;
      this.#frames = update.frames;
      this.#isDrawn = false;
    } else {
      const queued = [...this.#frames, ...update.frames];
      // Under a steady load, the figure must not fall further and further behind.
      this.#frames = queued.length > QUEUED_MAX ? withoutRoutine(queued).slice(-QUEUED_MAX) : queued;
    }
  }

  /** Plays new frames, or lets the timers run. @param {number} now @param {boolean} isShown */
  show(now, isShown) {
    const update = this.#update;
    this.#isShown = isShown;
    $("figure-button").hidden = false; // Not before the cluster has been loaded.
    setText("figure-button", isShown ? "Details" : "Back to the figure");
    $("live-figure").parentElement?.classList.toggle("has-figure", isShown);
    if (!isShown) this.#isDrawn = false;
    if (!update || !isShown) return;
    if (this.stage.isMoving) this.#movedAt = performance.now();
    if (!this.#isDrawn || (this.#frames.length > 1 && !this.stage.isMoving)) this.#play(update);
    else if (!this.stage.isMoving) this.stage.showTime(now);
    $("figure-skip").hidden = !this.#frames.slice(1).some((frame) => !isRoutine(frame));
  }

  /** @param {string} key */
  #select(key) {
    const figure = FIGURE_OF_COMPONENT[key.replace(/^component /, "")];
    if (figure) {
      this.#selected = key;
      this.choose(figure);
    } else if (key.startsWith("subject ")) this.choose(this.#update?.figure ?? "", key.replace("subject ", ""));
    else if (key) this.#handlers.select(key);
    else this.#handlers.openDetails();
  }

  #skip() {
    this.#isDrawn = false;
    $("figure-button").focus();
    if (this.#update) this.#play(this.#update);
  }

  /** @param {Update} update */
  #play(update) {
    const isAnimated = this.#isDrawn && !isStill();
    const hadFocus = $("live-figure").contains(document.activeElement) && document.activeElement !== this.#menu;
    const [shown, ...queued] = this.#frames;
    const added = queued.splice(0, isAnimated ? Math.max(PLAYED_MIN, queued.length / 2) : queued.length);
    // The wait until the first change has already passed on the screen.
    const now = added[0]?.now ?? shown.now;
    const isSequel = Math.max(now - shown.now, (performance.now() - this.#movedAt) / 1000) < LABELS_SECONDS;
    this.#movedAt = performance.now();
    const frames = [{ ...shown, now, messages: isSequel ? shown.messages : [] }, ...added].map(withLiveNotice);
    const last = frames[frames.length - 1];
    const { figure, description } = update;
    this.#showCaption(update, last.state);
    this.stage.show({ figure, description, frames, highlighted: [], namesPods: true }, isAnimated);
    const byRoute = new Map(added.flatMap(({ messages = [] }) => messages.map((each) => [each.route, each])));
    this.#frames = [{ ...last, messages: [...byRoute.values()] }, ...queued];
    if (hadFocus && !this.#isDrawn) this.#keepFocus();
    this.#isDrawn = true;
  }

  /** @param {Update} update @param {any} state */
  #showCaption(update, state) {
    const { title = "", isEmpty, advice = ["", ""] } = FIGURES[update.figure] ?? {};
    const isDefault = update.figure === update.default;
    $("live-figure").dataset.figure = update.figure;
    setText("figure-title", title);
    setText("figure-back", update.default === "cluster" ? "← Whole cluster" : "← Back");
    $("figure-back").hidden = isDefault && !this.choice.subject;
    // The text of a lesson or a practice says what to do with its own figure.
    $("figure-advice").hidden = isDefault || !isEmpty?.(state);
    if ($("figure-advice").textContent !== advice.join(""))
      $("figure-advice").replaceChildren(advice[0], make("code", {}, advice[1]));
  }

  /** Moves the focus when another figure has replaced the focused element. */
  #keepFocus() {
    const component = $("figure").querySelector(`[data-object="${CSS.escape(this.#selected)}"]`);
    const target = $("figure-back").hidden ? component : $("figure-back");
    if (target instanceof HTMLElement || target instanceof SVGElement) target.focus({ preventScroll: true });
  }
}

/** The Raft figure's own notice is for the author of a scenario. @param {Frame} frame @returns {Frame} */
const withLiveNotice = (frame) =>
  frame.state.members?.length === 0 ? { ...frame, state: { ...frame.state, notice: ONE_MEMBER } } : frame;

/** @param {Frame} frame */
const isRoutine = ({ isRoutine = false, messages = [] }) =>
  isRoutine || (messages.length > 0 && messages.every(({ kind }) => kind === "routine"));

/** @param {Frame[]} frames */
const withoutRoutine = (frames) =>
  frames.filter((frame, index) => !isRoutine(frame) || index === 0 || index === frames.length - 1);

/** @param {string} id @param {string} text */
function setText(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text;
}
