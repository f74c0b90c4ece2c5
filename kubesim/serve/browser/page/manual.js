// @ts-check
// A page of the manual, which site/manual.py has rendered.

import { make } from "../../../history/web/page/dom.js";
import { proseElements } from "../../../history/web/page/prose.js";
import { addressOf, fetched, link } from "./link.js";
import { showPage } from "./page.js";
import { tell } from "./panels.js";

const CONTENTS = "README";

export async function showManual() {
  const name = link.manual || CONTENTS;
  const wanted = /^[\w/-]+$/.test(name) && (await fetched(`manual/${name}.json`).catch(() => undefined));
  if (!wanted) tell(`The manual has no page "${name}".`);
  const { title, blocks } = wanted || (await fetched(`manual/${CONTENTS}.json`));
  const contents = wanted && name !== CONTENTS && make("a", { href: addressOf("manual") }, "← Contents of the manual");
  showPage(title, "manual prose", contents || "", ...proseElements(blocks));
  document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView();
  addEventListener("hashchange", () => document.getElementById(`section-${location.hash.slice(1)}`)?.scrollIntoView());
}
