// @ts-check
// The manual. A site has it in manual/; `kubesim course open` renders each page (course_server/manual.py).

import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { addressOf, fetched, LOCAL, link } from "./link.js";
import { showPage } from "./page.js";
import { tell } from "../workspace/panels.js";

const CONTENTS = "README";
const SEARCHED = new URLSearchParams(location.search).get("search")?.trim() ?? "";
const PAGE_NAME = /^[\w/-]+$/;

export function showManual() {
  const name = link.manual || CONTENTS;
  if (!LOCAL) return openStaticPage(name);
  return SEARCHED ? showResults() : showRenderedPage(name);
}

/** An unknown page leads to the contents. @param {string} name */
async function openStaticPage(name) {
  const address = `manual/${name.replace(/README$/, "index")}.html`;
  const exists = PAGE_NAME.test(name) && (await fetch(address, { method: "HEAD" })).ok;
  location.replace(exists ? address + location.hash : "manual/index.html");
}

/** @param {string} name */
async function showRenderedPage(name) {
  const wanted = PAGE_NAME.test(name) && (await fetched(`manual/${name}.json`).catch(() => undefined));
  if (!wanted) tell(`The manual has no page "${name}".`);
  const { title, blocks } = wanted || (await fetched(`manual/${CONTENTS}.json`));
  showPage(title, "manual prose", navigation(wanted && name !== CONTENTS), ...proseElements(blocks));
  document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView();
  addEventListener("hashchange", () => document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView());
}

async function showResults() {
  const { title, blocks } = await fetched(`manual/search/${encodeURIComponent(SEARCHED)}.json`);
  showPage(title, "manual prose", navigation(true), ...proseElements(blocks));
}

/** @param {boolean} linksToContents */
function navigation(linksToContents) {
  const label = "Search the manual";
  const words = /** @type {HTMLInputElement} */ (
    make("input", { type: "search", value: SEARCHED, placeholder: label, "aria-label": label, maxlength: 200 })
  );
  const form = make("form", { role: "search" }, words, make("button", {}, "Search"));
  form.addEventListener("submit", (event) => {
    event.preventDefault(); // The page's Content Security Policy forbids submitting a form.
    location.assign(addressOf(`manual&search=${encodeURIComponent(words.value)}`));
  });
  const contents = linksToContents ? make("a", { href: addressOf("manual") }, "← Contents of the manual") : "";
  return make("div", { class: "manual-top" }, contents, form);
}
