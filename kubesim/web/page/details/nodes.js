// @ts-check
// The nodes as boxes with their Pods, and below them the unscheduled Pods and the Services.
//
// The elements of nodes and Pods persist between moments, so that a Pod can glide to its node and 200 nodes stay cheap.

/** @import { Run } from "./run.js" */
/** @import { Actions } from "./cluster.js" */
/** @import { Picture, Scene } from "./types.js" */

import { podLabel } from "./apps.js";
import { wire } from "./arrows.js";
import { isStill, make, mark } from "../shared/dom.js";
import { agentChips, kubeletColumn, proxyColumn, updateHeartbeat } from "./node_agents.js";
import { nameOf } from "./objects.js";
import { hasTraffic, requestCounts, serviceBar, trafficArrows } from "./traffic.js";
import { entitle, powerButton, redraw } from "./widgets.js";
import { span, stateName } from "../shared/words.js";

const DENSE_NODES = 6; // With more nodes, each is a tile.
const SIZES = { roomy: 5, plain: 10, slim: 10, small: 30, marks: Infinity }; // Pod sizes, and the most Pods per node.
const BARS = [
  { resource: "cpu", label: "CPU", unit: 1000, suffix: "" },
  { resource: "memory", label: "memory", unit: 2 ** 30, suffix: " Gi" },
];
const MOVING_PODS_MAX = 60;
const QUEUE_SHOWN_MAX = 6;
const MOVE = { duration: 300, easing: "ease-out" };

/** The box of one node. */
class NodeBox {
  /** @param {string} key @param {boolean} isDense @param {Actions} actions */
  constructor(key, isDense, { choose, toggle, power }) {
    const name = nameOf(key);
    this.name = name;
    this.part = `node/${name}`;
    /** @type {any} The entry that is drawn. */ this.entry = undefined;
    this.opener = make("button", { type: "button", class: "name", onclick: () => toggle(this.part) }, name);
    const title = `Show the Node object of ${name}`;
    this.state = make("button", {
      type: "button",
      class: "state",
      "data-show": key,
      title,
      onclick: () => choose(key),
    });
    this.power = power && powerButton((self) => power(key, self));
    this.agents = make("div", { class: "agents" });
    this.bars = BARS.map(({ label }) => ({ label, fill: make("b"), amount: make("span") }));
    const bars = this.bars.map(({ label, fill, amount }) =>
      make("p", {}, make("span", {}, label), make("i", {}, fill), amount),
    );
    this.pods = make("div", { class: "pods" });
    this.countdown = { text: make("span"), fill: make("b") };
    this.wait = make("div", { class: "wait" }, this.countdown.text, make("i", {}, this.countdown.fill));
    this.inside = make("div", { class: "node-inside" });
    this.traffic = make("div", { class: "traffic-wire" });
    this.element = make(
      "article",
      { class: "node", "data-node": name, "data-part": this.part, role: "group", title: isDense && name },
      make("header", {}, this.opener, this.state, this.power),
      make(
        "div",
        { class: "node-main" },
        this.agents,
        make("div", { class: "capacity" }, ...bars),
        this.pods,
        this.wait,
      ),
      this.inside,
    );
    this.slot = isDense
      ? make("div", { class: "tile" }, this.element)
      : make("div", { class: "slot" }, wire(this.part), this.element, this.traffic);
  }

  /** @param {any} entry */
  drawState(entry) {
    if (entry === this.entry) return;
    this.entry = entry;
    const { ready, sign, word, taints, hasPower, isCut } = entry;
    entitle(this.power, `${hasPower ? "Stop" : "Start"} ${this.name}`);
    this.element.classList.toggle("has-no-power", !hasPower);
    this.element.classList.toggle("is-cut", isCut);
    this.element.classList.toggle("is-lost", ready !== "True");
    this.state.dataset.word = word;
    this.state.replaceChildren(mark(sign), word);
    const tainted = taints.length ? `, tainted ${taints.join(", ")}` : "";
    this.opener.setAttribute("aria-label", `Node ${this.name}, ${word}${tainted}`);
  }

