// What a cluster was made for. An exercise: its question, its goals, ticked as they are reached, and its hints. Or a
// lesson: what its author says, and the question that it waits at. Title and buttons never scroll away.

import { nextButton } from "./course.js";
import { make, mark } from "./dom.js";
import { inline, markdown } from "./prose.js";
import { questionCard } from "./question.js";

const LOOK_SECONDS = 1;

// Shows it at the beginning of `place`, and returns its first state; nothing for a plain cluster.
export async function showExercise(place, ask) {
  const asked = (path) => ask(path, {}).catch(() => undefined); // While it begins anew it does not answer.
  for (const [path, draw] of [["do/exercise", drawExercise], ["do/lesson", drawLesson]]) {
    const first = await asked(path);
    if (!first?.title) continue;
    const sheet = new Sheet(place, await nextButton(ask));
    const look = async (action) => {
      if (action) await asked(action);
      const now = await asked(path);
      if (now && (now.began !== first.began || now.title !== first.title)) location.reload(); // This is another cluster.
      else if (now) draw(sheet, now, look);
    };
    draw(sheet, first, look);
    setInterval(() => document.hidden || look(), LOOK_SECONDS * 1000);
    return first;
  }
  return undefined;
}

// Parts that are drawn anew only when their facts change: focus, marked text and half an answer stay.
class Sheet {
  constructor(place, next) {
    const part = (tag, name) => { this[name] = make(tag, { class: name }); return this[name]; };
    const room = (name, ...parts) => make("div", { class: "room", tabindex: 0, role: "group", "aria-label": name }, ...parts);
    this.next = next;
    this.facts = new Map();
    place.prepend(make("section", { class: "exercise", "aria-label": "Task" }, part("h3", "title"), room("Instructions", part("div", "prose")),
      room("Progress", part("ul", "goals"), part("ol", "hints"), part("div", "ending")), part("p", "acts")));
    new ResizeObserver(() => this.#showNews()).observe(place);
  }

  #showNews() {
    if (this.news?.isConnected) this.goals.parentNode.scrollTop = this.news.offsetTop;
  }

  put(name, facts, draw, isNews = false) {
    if (this.facts.get(name) === JSON.stringify([facts])) return;
    this.facts.set(name, JSON.stringify([facts]));
    const part = this[name], hadFocus = part.contains(document.activeElement);
    part.replaceChildren(...draw());
    if (hadFocus) part.querySelector("button")?.focus();
    const news = isNews && (name === "ending" ? part.firstElementChild : part.lastElementChild);
    if (news) { this.news = news; requestAnimationFrame(() => this.#showNews()); }
  }
}

const goalItem = ({ say, holds, seen, lost }) => make("li", { "data-holds": String(holds) }, mark(holds ? "met" : lost ? "failed" : "open"),
  make("span", {}, make("span", { class: "heard" }, holds ? "Reached: " : "Not yet: "), ...inline(say), seen ? make("small", {}, seen) : "",
    lost ? make("small", {}, ...inline("This cannot be undone: `kubesim exercise reset` starts over.")) : ""));

function drawExercise(sheet, { title, question, goals, hints, hintsLeft, because = "", ask: questions = [] }, look) {
  const reached = goals.filter((goal) => goal.holds).length, isSolved = reached === goals.length;
  const hint = hintsLeft ? (hints.length ? "Next hint" : "Hint") : "No more hints";
  sheet.put("title", reached, () => [title, " ", make("small", { class: isSolved && "is-solved" }, isSolved ? "solved" : `${reached} of ${goals.length}`)]);
  sheet.put("prose", question, () => markdown(question));
  sheet.put("goals", goals, () => goals.map(goalItem));
  sheet.put("hints", [hints, isSolved], () => (isSolved ? [] : hints).map((text) => make("li", { class: "prose" }, ...markdown(text))), true);
  sheet.put("ending", isSolved, () => (isSolved ? [make("div", { class: "solved prose", role: "status" }, make("h4", {}, "Solved."), ...markdown(because)), ...questions.map((each) => questionCard(each))] : []), true);
  sheet.put("acts", [isSolved, hint], () => [isSolved ? sheet.next : make("button", { type: "button", class: "act-on", disabled: !hintsLeft, onclick: () => look("do/exercise/hint") }, hint)]);
}

function drawLesson(sheet, { title, about, lines, question, end }, look) {
  const item = ({ style, text }) => {
    if (["met", "failed"].includes(style)) return make("li", {}, mark(style), make("small", {}, text.slice(2)));
    return make("li", {}, make({ say: "b", step: "code" }[style] ?? "small", {}, ...(style === "say" ? inline(text) : [text])));
  };
  sheet.put("title", title, () => [title]);
  sheet.put("prose", about, () => markdown(about));
  sheet.put("goals", lines, () => lines.map(item), !question);
  sheet.put("ending", [question, end], () => (question ? [questionCard(question, () => look("do/resume"))] : end ? [make("p", { class: "solved" }, end)] : []), true);
  sheet.put("acts", end, () => [end ? sheet.next : ""]);
}
