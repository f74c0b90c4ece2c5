// A question of a lesson: choices or free text, and what is said to the answer (as scenario/questions.py says it).

import { make, mark } from "./dom.js";
import { inline } from "./prose.js";

const hasWord = (text, word) => new RegExp(`(?<![\\p{L}\\d_])${word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\d_])`, "iu").test(text);

// `goOn`: what the button under the reply does; without it there is none.
export function questionCard({ question, choices = [], accept = [], answer }, goOn) {
  const best = choices.find((choice) => choice.right);
  const reply = make("p", { class: "reply", role: "status" });
  const button = (text, onclick, kind = "act-on") => make("button", { type: "button", class: kind, onclick }, ...inline(text));
  const tell = (isRight, chosen) => {
    const parts = [chosen?.say, ...(best && !isRight ? [`The answer: ${best.text.replace(/\.$/, "")}.`, best.say] : []), answer];
    reply.replaceChildren(isRight === undefined ? "" : make("b", {}, isRight ? "Correct. " : "Not quite. "), ...inline(parts.filter(Boolean).join(" ")));
    choices.forEach((choice, place) => { if (choice.right || choice === chosen) options[place].prepend(mark(choice.right || !best ? "met" : "failed")); });
    for (const each of [...options, field]) each.disabled = true;
    acts.replaceChildren(goOn ? button("Continue", goOn, "act-on is-main") : "");
    acts.querySelector("button")?.focus({ preventScroll: true });
    acts.scrollIntoView({ block: "nearest" });
  };
  const judge = () => tell(accept.length && field.value.trim() ? accept.some((word) => hasWord(field.value, word)) : undefined);
  const field = make("input", { "aria-label": "Your answer", placeholder: "Your answer", onkeydown: (event) => { if (event.key === "Enter") { event.preventDefault(); judge(); } } });
  const options = choices.map((choice) => button(choice.text, () => tell(best && Boolean(choice.right), choice), "choice"));
  const acts = make("p", { class: "acts" }, options.length ? "" : button("Submit", judge), button("Show answer", () => tell()));
  return make("div", { class: "asked", role: "group", "aria-label": question, tabindex: -1 }, make("h4", {}, ...inline(question)), ...(options.length ? options : [field]), reply, acts);
}
