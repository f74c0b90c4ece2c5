// @ts-check
// The manual. A site has it in manual/; `kubesim course open` renders each page (course_server/manual.py).

import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { addressOf, fetched, LOCAL, link } from "./link.js";
import { showPage } from "./page.js";
import { tell } from "../workspace/panels.js";

const CONTENTS = "README";
const PAGE_NAME = /^[\w/-]+$/;

export function showManual() {
  const name = link.manual || CONTENTS;
  return LOCAL ? showRenderedPage(name) : openStaticPage(name);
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
  const contents = wanted && name !== CONTENTS && make("a", { href: addressOf("manual") }, "← Contents of the manual");
  showPage(title, "manual prose", contents || "", ...proseElements(blocks));
  document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView();
  addEventListener("hashchange", () => document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView());
}
