// @ts-check
// A page of text, which replaces the panels: the home page, the start and end of a course, and the manual.

import { $, make } from "../shared/dom.js";

/** @param {string} title @param {string} kind The class that pages.css styles. @param {(Node | string)[]} parts */
export function showPage(title, kind, ...parts) {
  document.title = `${title} · kubesim`;
  $("name").replaceWith(make("p", { id: "name", class: "tagline" }, "A Kubernetes control plane simulator"));
  $("panels").hidden = true;
  $("page").replaceChildren(make("div", { class: kind }, ...parts));
  $("page").hidden = false;
  $("page").focus(); // The keys scroll it, and Tab reaches its main button first.
}

/** @param {string} href @param {string} label @param {string} remark */
export function mainButton(href, label, remark) {
  return make(
    "p",
    { class: "main-action" },
    make("a", { class: "main-button", href }, label),
    make("span", {}, remark),
  );
}
