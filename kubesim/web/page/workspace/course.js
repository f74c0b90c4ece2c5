// The library: courses with their chapters, and all lessons, experiments and exercises by topic. Completed steps are ticked.

import { make, mark } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { definitions, glossaryView, searchView } from "./search.js";

const LEVELS = ["", "easy", "medium", "hard"];

// Opens a step. `kubesim course open` answers with the URL of its page, and a dashboard replaces its cluster.
async function goTo(ask, target) {
  const { address } = await ask("do/course/go", target);
  if (address) location.assign(address);
}

// Fills `place`, and opens the view with this title. On a site, `searchAddress` gives the URL of the full search.
export async function showPath(place, ask, firstTitle = "", searchAddress = undefined) {
  const { courses, topics, drills = [], glossary, prose, course } = await ask("do/course", {});
  const note = make("p", { role: "status", class: "note" }), list = make("div", { class: "chapters" });
  const hasTopics = courses.length > 1; // The steps of a teacher's course have neither a topic nor a level.
  const rendered = (text = "") => proseElements(prose[text] ?? text);
  const item = (name, step) => make("li", {}, make("button", { type: "button", onclick: () => goTo(ask, { course: name, step: step.id }) },
    mark(step.done ? "met" : "open"), make("span", {}, step.done ? make("span", { class: "heard" }, "Done: ") : "", step.title), make("small", {}, [step.kind, hasTopics && LEVELS[step.level], ...step.matchedTags ?? []].filter(Boolean).join(", "))));
  const byTopic = (isShown) => topics.map(({ title, items }) => ({ title, steps: items.filter(isShown) })).filter(({ steps }) => steps.length);
  const drillSteps = drills.map(({ id }) => topics.flatMap(({ items }) => items).find((step) => step.id === id));
  const topicViews = [
    { name: "", title: "By topic", chapters: byTopic(() => true) },
    { name: "", title: "Drills", about: "In a drill, you make a component's decisions.", chapters: [{ title: "In the order of a Pod's life", steps: drillSteps }] },
    { name: "", title: "Experiments", chapters: byTopic((step) => step.kind === "experiment") },
    { name: "", title: "Exercises", chapters: byTopic((step) => step.kind === "exercise") },
  ];
  const views = [...courses, ...(hasTopics ? topicViews : []), glossaryView(glossary)];
  const open = (view) => {
    tabs.forEach((tab, number) => tab.setAttribute("aria-pressed", views[number] === view));
    note.replaceChildren(...rendered(view.about));
    if (view.search && searchAddress) note.append(" ", make("a", { href: searchAddress(view.search) }, "Search the full text and the manual"));
    if (view.name) note.append(" ", make("button", { type: "button", class: "act-on", onclick: () => goTo(ask, { course: view.name, page: "start" }) }, "Introduction"));
    list.replaceChildren(...view.chapters.map(({ title, minutes, about, steps = [], terms = [] }) => make("section", {},
      make("h3", {}, title, minutes ? make("small", {}, ` ${minutes} min`) : ""), about ? make("small", {}, ...rendered(about)) : "", make("ul", {}, ...steps.map((step) => item(view.name, step))),
      definitions(terms, rendered))));
  };
  const firstView = views.find((view) => view.title === firstTitle || (course && view.name === course)) ?? views[0];
  const search = make("input", {
    type: "search", class: "choice", "aria-label": "Search", placeholder: "Search: RBAC, PDB …",
    oninput: () => open(search.value.trim() ? searchView(search.value, topics, glossary) : firstView),
  });
  const tabs = views.map((view) => make("button", { type: "button", class: "act-on", onclick: () => open(view) }, view.title, view.name ? ` · ${view.done} of ${view.steps}` : ""));
  place.replaceChildren(make("p", { class: "acts" }, ...tabs, search), note, list);
  open(firstView);
}

// A dashboard without the pages runs an experiment or a drill only with its initial settings, so it says where to go.
export async function experimentNote(ask) {
  const { loaded = "", hasPages } = await ask("do/course", {}).catch(() => ({}));
  const [kind, name] = loaded.split("/");
  const purpose = { experiment: "see the goals and try other settings", drill: "answer the questions of this drill" }[kind];
  if (!purpose || hasPages) return [];
  const code = (text) => make("code", {}, text);
  return [make("p", {}, `To ${purpose}, run `, code("kubesim course open"), " or ", code(`kubesim run ${name}`), " in a terminal.")];
}

// The introduction of the course's chapter, if this cluster is one of the chapter's exercises.
export async function chapterIntroduction(ask) {
  const { courses = [], course, loaded, prose } = await ask("do/course", {}).catch(() => ({}));
  const chapters = courses.find((each) => each.name === course)?.chapters ?? [];
  const about = chapters.find(({ steps }) => steps.some((step) => step.kind === "exercise" && step.id === loaded))?.about;
  return about ? [make("p", { class: "chapter-introduction" }, ...proseElements(prose[about] ?? about))] : [];
}

// The button to the step after this cluster's: the next of its course, or else of its topic. Empty if there is none.
export async function nextButton(ask, mayLeave) {
  const { courses = [], topics = [], course, loaded, canGo, hasPages, at, next: nextInCourse } = await ask("do/course", {}).catch(() => ({}));
  const after = (steps) => { const place = steps.findIndex((step) => step.id === loaded); return place < 0 ? undefined : steps.slice(place + 1); };
  const inCourse = after(courses.find((each) => each.name === course)?.chapters.flatMap((chapter) => chapter.steps) ?? []);
  const following = at?.id === loaded ? nextInCourse : inCourse?.[0];
  const next = inCourse ? following : after(topics.flatMap((topic) => topic.items))?.find((step) => !step.done);
  if (inCourse && !next && !hasPages) return make("small", {}, "This is the last step of the course.");
  if (!(next || inCourse) || !canGo) return make("span");
  const go = async () => {
    if (!mayLeave()) return;
    button.disabled = true;
    await goTo(ask, { ...(next ? { course: inCourse ? course : "", step: next.id } : { course, page: "end" }), leaves: true }).catch((error) => Object.assign(button, { textContent: error.message, disabled: false }));
  };
  const button = make("button", { type: "button", class: "act-on next", onclick: go }, next ? `Next: ${next.title}` : "Finish the course");
  return button;
}