  /** Draws the requests of the Pods of all namespaces. @param {any[]} pods */
  drawBars(pods) {
    BARS.forEach(({ resource, unit, suffix }, place) => {
      const used = pods.reduce((sum, pod) => sum + pod[resource], 0);
      const all = this.entry[resource];
      const number = (/** @type {number} */ value) => Number((value / unit).toFixed(value < unit ? 2 : 1));
      const { label, fill, amount } = this.bars[place];
      fill.style.inlineSize = `${Math.min(100, (100 * used) / (all || Infinity))}%`;
      amount.textContent = `${number(used)} of ${number(all)}${suffix}`;
      amount.parentElement?.setAttribute("title", `${label} requested by Pods: ${amount.textContent}`);
    });
  }

  /** Draws the time without heartbeats, or the time until the Pods are evicted. @param {number} t */
  drawCountdown(t) {
    const { hasPower = true, isCut = false, wait } = this.entry ?? {};
    const isCounting = t < wait?.due;
    const parts = [hasPower ? isCut && "partitioned" : "down"];
    if (isCounting && wait.why === "silence") parts.push(`no heartbeat for ${span(t - wait.begin)}`);
    else if (isCounting) parts[0] = `Pods evicted in ${span(wait.due - t)}`;
    const text = parts.filter(Boolean).join(", ");
    if (this.countdown.text.textContent !== text) this.countdown.text.textContent = text;
    this.wait.classList.toggle("is-on", text !== "");
    this.wait.classList.toggle("has-clock", isCounting);
    if (isCounting) this.countdown.fill.style.inlineSize = `${(100 * (t - wait.begin)) / (wait.due - wait.begin)}%`;
  }
}

export class Nodes {
  /** @type {Map<string, {element: HTMLElement, entry?: any, drawn?: string}>} */ pods = new Map();
  /** @type {Picture | undefined} The picture that is drawn. */ picture;
  opened = "";

  /** @param {HTMLElement} root @param {Run} run @param {Actions} actions */
  constructor(root, run, actions) {
    const count = run.nodes.length;
    this.root = root;
    this.actions = actions;
    this.isDense = count > DENSE_NODES;
    root.classList.toggle("dense", this.isDense);
    root.style.setProperty("--tile", count > 100 ? "max(1.25rem, 3.2cqmin)" : `${count > 30 ? 2 : 3.5}rem`);
    this.nodes = new Map(run.nodes.map(({ key }) => [key, new NodeBox(key, this.isDense, actions)]));
    const zones = Map.groupBy(run.nodes, ({ zone }) => (this.isDense ? zone : ""));
    const groups = [...zones].map(([zone, members]) => {
      const grid = make("div", { class: "grid" }, ...members.map(({ key }) => this.nodes.get(key)?.slot));
      return make("div", { class: "zone" }, zone && make("h3", {}, `zone ${zone}`), grid);
    });
    this.stage = make("div", { class: "opened-tile" }); // Holds the open node of a large cluster.
    this.more = make("span", { class: "more" });
    this.queue = make("div", { class: "queue" }, make("small", {}, "Not scheduled"));
    this.services = make("div", { class: "services", role: "group", "aria-label": "Services" });
    this.element = make(
      "div",
      { class: "all-nodes" },
      this.isDense ? wire("nodes") : "",
      this.stage,
      make("div", { class: "nodes" }, ...groups),
      make("div", { class: "below" }, this.services, this.queue),
    );
    this.open(run);
  }

  /** Continues with a longer history of the same nodes. @param {Run} run */
  open(run) {
    this.element.classList.toggle("has-traffic", hasTraffic(run));
  }

  /** Makes the next `show` draw everything again. */
  invalidate() {
    this.picture = undefined;
  }

