// The narrated lines up to now, and one object: what happened to it and because of what, and its manifest.

import { podLabel } from "./apps.js";
import { make, mark, whole } from "../shared/dom.js";
import { keyOf, nameOf, writtenFields } from "./objects.js";
import { proseElements } from "../shared/prose.js";
import { questionCard } from "../shared/question.js";
import { clock, span, stateName, tenths } from "../shared/words.js";
import { difference } from "../shared/yaml.js";

const NEW_SECONDS = 0.25; // A time is written where it differs from that above.
const FAMILY_MAX = 5, PODS_MAX = 60, WRITES_MAX = 40, FIELDS_MAX = 6;
const time = (t) => make("time", {}, clock(t), make("small", {}, tenths(t)));
const details = ({ actor, because }) => make("span", { class: "who" }, actor, ...whole(because ? ` ← ${because}` : ""));

export class Story {
  constructor(root, run, seek, isShown) {
    Object.assign(this, { root, seek, isShown, items: [] });
    this.open(run);
  }

  // Lines that are the same stay, with the focus and what is marked in them.
  open(run) {
    this.run = run;
    const before = this.items;
    this.items = run.lines.map((line, number) => {
      const sign = [line.seconds, line.text, line.isLike, run.beats[line.beat].lines.length].join();
      const item = before[number]?.dataset.sign === sign ? before[number] : this.#item(line);
      item.dataset.sign = sign;
      return item;
    });
    const shown = this.items.filter((_, number) => !run.lines[number].isLike);
    const same = shown.findIndex((item, number) => item !== this.root.children[number]);
    while (same >= 0 && this.root.children.length > same) this.root.lastChild.remove();
    if (same >= 0) this.root.append(...shown.slice(same));
    this.key = undefined;
  }

  #item(line) {
    const before = this.run.lines[line.number - 1];
    if (line.style === "say") return make("li", { class: "say" }, ...proseElements(line.prose ?? line.text));
    if (line.ask) return make("li", { class: "ask" }, make("details", {}, make("summary", {}, ...proseElements(line.prose)), questionCard(line.ask)));
    if (line.style === "before") return make("li", { class: "before" }, make("time", { title: line.date }, line.date.slice(11, 19)), make("span", {}, ...whole(line.text), details(line)));
    if (line.due) return make("li", { class: "due" }, line.text);
    if (line.style === "output" && !line.actor) return make("li", { class: "output" }, line.text);
    if (["met", "failed"].includes(line.style)) {
      const verdict = line.style === "met" ? "met: " : "not met: ";
      return make("li", { class: `verdict ${line.style}` }, mark(line.style), make("span", {}, make("span", { class: "heard" }, verdict), line.text.slice(2)));
    }
    const beat = this.run.beats[line.beat];
    const isNew = !before || line.seconds - before.seconds > NEW_SECONDS || ["say", "ask"].includes(before.style);
    const more = beat.lines.length > 1 ? `, and ${beat.lines.length - 1} more` : "";
    return make("li", { class: `line ${line.style}` }, make("button", { type: "button", onclick: () => this.seek(this.run.beats[this.run.lines[line.number].beat].to - 0.01) },
      isNew ? time(line.seconds) : make("time"), make("span", { class: "what" }, ...whole(line.text), more), details(line)));
  }

  show({ beat, t, isSilent, isOver }) {
    const told = isSilent || isOver ? this.run.lines.filter((line) => line.seconds <= t).length : 0;
    const key = `${beat.number}/${told}`;
    if (key === this.key) return;
    this.key = key;
    let last;
    this.run.lines.forEach((line, number) => {
      const isLater = (line.beat > beat.number && !(line.style === "say" && line.seconds < t)) || (line.beat === beat.number && ["met", "failed", "ask", "say"].includes(line.style) && line.seconds > Math.max(t, beat.t));
      const isNow = line === beat.line;
      this.items[number].classList.toggle("is-later", isLater);
      this.items[number].classList.toggle("is-now", isNow);
      if (isNow) this.items[number].setAttribute("aria-current", "step");
      else this.items[number].removeAttribute("aria-current");
      this.items[number].hidden = line.objects.length > 0 && !line.objects.some(this.isShown);
      if (!isLater && !line.isLike && !this.items[number].hidden) last = this.items[number];
    });
    const box = this.root.parentNode;
    if (!last) return;
    // The newest line is in sight, and the first one is whole: the list gets as much room at its end as that takes.
    const top = last.offsetTop + last.offsetHeight - box.clientHeight;
    const first = top > 0 ? (this.items.find((item) => item.offsetTop >= top) ?? last).offsetTop : 0;
    this.root.style.paddingBlockEnd = top > 0 ? `${Math.max(0, first - top)}px` : "";
    box.scrollTop = first;
  }
}

