// @ts-check
// The dialog for an object that the reader has selected in a figure: its name, `kubesim why`, and its manifest.

import { $, make } from "../shared/dom.js";
import { recordedManifests } from "../shared/yaml.js";

/** @typedef {{change: number, why: string[]}} Explanation See kubesim/web/explanations.py. */

/** @type {Record<string, [string, string]>} */
const COMPONENTS = {
  clients: ["kubectl", "The command-line client. It sends your requests to the API server."],
  apiserver: ["API server", "Checks every request and stores the objects in etcd. All components talk only to it."],
  etcd: ["etcd", "The database that stores all objects of the cluster."],
  scheduler: ["Scheduler", "Chooses a node for each new Pod."],
  "controller-manager": [
    "Controller manager",
    "Runs the controllers, which make the actual state match the desired state.",
  ],
};

/**
 * @param {string} key
 * @param {string} letter Its letter, if it is a Pod.
 * @param {Promise<any>} details The data of the run, which may still be loading.
 * @param {number} stop The index of the stop.
 */
export async function showSelection(key, letter, details, stop) {
  const [kind, path] = key.split(" ");
  const body = $("selection-body");
  if (kind === "component") {
    const [name, job] = COMPONENTS[path];
    openDialog(name);
    return body.replaceChildren(make("p", {}, job));
  }
  openDialog(`${kind} ${letter} `, make("code", {}, path.split("/").at(-1)));
  body.replaceChildren(make("p", {}, "Loading …"));
  try {
    const data = await details;
    /** @type {Explanation | undefined} */
    const explanation = data.explanations[stop][key];
    if (!explanation) return body.replaceChildren(make("p", {}, "The recording does not contain this object."));
    const [state, ...reasons] = explanation.why;
    const manifest = (await recordedManifests(data))(explanation.change);
    body.replaceChildren(
      state ? make("p", {}, make("b", {}, state)) : "",
      ...reasons.map((reason) => make("p", {}, reason)),
      make("h3", {}, "Manifest"),
      make("pre", { tabindex: 0, role: "group", "aria-label": "Manifest" }, manifest),
    );
  } catch (error) {
    showLoadError(error);
  }
}

/** @param {unknown} error */
export function showLoadError(error) {
  openDialog("The details cannot be loaded");
  $("selection-body").replaceChildren(make("p", {}, `Check your connection, and reload the page. (${error})`));
}

/** @param {(string | Node)[]} heading */
function openDialog(...heading) {
  $("selection-name").replaceChildren(...heading);
  const dialog = /** @type {HTMLDialogElement} */ ($("selection"));
  if (!dialog.open) dialog.showModal();
}