  /** Draws a moment. With `isMoving`, Pods glide to their new places. @param {Scene} scene @param {boolean} isMoving */
  show(scene, isMoving) {
    const { picture, open, moment } = scene;
    const isOpened = open !== this.opened;
    const isChanged = picture.entries !== this.picture?.entries || isOpened;
    const boxes = [...this.nodes.values()].filter((box) => !this.isDense || box.part === open);
    if (isOpened) this.#open(open);
    if (isChanged || picture.turn !== this.picture?.turn) {
      const glides = isChanged && isMoving && !isStill() && picture.pods.size <= MOVING_PODS_MAX;
      const before = glides ? this.#places() : undefined;
      const isNew = isChanged || scene.entries.get("traffic") !== this.picture?.views.get("nodes")?.get("traffic");
      if (isNew) this.#drawServices(scene); // First, because `redraw` reads the layout, which the Pods would invalidate.
      if (isChanged) this.#arrange(picture, boxes);
      if (isNew) this.#drawPods(scene);
      for (const box of boxes) this.#drawAgents(box, scene);
      if (isChanged) this.#fit();
      if (before) this.#glide(before);
      this.picture = picture;
    }
    for (const box of boxes) {
      box.drawCountdown(moment.t);
      updateHeartbeat(box.element, box.name, scene);
    }
  }

