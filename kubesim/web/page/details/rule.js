// @ts-check
// A link from a decision to the source code of its rule. A report contains the sources; other pages load them on demand.

/** @import { Run } from "./run.js" */

import { $, make } from "../shared/dom.js";

/** @type {any} */
let loaded;

/** @param {Run} run */
async function sourcesOf(run) {
  if (run.rules) return run.rules;
  loaded ??= await fetch("rules.json").then(
    (response) => (response.ok ? response.json() : undefined),
    () => undefined,
  );
  return loaded;
}

/** Draws a function, and marks the lines that apply the rule. @param {any} source @param {string} constant */
function listing({ path, name, line, source }, constant) {
  const applies = new RegExp(`\\b${constant}\\b`);
  const lines = String(source)
    .split("\n")
    .map((text, number) => make(applies.test(text) ? "mark" : "span", { "data-line": line + number }, `${text}\n`));
  return [
    make("h3", {}, make("code", {}, name), " ", make("small", {}, `${path}:${line}`)),
    make("pre", { tabindex: 0 }, ...lines),
  ];
}

/** @param {Run} run @param {string} id */
async function showRule(run, id) {
  const dialog = /** @type {HTMLDialogElement} */ ($("rule"));
  $("rule-name").textContent = `Rule ${id}`;
  $("rule-source").replaceChildren("Loading the source code …");
  $("rule-close").onclick = () => dialog.close();
  dialog.showModal();
  const sources = await sourcesOf(run);
  const rule = sources?.rules[id];
  if (!rule) return $("rule-source").replaceChildren("The source code of this rule is not available.");
  const declared = make(
    "p",
    {},
    "Declared as ",
    make("code", {}, rule.constant),
    " in ",
    make("code", {}, `${rule.path}:${rule.line}`),
    ".",
  );
  $("rule-source").replaceChildren(
    declared,
    ...[...rule.applied_by].flatMap((key) => listing(sources.functions[key], rule.constant)),
  );
  dialog.querySelector("mark")?.scrollIntoView({ block: "center" });
}

/** A button that shows the source of a rule. @param {Run} run @param {string} id Such as `replicaset.scale-up`. */
export const ruleLink = (run, id) =>
  make(
    "button",
    { type: "button", class: "rule-link", title: "Show the source code", onclick: () => showRule(run, id) },
    id,
  );
