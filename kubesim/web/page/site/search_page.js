// @ts-check
// The page that searches the manual, the glossary and the site's steps while the visitor types.

import { make } from "../shared/dom.js";
import { addressOf, fileOf, LOCAL, searchAddress, stepAddress } from "./link.js";
import { showPage } from "./page.js";
import { search } from "./search_ranking.js";

const INDEX = "manual/search.json";
const QUERY_LENGTH_MAX = 200;
const TYPING_PAUSE_MS = 120;

/** @param {string} firstQuery */
export async function showSearch(firstQuery) {
  const status = make("p", { role: "status" }, "Loading …");
  const list = make("ol", { class: "search-results" });
  const loading = loadIndex();
  const { form, field } = searchForm(update);

  async function update() {
    const index = await loading;
    const query = field.value.trim();
    const results = index ? search(index, query) : [];
    list.replaceChildren(...results.map(listItem));
    status.textContent = index ? statusOf(query, results.length) : "The search cannot be loaded. Reload to try again.";
    history.replaceState(null, "", searchAddress(query));
  }

  let timer = 0;
  field.addEventListener("input", () => {
    clearTimeout(timer);
    timer = window.setTimeout(update, TYPING_PAUSE_MS);
  });
  field.value = firstQuery.slice(0, QUERY_LENGTH_MAX);
  const top = make("div", { class: "manual-top" }, form, make("a", { href: addressOf("manual") }, "Manual"));
  showPage("Search", "manual search-page", make("h1", {}, "Search"), top, status, list);
  field.focus();
  await update();
}

/** @param {(query: string) => void} submit */
export function searchForm(submit) {
  const label = "Lessons, exercises and the manual";
  const field = /** @type {HTMLInputElement} */ (
    make("input", { type: "search", placeholder: label, "aria-label": "Search", maxlength: QUERY_LENGTH_MAX })
  );
  const form = make("form", { role: "search" }, field, make("button", {}, "Search"));
  form.addEventListener("submit", (event) => {
    event.preventDefault(); // The page's Content Security Policy forbids submitting a form.
    submit(field.value);
  });
  return { form, field };
}

/** @returns {Promise<import("./search_ranking.js").Index | undefined>} */
function loadIndex() {
  // Its name stays the same when a teacher publishes an edit.
  return fetch(LOCAL ? fileOf(INDEX) : INDEX, { cache: "no-cache" })
    .then((response) => response.json())
    .catch(() => undefined);
}

/** @param {string} query @param {number} count */
function statusOf(query, count) {
  if (!query) return "Type a term, an error message or a question.";
  return count ? `Results for "${query}":` : `Nothing matches "${query}".`;
}

/** @param {import("./search_ranking.js").Result} result */
function listItem({ kind, target, title, summary, pageTitle }) {
  const [page, anchor] = target.split("#");
  const fragment = anchor ? `#${anchor}` : "";
  const href = pageTitle ? addressOf(`manual=${page}`) + fragment : stepAddress(`${kind}/${target}`);
  const place = anchor && kind !== "glossary" ? `${kind} · ${pageTitle}` : kind;
  return make("li", {}, make("small", {}, place), make("a", { href }, title), make("p", {}, summary));
}
