// Which panels are visible. On a laptop the instructions and the terminal are, on a tablet the terminal, and on a phone,
// in an embed and beside a recording none. The others are tabs that share one place.

import { $, make } from "../shared/dom.js";
import { messageElements, proseElements, proseWithoutRunButtons } from "../shared/prose.js";
import { addSplitter } from "./splitter.js";

const NAMES = { cluster: "Figure", text: "Instructions", editor: "Editor", terminal: "Terminal" };
const ALWAYS = { wide: ["text", "terminal"], stacked: ["terminal"], single: [] };
const WIDE = matchMedia("(min-width: 60rem)"), NARROW = matchMedia("(max-width: 40rem)");
const SOLVED = make("small", { id: "solved-badge" }, "solved");
const root = document.documentElement;
let offered = [];
let chosen;
let isTerminalHidden = false;
let isOnePanel = false;

// Both take effect with the next `offer`.
export const hideTerminal = () => { isTerminalHidden = true; };
export const showOnePanel = () => { isOnePanel = true; };

export const shownPanel = () => offered.find((name) => $(`choose-${name}`).ariaPressed === "true");

export function offer(names, first) {
  offered = names;
  chosen = first;
  arrange();
}

// A narrow window may show another panel than the instructions.
export function showSolved(isSolved) {
  if (isSolved) $("choose-text").append(SOLVED);
  else SOLVED.remove();
}

export function reveal(name) {
  if (name === "terminal") isTerminalHidden = false;
  if (!ALWAYS[root.dataset.layout].includes(name)) chosen = name;
  arrange();
}

function layout() {
  if (isOnePanel || NARROW.matches || !offered.includes("terminal")) return "single";
  return WIDE.matches && offered.includes("text") ? "wide" : "stacked";
}

function arrange() {
  root.dataset.layout = layout();
  const always = offered.filter((name) => ALWAYS[root.dataset.layout].includes(name));
  const others = offered.filter((name) => !always.includes(name)), shown = others.includes(chosen) ? chosen : others[0];
  for (const name of Object.keys(NAMES)) {
    $(`${name}-panel`).hidden = name !== shown && !always.includes(name);
    $(`choose-${name}`).hidden = !others.includes(name);
    $(`choose-${name}`).setAttribute("aria-pressed", name === shown);
  }
  const canHideTerminal = always.includes("terminal");
  if (canHideTerminal) $("terminal-panel").hidden = isTerminalHidden;
  $("toggle-terminal").hidden = !canHideTerminal;
  $("toggle-terminal").textContent = isTerminalHidden ? "Show terminal" : "Hide terminal";
  $("choice").hidden = others.length < 2;
  // The bar has room for the tabs in a wide window, which leaves more height for the cluster.
  const tabsPlace = WIDE.matches ? $("bar") : $("panels");
  if ($("choice").parentNode !== tabsPlace) tabsPlace.insertBefore($("choice"), WIDE.matches ? $("library") : $("text-panel"));
}

// A line below the bar. With `share` (0 to 1, or NaN for an unknown one) it tells of loading.
export function tell(text, share) {
  $("notice").hidden = !text;
  $("notice").classList.add("is-told");
  $("notice-text").replaceChildren(...messageElements(text));
  $("progress").hidden = share === undefined;
  $("dismiss").hidden = share !== undefined;
  if (Number.isFinite(share)) $("progress").value = share;
  else $("progress").removeAttribute("value");
}

// Shows the recording or the dashboard, whose theme and text size then count for the whole page.
export function frame(address, title) {
  const element = make("iframe", { src: address, title });
  element.onload = () => {
    const inner = element.contentDocument?.documentElement;
    if (!inner) return;
    if (root.dataset.theme) inner.dataset.theme = root.dataset.theme;
    const copy = () => {
      if (inner.dataset.theme) root.dataset.theme = inner.dataset.theme;
      root.classList.toggle("wall", offered.includes("terminal") && inner.classList.contains("wall"));
    };
    new MutationObserver(copy).observe(inner, { attributeFilter: ["data-theme", "class"] });
    copy();
  };
  $("cluster-panel").replaceChildren(element);
  return element;
}

export function entitle(title) {
  $("name").textContent = title;
  document.title = `${title} · kubesim`;
}

// The commands of a lesson's text are for an installed kubesim, so they are no buttons unless `runs`.
export function read(prose, runs = false) {
  $("reading").replaceChildren(...(runs ? proseElements(prose) : proseWithoutRunButtons(prose)));
}

function toggleTerminal() {
  isTerminalHidden = !isTerminalHidden;
  arrange();
  if (!isTerminalHidden) $("terminal-panel").dispatchEvent(new Event("opened"));
}

// The terminal is last, because Tab does not leave it.
const sections = ["text", "cluster", "editor", "terminal"].map((name) => make("section", { id: `${name}-panel`, "aria-label": NAMES[name], hidden: true }));
$("panels").append(make("nav", { id: "choice", "aria-label": "Panels" }), ...sections);
$("text-panel").append(make("div", { id: "text", tabindex: 0 }, make("div", { id: "sheet" }), make("div", { id: "reading", class: "prose" })));
$("notice").append(make("progress", { id: "progress", "aria-label": "Loading", hidden: true }));
$("notice").append(make("button", { id: "dismiss", type: "button", "aria-label": "Close this notice", hidden: true, onclick: () => tell("") }, "×"));
$("choice").append(...Object.entries(NAMES).map(([name, text]) => make("button", { type: "button", id: `choose-${name}`, onclick: () => reveal(name) }, text)));
$("choice").append(make("button", { type: "button", id: "toggle-terminal", onclick: toggleTerminal }));
addSplitter($("text-panel"), { edge: "right", name: "task-width", label: "Resize the instructions" });
addSplitter($("terminal-panel"), { edge: "top", name: "terminal-height", label: "Resize the terminal" });
WIDE.onchange = NARROW.onchange = arrange;
arrange();
// Safari lays a keyboard on screen over the page instead of making the page smaller.
visualViewport.onresize = () => { document.body.style.blockSize = `${visualViewport.height * visualViewport.scale}px`; };