export class Life {
  // `more(key)`: the buttons of an object, and what they have answered.
  constructor(root, run, { seek, encode, choose, close, more = () => ({}) }) {
    Object.assign(this, { root, run, seek, encode, choose, close, more, manifests: new WeakMap(), isOpen: false, hasHistory: false });
  }

  show(key, { picture, beat }) {
    const change = this.run.changeOf(key, picture.turn);
    const shown = `${key}/${beat.number}/${picture.turn}/${change?.rev}`;
    if (shown === this.key) return;
    const isNew = !this.key?.startsWith(`${key}/`);
    const isAtEnd = this.root.scrollHeight - this.root.scrollTop - this.root.clientHeight < 8;
    const { acts = "", answer = "" } = this.more(key);
    const controls = () => [...this.root.querySelectorAll("button, select, summary, pre")], focus = controls().indexOf(document.activeElement);
    this.key = shown;
    this.root.replaceChildren(
      make("header", {}, make("button", { type: "button", class: "close", onclick: this.close }, "‹ Back"),
        make("h3", {}, make("small", {}, key.split(" ")[0]), " ", nameOf(key)), make("p", { class: "is-state" }, ...this.#state(key, picture)), acts),
      this.#family(key, picture), this.#members(key, picture),
      this.#thread(key, beat.number), answer, this.#history(key, beat.number), this.#manifest(change));
    if (isNew || isAtEnd) this.scroll();
    controls()[focus]?.focus({ preventScroll: true });
  }

  // The newest stands in sight; what was opened from its first line on.
  scroll(opened = this.root.querySelector(".manifest[open], .history[open], .answer:not(:empty)")) {
    const header = this.root.querySelector("header"), isPinned = getComputedStyle(header).position === "sticky";
    const top = opened ? opened.offsetTop - isPinned * header.offsetHeight : isPinned * this.root.scrollHeight;
    if (this.root.scrollHeight > this.root.clientHeight) this.root.scrollTop = top;
  }

  #state(key, { allPods: pods, nodes, services, objects }) {
    if (!objects.has(key)) return ["does not exist at this time"];
    const pod = pods.get(key), node = nodes.get(key);
    if (pod) return [mark(pod.state), stateName(pod.state), pod.node ? ` on ${nameOf(pod.node)}` : ", not scheduled"];
    if (services.has(key)) return [mark(services.get(key).length ? "running" : "failed"), `sends requests to ${services.get(key).length || "no"} Pods`];
    if (node) return [mark({ True: "running", False: "failed" }[node.ready] ?? "unknown"), node.ready === "True" ? "Ready" : `Ready=${node.ready}`, node.hasPower ? (node.isCut ? ", partitioned from the control plane" : "") : ", but actually powered off"];
    const { spec, status } = objects.get(key).object;
    if (spec?.replicas === undefined) return [];
    const ready = status?.readyReplicas ?? 0;
    return [mark(ready < spec.replicas ? "waiting" : "running"), `${ready} of ${spec.replicas} Pods ready`];
  }

  // Whom it belongs to, up to the one that a user made, and what belongs to it.
  #family(key, { objects }) {
    const keyOfOwner = ({ object }) => object.metadata.ownerReferences?.map(({ kind, name }) => keyOf({ kind, name, namespace: object.metadata.namespace })).find((each) => objects.has(each));
    const owners = [];
    for (let next = key; (next = objects.has(next) && keyOfOwner(objects.get(next))) && next !== key && !owners.includes(next);) owners.unshift(next);
    const own = [...objects].filter(([name, change]) => !name.startsWith("Pod ") && keyOfOwner(change) === key).map(([name]) => name).slice(0, FAMILY_MAX);
    const link = (each) => make("button", { type: "button", onclick: () => this.choose(each) }, `${each.split(" ")[0]} ${nameOf(each)}`);
    if (!owners.length && !own.length) return "";
    return make("p", { class: "family" }, ...owners.flatMap((each) => [link(each), " › "]), make("b", {}, key.split(" ")[0]), ...own.flatMap((each, number) => [number ? ", " : " › ", link(each)]));
  }

  // The Pods of a workload or a node, or those that a Service sends requests to.
  #members(key, { allPods: pods, services, objects }) {
    const owns = (name) => objects.get(name).object.metadata.ownerReferences?.some(({ kind, name: owner }) => key.startsWith(`${kind} `) && nameOf(key) === owner);
    const here = [...pods].filter(([name, pod]) => pod.node === key || services.get(key)?.includes(name) || owns(name)).slice(0, PODS_MAX);
    if (!here.length) return "";
    return make("p", { class: "members" }, ...here.map(([key, { state }]) =>
      make("button", { type: "button", class: "pod", "data-state": state, title: `Pod ${nameOf(key)}, ${stateName(state)}`, onclick: () => this.choose(key) }, ...podLabel(pods.get(key)))));
  }

