// @ts-check
// With `kubesim course open`, a cluster runs in a background process, and this page connects to its dashboard.

import { $, make } from "../shared/dom.js";
import { httpConnection } from "../workspace/http_connection.js";
import { offer, tell } from "../workspace/panels.js";
import { Workspace } from "../workspace/workspace.js";
import { unlinkAbsentLessons } from "./library.js";
import { addressOf, FIRST_PANEL, link } from "./link.js";

const CONFLICT = 409;

/** @typedef {{seconds: number, figure?: string, subject?: string, settings?: string[]}} Start */

/**
 * Shows the link's cluster. It is started unless it is already running, or in any case with `isNew`.
 * @param {Start} start @param {boolean} isNew
 * @param {{replace?: boolean, keep?: boolean}} answer What the student has decided about the existing cluster.
 * @returns {Promise<void>}
 */
export async function showLocalCluster(start, isNew, answer = {}) {
  if (link.shared)
    throw new Error("the cluster of a shared link needs the browser version, which `kubesim site --serve` builds");
  tell("Starting the cluster …", Number.NaN);
  const body = JSON.stringify({ step: link.step, seconds: start.seconds, settings: start.settings, isNew, ...answer });
  const response = await fetch("cluster", { method: "POST", body });
  if (response.status === CONFLICT) return askToReplace(response, start);
  if (!response.ok) throw new Error(await response.text());
  const { address } = await response.json();
  if (!$("again").hidden) return location.reload(); // After Reset, the page still has the previous workspace.
  const { figure, subject = "" } = start;
  const fragment = new URLSearchParams(figure ? { figure, subject } : {});
  const connection = httpConnection(address);
  await new Workspace(connection).show(`${fragment}`, FIRST_PANEL);
  unlinkAbsentLessons();
  tell("");
  const reset = () =>
    confirm("Delete this cluster and start over? Your files are kept.") &&
    showLocalCluster(start, true, { replace: true }).catch(report);
  Object.assign($("again"), { hidden: false, onclick: reset });
  const onclick = () => download(connection).catch((error) => tell(`Your files cannot be saved: ${error.message}`));
  Object.assign($("download"), { hidden: false, title: "Save your files as a zip archive", onclick });
}

/** @param {import("../workspace/workspace.js").Connection} connection */
async function download({ ask }) {
  const name = link.name || "sandbox";
  const { archive } = await ask("do/terminal/zip", { name });
  const bytes = Uint8Array.from(atob(archive), (letter) => letter.charCodeAt(0));
  const address = URL.createObjectURL(new Blob([bytes], { type: "application/zip" }));
  make("a", { href: address, download: `${name}.zip` }).click();
  URL.revokeObjectURL(address);
  tell(`Saved as ${name}.zip. It has the files that the editor lists, but not your commands or the cluster.`);
}

/** @param {Error} error */
const report = (error) => tell(`The cluster could not be started: ${error.message}`);

/** The way to keep the existing cluster. @param {string | null} conflict @param {Start} start */
function keepControl(conflict, start) {
  if (conflict === "elsewhere") return make("a", { href: addressOf("") }, "Keep it");
  if (conflict !== "edited") return make("a", { href: "cluster" }, "Return to that cluster");
  const onclick = () => showLocalCluster(start, false, { keep: true }).catch(report);
  return make("button", { type: "button", onclick }, "Keep my cluster");
}

/** @param {Response} response @param {Start} start */
async function askToReplace(response, start) {
  const reason = await response.text();
  const onclick = () => showLocalCluster(start, true, { replace: true }).catch(report);
  const button = make("button", { type: "button", class: "main-button", onclick }, "Replace it");
  const keep = keepControl(response.headers.get("Kubesim-Conflict"), start);
  tell("");
  offer(["cluster"], "cluster");
  $("cluster-panel").replaceChildren(
    make("div", { class: "replacement" }, make("p", {}, reason), make("p", { class: "main-action" }, button, keep)),
  );
  button.focus();
}
