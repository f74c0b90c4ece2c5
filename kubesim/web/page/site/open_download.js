// @ts-check
// "Open" continues with a file that "Download" has saved. A second worker replays it, so a wrong file, or one that
// never ends, cannot harm the cluster of this page. Everything from the file is shown as text.

import { make } from "../shared/dom.js";
import { fileOf, SITE } from "./link.js";

const MEGABYTES_MAX = 50;
const UNCHANGED = "Your cluster and your files are unchanged.";

/**
 * @typedef {object} Cluster
 * @property {object} start What the link starts with.
 * @property {() => string} obstacle Why the cluster cannot be replaced now, or "".
 * @property {(kept: Uint8Array) => Promise<void>} replace Stores this state, and reloads the page.
 */

/** Makes the button choose a file and open it. @param {HTMLElement} button @param {Cluster} cluster */
export function offerOpening(button, cluster) {
  const input = /** @type {HTMLInputElement} */ (
    make("input", { id: "chosen-file", type: "file", accept: ".json", hidden: true })
  );
  input.onchange = () => {
    const file = input.files?.[0];
    input.value = ""; // So that the same file can be chosen again.
    if (file) openFile(file, cluster);
  };
  button.after(input);
  Object.assign(button, { hidden: false, onclick: () => input.click() });
}

/** Says why a button has done nothing. @param {string} title @param {string} reason */
export function showRefusal(title, reason) {
  const dialog = new OpeningDialog();
  dialog.show(title, [reason, UNCHANGED], dialog.closer("Close"));
}

/** @param {File} file @param {Cluster} cluster */
async function openFile(file, cluster) {
  const dialog = new OpeningDialog();
  const report = (/** @type {Error} */ error) =>
    dialog.show("This file cannot be opened", [error.message, UNCHANGED], dialog.closer("Close"));
  const progress = make("progress", { "aria-label": "Replaying" });
  dialog.show(`Opening ${file.name}`, ["Replaying its commands …", progress], dialog.closer("Cancel"));
  try {
    const obstacle = cluster.obstacle();
    if (obstacle) throw new Error(obstacle);
    if (file.size > MEGABYTES_MAX * 1e6) {
      throw new Error(`${file.name} has more than ${MEGABYTES_MAX} MB; choose a file that "Download" has saved`);
    }
    const { kept, note } = await replay(
      { start: cluster.start, name: file.name, text: await file.text() },
      dialog.closed,
    );
    const onclick = () => cluster.replace(kept).catch(report);
    dialog.show(
      `Open ${file.name}?`,
      [
        note,
        'It replaces the cluster, the files and the terminal of this page. To keep them, cancel and press "Download" first.',
      ],
      dialog.closer("Cancel"),
      make("button", { type: "button", class: "act-on is-main", onclick }, "Replace"),
    );
  } catch (error) {
    report(/** @type {Error} */ (error));
  }
}

/** @param {object} body @param {Promise<unknown>} cancelled @returns {Promise<{kept: Uint8Array, note: string}>} */
function replay(body, cancelled) {
  const worker = new Worker(fileOf("site/worker.js"), { type: "module", name: SITE });
  cancelled.then(() => worker.terminate());
  return new Promise((resolve, reject) => {
    worker.onerror = () => reject(new Error("A part of this site did not load. Reload the page, and try again."));
    worker.onmessage = ({ data: [message] }) => {
      if ("error" in message) reject(new Error(message.error));
      else if ("answer" in message) resolve(message.answer);
    };
    worker.postMessage({ number: 1, path: "replay", body });
  }).finally(() => worker.terminate());
}

class OpeningDialog {
  #element = /** @type {HTMLDialogElement} */ (make("dialog", { id: "opening", "aria-labelledby": "opening-name" }));
  closed = new Promise((resolve) => this.#element.addEventListener("close", resolve));

  constructor() {
    document.body.append(this.#element);
    this.#element.showModal();
    this.closed.then(() => this.#element.remove());
  }

  /** @param {string} label */
  closer(label) {
    return make("button", { type: "button", class: "act-on", onclick: () => this.#element.close() }, label);
  }

  /**
   * The closer gets the focus, and stays last, so that "Replace" never appears where "Cancel" was.
   * @param {string} title @param {(string | Node)[]} paragraphs @param {HTMLElement} closer @param {HTMLElement} [action]
   */
  show(title, paragraphs, closer, action) {
    this.#element.replaceChildren(
      make("h2", { id: "opening-name" }, title),
      ...paragraphs.filter(Boolean).map((each) => make("p", {}, each)),
      make("div", { class: "acts" }, action, closer),
    );
    closer.focus();
  }
}