  // What happened to the object, each with what led to it, as one thread from the first cause on.
  #thread(key, until) {
    const own = new Set(this.run.lifeOf(key, until));
    const beats = new Set([...own].flatMap((line) => [...this.run.causesOf(line), this.run.beats[line.beat]]));
    const thread = make("ol", { class: "thread", "aria-label": "History and causes" });
    let before;
    for (const beat of [...beats].sort((a, b) => a.number - b.number)) {
      const line = beat.lines.find((each) => own.has(each)) ?? beat.line;
      if (before && beat.t - before.t >= 1) thread.append(make("li", { class: "gap" }, `${span(beat.t - before.t)} later`));
      thread.append(make("li", { class: own.has(line) ? "own" : "cause" }, make("button", { type: "button", onclick: () => this.seek(beat.to - 0.01) },
        time(line.seconds), make("span", { class: "what" }, ...whole(line.text)), details(line))));
      before = beat;
    }
    return thread;
  }

  // Who wrote which field, and when.
  #history(key, until) {
    const changes = this.run.changes.filter((change) => change.key === key && change.beat <= until && !change.initial);
    if (!changes.length) return "";
    const rows = this.hasHistory ? changes.slice(-WRITES_MAX).map((change) => this.#write(change)) : [];
    const list = make("ol", {}, ...rows);
    const open = ({ target }) => {
      const isNew = target.open && !this.hasHistory;
      this.hasHistory = target.open;
      if (target.open && !list.children.length) list.append(...changes.slice(-WRITES_MAX).map((change) => this.#write(change)));
      if (isNew) this.scroll(target);
    };
    const box = make("details", { class: "history", ontoggle: open }, make("summary", { class: "fields" }, "Field changes"), list);
    box.open = this.hasHistory;
    return box;
  }

  #write(change) {
    const fields = writtenFields(change), more = fields.length - FIELDS_MAX;
    return make("li", {}, time(change.t), make("b", {}, change.by || "unknown"), ...fields.slice(0, FIELDS_MAX).map((field) => make("code", {}, field)), more > 0 ? make("small", {}, `and ${more} more fields`) : "");
  }

  #toggle(isOpen) {
    if (isOpen === this.isOpen) return;
    this.isOpen = isOpen;
    this.scroll(this.root.querySelector(".manifest[open]"));
  }

  // The YAML comes from Python, and is requested only while the manifest is open.
  #manifest(change) {
    if (!change) return "";
    const origin = make("small", {}, `revision ${change.rev ?? "unknown"}${change.by ? `, written by ${change.by}` : ""}`);
    const listing = make("pre", { tabindex: 0, "aria-label": "Manifest" });
    const draw = () => {
      const lines = this.manifests.get(change), count = lines.filter(([sign]) => sign).length;
      listing.append(...lines.map(([sign, line]) => make({ "+": "ins", "-": "del" }[sign] ?? "span", {}, `${sign || " "} ${line}\n`)));
      if (count) origin.append(`, ${count} lines changed since the previous revision`);
    };
    const load = async () => {
      this.manifests.set(change, difference(...await this.encode(change)));
      if (!listing.firstChild) draw();
      if (box.isConnected) this.scroll(box);
    };
    const ontoggle = () => {
      this.#toggle(box.open);
      if (box.open && !listing.firstChild) load().catch((error) => listing.append(`The manifest cannot be loaded: ${error.message}`));
    };
    const box = make("details", { class: "manifest", ontoggle }, make("summary", { class: "summary" }, `Manifest at ${clock(change.t)}`), make("p", {}, origin), listing);
    if (this.manifests.has(change)) draw();
    box.open = this.isOpen;
    return box;
  }
}
