// @ts-check
// Draws the page at one moment. The caller chooses the moment: main.js for a recording, live.js for a running cluster.

/** @import { Layout } from "./layout.js" */
/** @import { Run } from "./run.js" */
/** @import { Beat, Moment, Picture } from "./types.js" */

import { Cluster } from "./cluster.js";
import { $, enlarge, make, mark, theme, whole } from "../shared/dom.js";
import { LayoutChoice } from "./layout.js";
import { Life, Story } from "./story.js";
import { Timeline } from "./timeline.js";
import { clock, news, tenths } from "../shared/words.js";

const PLAY = "M4 2.500v11l9.500-5.500z";
const PAUSE = "M3.500 2.500h3v11h-3zM9.500 2.500h3v11h-3z";

/** @param {string} key */
const namespaceOf = (key) => key.match(/ ([^/]+)\//)?.[1];
/** @param {string} id */
const select = (id) => /** @type {HTMLSelectElement} */ ($(id));
/** @param {string} selector */
const focus = (selector) =>
  /** @type {HTMLElement | null} */ (document.querySelector(selector))?.focus({ preventScroll: true });

/** Whether an object is in the selected namespace. By default, system namespaces are hidden. @param {string} key */
function isShown(key) {
  const namespace = namespaceOf(key);
  const selected = select("namespaces").value;
  return !namespace || (selected ? namespace === selected : !namespace.startsWith("kube-"));
}

/**
 * @typedef {object} Handlers
 * @property {(playhead: number) => void} seek
 * @property {any} encode Turns an object into YAML.
 * @property {any} [more] Returns the buttons and answers of an object.
 * @property {(key: string, button: HTMLElement) => void} [power] Stops or starts a node or a component.
 */

export class View {
  /** @type {Moment | undefined} */ moment;
  /** @type {string | undefined} The object whose details are shown. */ chosen;
  /** @type {{what: string, why: string} | undefined} Replaces the headline. */ notice;
  /** @type {(() => void) | undefined} Called when the user chooses an object or a layout. */ onChoice;
  /** @type {Layout} */ layout = { open: "none", hide: [], hasLanes: true };
  #choice = new LayoutChoice();
  #announced = "";
  #listed = "";

  /** @param {Run} run @param {Handlers} handlers */
  constructor(run, { seek, encode, more, power }) {
    const choose = (/** @type {string} */ key) => this.choose(key);
    const toggle = (/** @type {string} */ name) => this.setLayout({ open: this.layout.open === name ? "none" : name });
    this.run = run;
    this.actions = { choose, toggle, power, isShown };
    this.cluster = new Cluster($("cluster"), run, this.actions);
    this.timeline = new Timeline($("track"), run, seek);
    this.story = new Story(
      $("lines"),
      run,
      seek,
      (/** @type {string} */ key) => !select("namespaces").value || isShown(key),
    );
    const follow = (/** @type {string} */ key) => this.choose(key, true);
    this.life = new Life($("life"), run, { seek, encode, more, choose: follow, close: () => this.choose() });
    this.open(run);
    this.#connectControls();
  }

  #connectControls() {
    $("lanes-button").onclick = () => this.setLayout({ hasLanes: !this.layout.hasLanes });
    $("theme").onclick = theme;
    $("wall").onclick = () => this.wall();
    $("objects").onchange = () => this.choose(select("objects").value, true);
    $("namespaces").onchange = () => {
      this.#listObjects();
      this.again();
    };
    $("legend-button").onclick = () => /** @type {HTMLDialogElement} */ ($("legend")).showModal();
    for (const button of document.querySelectorAll("dialog header button")) {
      button.addEventListener("click", () => button.closest("dialog")?.close());
    }
    for (const item of $("legend").querySelectorAll("li")) {
      const { state } = item.dataset;
      item.prepend(make("span", { class: "pod", "data-state": state, "data-colour": 0 }, mark(state)));
    }
    addEventListener("hashchange", (event) => this.readLayout(event.newURL));
    let size = "";
    new ResizeObserver(([{ contentRect }]) => {
      if (size === `${contentRect.width}×${contentRect.height}`) return;
      size = `${contentRect.width}×${contentRect.height}`;
      requestAnimationFrame(() => this.again());
    }).observe($("cluster"));
  }

  /** Shows another run, or the same one with a longer history. @param {Run} run */
  open(run) {
    const nodesOf = (/** @type {Run} */ { nodes }) => nodes.map(({ key }) => key).join();
    if (nodesOf(run) === nodesOf(this.run)) this.cluster.open(run);
    else this.cluster = new Cluster($("cluster"), run, this.actions);
    this.run = run;
    this.timeline.open(run);
    this.story.open(run);
    Object.assign(this.life, { run });
    this.#listObjects();
  }

  /**
   * `isMoving` animates the Pods that have moved. `isFast` leaves countdowns out of the headline, where they would flicker.
   * @param {Moment} moment
   */
  show(moment, { isMoving = false, isFast = false } = {}) {
    this.moment = moment;
    this.layout = this.#choice.at(moment.picture);
    const { what, why } = this.notice ?? news(this.run, moment, isFast, this.layout.open);
    showClock(moment.t, !moment.isSilent);
    put("headline", what);
    put("why", why);
    $("why").title = why;
    showScore(moment.picture);
    $("lanes-button").setAttribute("aria-pressed", String(this.layout.hasLanes));
    $("track").parentElement?.classList.toggle("has-lanes", this.layout.hasLanes);
    this.cluster.show(moment, this.layout, isMoving);
    this.timeline.move(moment.playhead);
    this.story.show(moment);
    if (this.chosen) this.life.show(this.chosen, moment);
    Object.assign($("scrub"), { max: this.run.length, value: moment.playhead });
    $("scrub").setAttribute("aria-valuetext", `${clock(moment.t)}, ${what}`);
    const announced = [moment.beat.number, moment.isSilent, moment.stop, this.chosen].join();
    if (announced === this.#announced) return;
    this.#announced = announced;
    $("heard").textContent = `${clock(moment.t)}: ${what} ${why}`;
    this.#showCauses(moment.beat);
  }

  /** Draws the moment again, after the size of the window or of the text has changed. */
  again() {
    this.#choice.measure();
    this.cluster.invalidate();
    this.story.key = undefined;
    this.life.key = undefined;
    this.#announced = "";
    if (this.moment) this.show(this.moment);
  }

  /** @param {Partial<Layout>} fields */
  setLayout(fields) {
    Object.assign(this.#choice.chosen, fields);
    this.again();
    this.onChoice?.();
  }

  /** Takes the layout from a URL. */
  readLayout(url = location.href) {
    this.#choice.read(new URLSearchParams(new URL(url).hash.slice(1)));
    this.again();
  }

  layoutParameters() {
    return this.#choice.parameters();
  }

  /** Shows an object's details, or hides them if they are shown and `isKept` is false. @param {string} [key] */
  choose(key, isKept = false) {
    const before = this.chosen;
    const chosen = key && (isKept || key !== before) ? key : undefined;
    this.chosen = chosen;
    $("story").hidden = Boolean(chosen);
    $("life").hidden = !chosen;
    select("objects").value = chosen ?? "";
    for (const element of document.querySelectorAll(".is-chosen")) element.classList.remove("is-chosen");
    if (chosen) document.querySelector(`[data-show="${CSS.escape(chosen)}"]`)?.classList.add("is-chosen");
    this.again();
    if (chosen) {
      $("side").scrollIntoView({ block: "nearest" });
      focus("#life .close");
    } else if (before) focus(`.cluster [data-show="${CSS.escape(before)}"]`);
    this.onChoice?.();
  }

  /** Switches the large text for a projector. @param {boolean} [isOn] */
  wall(isOn) {
    enlarge($("wall"), isOn);
    this.again();
  }

  /** Marks the causes of the current line, or of the chosen object's last line, on the timeline. @param {Beat} beat */
  #showCauses(beat) {
    const line = this.chosen ? this.run.lifeOf(this.chosen, beat.number).at(-1) : beat.line;
    this.timeline.thread(line && [...this.run.causesOf(line), this.run.beats[line.beat]]);
  }

  /** Lists every object of the run by kind, including those that the picture does not draw. */
  #listObjects() {
    const all = [...new Set(this.run.changes.map((change) => change.key))].sort();
    const filter = select("namespaces");
    const selected = filter.value;
    if (`${selected} ${all}` === this.#listed) return;
    this.#listed = `${selected} ${all}`;
    const withPods = all.filter((key) => key.startsWith("Pod ")).map(namespaceOf);
    const names = [...new Set([selected, ...withPods])].filter(Boolean).sort();
    filter.replaceChildren(filter.options[0], ...names.map((name) => make("option", {}, name)));
    Object.assign(filter, { value: selected, hidden: names.every((name) => name === "default") });
    const byKind = Map.groupBy(selected ? all.filter(isShown) : all, (key) => key.split(" ")[0]);
    const groups = [...byKind].map(([kind, keys]) =>
      make(
        "optgroup",
        { label: kind },
        ...keys.map((key) => make("option", { value: key }, key.slice(kind.length + 1))),
      ),
    );
    const objects = select("objects");
    objects.replaceChildren(objects.options[0], ...groups);
    objects.value = this.chosen ?? "";
  }
}

/** @param {number} seconds */
export function showClock(seconds, hasTenths = false) {
  put("clock", clock(seconds), hasTenths ? tenths(seconds) : "");
}

/** @param {Picture} picture */
function showScore({ ready, wanted }) {
  $("score").hidden = wanted === 0;
  put("score", `${ready}`, `of ${wanted}`, "Pods Ready");
  $("score").classList.toggle("is-short", ready < wanted);
}

/** Sets a text, in which backticks mark code, and its smaller additions. @param {string} id @param {string} main @param {string[]} additions */
function put(id, main, ...additions) {
  const element = $(id);
  const text = [main, ...additions].join("");
  if (element.dataset.text === text) return;
  element.dataset.text = text;
  const parts = main.split(/`([^`]+)`/).flatMap((part, number) => (number % 2 ? make("code", {}, part) : whole(part)));
  element.replaceChildren(...parts, ...additions.map((part) => make("span", {}, part)));
}

/** @param {boolean} isPlaying @param {string} play The label while paused. @param {string} pause The label while playing. */
export function playButton(isPlaying, play, pause) {
  $("play-shape").setAttribute("d", isPlaying ? PAUSE : PLAY);
  for (const name of ["aria-label", "title"]) $("play").setAttribute(name, isPlaying ? pause : play);
}

/** Handles keys anywhere on the page, unless the focused element needs them. @param {Record<string, () => unknown>} keys */
export function listen(keys) {
  addEventListener("keydown", (event) => {
    const target = /** @type {Element} */ (event.target);
    if (event.ctrlKey || event.metaKey || event.altKey || $("rooms").hidden) return;
    if (target.closest("select, pre, input:not(#scrub), dialog, .asked, #task, #terminal")) return;
    if (event.key === " " && target.closest("button, summary")) return; // It presses that button.
    if (!keys[event.key]) return;
    event.preventDefault();
    keys[event.key]();
  });
}