  /** @param {string} open */
  #open(open) {
    this.opened = open;
    for (const { part, slot, element, opener } of this.nodes.values()) {
      const isOpen = part === open;
      const hasFocus = opener === document.activeElement;
      slot.classList.toggle("has-open-node", isOpen);
      element.classList.toggle("is-opened", isOpen);
      opener.setAttribute("aria-expanded", String(isOpen));
      const parent = this.isDense && isOpen ? this.stage : slot;
      if (element.parentElement !== parent) parent.append(element);
      if (hasFocus) opener.focus({ preventScroll: true });
    }
    if (this.stage.firstChild) this.element.scrollTop = 0;
  }

  /** @param {NodeBox} box @param {Scene} scene */
  #drawAgents({ name, part, agents, inside, traffic }, scene) {
    const isOpen = part === scene.open;
    redraw(agents, isOpen ? [] : agentChips(name, scene));
    redraw(inside, isOpen ? [kubeletColumn(name, scene), proxyColumn(name, scene)] : []);
    redraw(traffic, trafficArrows(scene.entries.get("traffic")?.nodes[name]));
  }

  /** @param {Scene} scene */
  #drawPods(scene) {
    const traffic = scene.entries.get("traffic");
    for (const [key, pod] of this.pods) {
      const entry = scene.picture.allPods.get(key);
      const requests = traffic?.pods[key];
      const home = this.nodes.get(entry.node);
      const isLabelled = !this.isDense || !home || home.part === scene.open;
      const drawn = `${isLabelled} ${JSON.stringify(requests)}`;
      if (pod.entry === entry && pod.drawn === drawn) continue;
      Object.assign(pod, { entry, drawn });
      drawPod(pod.element, key, entry, requests, isLabelled);
    }
  }

  /** @param {Scene} scene */
  #drawServices(scene) {
    const highlight = (/** @type {string} */ service, /** @type {boolean} */ isOn) => {
      const endpoints = new Set(isOn ? this.picture?.services.get(service) : []);
      for (const [key, { element }] of this.pods) element.classList.toggle("is-endpoint", endpoints.has(key));
    };
    const shown = [...scene.picture.services.keys()].filter(scene.isShown);
    redraw(
      this.services,
      shown.map((key) => serviceBar(key, scene, highlight)),
    );
  }

  /** @param {Picture} picture @param {NodeBox[]} boxes The nodes that are drawn in full. */
  #arrange(picture, boxes) {
    const queued = this.#arrangePods(picture);
    this.queue.hidden = !queued;
    this.more.textContent = queued > QUEUE_SHOWN_MAX ? `+${queued - QUEUE_SHOWN_MAX}` : "";
    this.queue.append(this.more);
    for (const [key, box] of this.nodes) {
      box.slot.hidden = !picture.nodes.has(key);
      box.element.hidden = box.slot.hidden;
      if (!box.slot.hidden) box.drawState(picture.nodes.get(key));
    }
    if (!boxes.length) return;
    const pods = Map.groupBy(picture.allPods.values(), ({ node }) => node);
    for (const box of boxes) if (box.entry) box.drawBars(pods.get(`Node ${box.name}`) ?? []);
  }

  /** Puts every Pod into its node, beside those of its app. Returns how many have no node. @param {Picture} picture */
  #arrangePods({ allPods }) {
    const { choose, isShown } = this.actions;
    for (const [key, pod] of this.pods) {
      if (allPods.has(key) && isShown(key)) continue;
      pod.element.remove();
      this.pods.delete(key);
    }
    const shown = [...allPods].filter(([key]) => isShown(key));
    const apps = Map.groupBy(shown, ([, { app }]) => app);
    /** @type {Map<HTMLElement, number>} */
    const places = new Map([[this.queue, 1]]); // The queue begins with its label.
    let queued = 0;
    for (const [key, { node }] of [...apps.keys()].sort().flatMap((app) => apps.get(app) ?? [])) {
      const parent = this.nodes.get(node)?.pods ?? this.queue;
      if (parent === this.queue && ++queued > QUEUE_SHOWN_MAX) {
        this.pods.get(key)?.element.remove();
        continue;
      }
      const pod = this.pods.get(key) ?? {
        element: make("button", { type: "button", class: "pod", "data-show": key, onclick: () => choose(key) }),
      };
      this.pods.set(key, pod);
      const place = places.get(parent) ?? 0;
      places.set(parent, place + 1);
      if (parent.children[place] !== pod.element) parent.insertBefore(pod.element, parent.children[place] ?? null);
    }
    return queued;
  }

  /** Chooses the largest size at which all Pods are visible. */
  #fit() {
    const most = Math.max(0, ...[...this.nodes.values()].map(({ pods }) => pods.children.length));
    for (const [size, count] of Object.entries(SIZES)) {
      if (most > count) continue;
      this.root.dataset.size = size;
      const isSmallest = size === "small" && most <= SIZES.plain;
      if (this.isDense || isSmallest || this.element.scrollHeight <= this.element.clientHeight + 1) return;
    }
  }

  #places() {
    const connected = [...this.pods].filter(([, pod]) => pod.element.isConnected);
    return new Map(connected.map(([key, pod]) => [key, pod.element.getBoundingClientRect()]));
  }

  /** @param {Map<string, DOMRect>} before */
  #glide(before) {
    for (const [key, to] of this.#places()) {
      const element = this.pods.get(key)?.element;
      const from = before.get(key);
      if (!from) element?.animate([{ opacity: 0, transform: "scale(.6)" }, {}], MOVE);
      else if (Math.hypot(from.x - to.x, from.y - to.y) > 2) {
        const shift = `translate(${from.x - to.x}px, ${from.y - to.y}px)`;
        const scale = `scale(${from.width / to.width}, ${from.height / to.height})`;
        element?.animate({ transform: [`${shift} ${scale}`, "none"], transformOrigin: ["0 0", "0 0"] }, MOVE);
      }
    }
  }
}

/**
 * Draws a Pod. One that is too small for its label shows its revision by colour and shape.
 * @param {HTMLElement} element @param {string} key @param {any} entry
 * @param {Record<string, number> | undefined} requests @param {boolean} isLabelled
 */
function drawPod(element, key, entry, requests, isLabelled) {
  const { node, state, colour, revision } = entry;
  Object.assign(element.dataset, { state, colour: colour ?? "" });
  element.classList.toggle("is-even-revision", revision > 0 && revision % 2 === 0);
  element.classList.toggle("has-requests", Boolean(requests));
  element.tabIndex = isLabelled ? 0 : -1;
  element.replaceChildren(...(isLabelled ? [...podLabel(entry), requestCounts(requests)] : []));
  const place = node ? ` on ${nameOf(node)}` : ", not scheduled";
  element.title = `Pod ${nameOf(key)}, ${stateName(state)}${place}${revision ? `, revision ${revision}` : ""}`;
}
