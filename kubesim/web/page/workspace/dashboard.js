// @ts-check
// The entry point of `kubesim dashboard`.

import { $ } from "../shared/dom.js";
import { ignoreSecondClicks } from "../shared/second_click.js";
import { applyTheme } from "../shared/theme.js";
import { httpConnection } from "./http_connection.js";
import { tell } from "./panels.js";
import { Workspace } from "./workspace.js";

const FRAGMENT_POLL_MILLISECONDS = 250;
const connection = httpConnection("./");
ignoreSecondClicks();
applyTheme();

/** The task pane reloads the page when the cluster of the next step runs. @type {typeof connection.ask} */
async function ask(path, body) {
  const answer = await connection.ask(path, body);
  if (path === "do/course/go" && !answer.address) {
    $("cluster-panel").replaceChildren();
    history.replaceState(null, "", location.pathname);
    tell("Preparing the next step, which starts with a new cluster …", Number.NaN);
  }
  return answer;
}

/** Keeps the URL fragments of this page and of the figure the same. @param {HTMLIFrameElement} figure */
function shareFragment(figure) {
  let shown = location.hash;
  addEventListener("hashchange", ({ newURL }) => {
    figure.contentWindow?.location.replace(connection.addressOf(`dashboard.html${new URL(newURL).hash || "#"}`));
  });
  // The figure calls `replaceState`, which has no event.
  const poll = () => {
    const current = figure.contentDocument?.location.hash ?? shown;
    if (current !== shown) history.replaceState(null, "", current || location.pathname);
    shown = current;
  };
  figure.addEventListener("load", () => setInterval(poll, FRAGMENT_POLL_MILLISECONDS), { once: true });
}

try {
  const fragment = location.hash.slice(1);
  const { figure } = await new Workspace({ ...connection, ask }).show(fragment, fragment ? "cluster" : "text");
  tell("");
  shareFragment(figure);
  if ($("terminal-panel").hidden) figure.focus();
  // The dashboard has no pages of other lessons.
  for (const link of $("reading").querySelectorAll('a[href^="?"]')) link.replaceWith(...link.childNodes);
} catch (error) {
  tell(`This page cannot be loaded: ${/** @type {Error} */ (error).message}`);
}
