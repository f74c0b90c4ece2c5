// @ts-check
// With `kubesim course open`, a cluster runs in a background process, and this page connects to its dashboard.

import { $, make } from "../shared/dom.js";
import { httpConnection } from "../workspace/http_connection.js";
import { offer, tell } from "../workspace/panels.js";
import { Workspace } from "../workspace/workspace.js";
import { FIRST_PANEL, link } from "./link.js";

const CONFLICT = 409;

/**
 * Shows the link's cluster. It is started unless it is already running, or in any case with `isNew`.
 * @param {{seconds: number, figure?: string, subject?: string, settings?: string[]}} start @param {boolean} isNew
 * @param {boolean} replace The student has agreed to lose the cluster that is running.
 * @returns {Promise<void>}
 */
export async function showLocalCluster(start, isNew, replace = false) {
  if (link.shared)
    throw new Error("the cluster of a shared link needs the browser version, which `kubesim site --serve` builds");
  tell("Starting the cluster …", Number.NaN);
  const body = JSON.stringify({ step: link.step, seconds: start.seconds, settings: start.settings, isNew, replace });
  const response = await fetch("cluster", { method: "POST", body });
  if (response.status === CONFLICT)
    return askToReplace(await response.text(), () => showLocalCluster(start, true, true));
  if (!response.ok) throw new Error(await response.text());
  const { address } = await response.json();
  if (!$("again").hidden) return location.reload(); // After Reset, the page still has the previous workspace.
  const { figure, subject = "" } = start;
  const fragment = new URLSearchParams(figure ? { figure, subject } : {});
  await new Workspace(httpConnection(address)).show(`${fragment}`, FIRST_PANEL);
  tell("");
  const reset = () =>
    confirm("Delete this cluster and start over?") && showLocalCluster(start, true, true).catch(report);
  Object.assign($("again"), { hidden: false, onclick: reset });
}

/** @param {Error} error */
const report = (error) => tell(`The cluster could not be started: ${error.message}`);

/** @param {string} reason @param {() => Promise<void>} replace */
function askToReplace(reason, replace) {
  const button = make(
    "button",
    { type: "button", class: "main-button", onclick: () => replace().catch(report) },
    "Replace it",
  );
  const keep = make("a", { href: "cluster" }, "Return to that cluster");
  tell("");
  offer(["cluster"], "cluster");
  $("cluster-panel").replaceChildren(
    make("div", { class: "replacement" }, make("p", {}, reason), make("p", { class: "main-action" }, button, keep)),
  );
  button.focus();
}
