// @ts-check
// The dialog "Export": saves the current stop as a picture, and gives the HTML that embeds it in another page.

/** @import { Lesson } from "./lesson.js" */

import { $, make } from "../shared/dom.js";
import { showError } from "../shared/message.js";

const REVOKE_MILLISECONDS = 60_000;

/** @param {Lesson} lesson @param {string} name The name of the lesson, for the saved files. */
export function offerExport(lesson, name) {
  const dialog = /** @type {HTMLDialogElement} */ ($("export"));
  const code = /** @type {HTMLTextAreaElement} */ ($("export-code"));
  const fileName = () => `${name}-${lesson.index + 1}`;
  $("export-button").onclick = () => {
    lesson.stage.finish();
    const address = embedAddress(lesson.index + 1);
    const frame = { src: address, width: 960, height: 690, title: lesson.stop.title || name };
    code.value = make("iframe", frame).outerHTML;
    $("export-embed").hidden = !address;
    $("export-local").hidden = Boolean(address);
    $("export-file").hidden = location.protocol !== "file:";
    dialog.showModal();
  };
  $("export-close").onclick = () => dialog.close();
  const savePicture = async (/** @type {"svg" | "png"} */ format) => {
    try {
      const { pngOf, svgOfStop } = await import("./stop_picture.js"); // The first picture of a lesson does not wait for it.
      const svg = svgOfStop();
      save(`${fileName()}.${format}`, format === "png" ? await pngOf(svg) : new Blob([svg], { type: "image/svg+xml" }));
    } catch (error) {
      dialog.close();
      showError(`The picture was not saved: ${/** @type {Error} */ (error).message}`);
    }
  };
  $("export-svg").onclick = () => savePicture("svg");
  $("export-png").onclick = () => savePicture("png");
  code.onfocus = () => code.select();
}

/**
 * The URL that shows only this stop. The browser version shows this page in a frame, whose `data-address` is the
 * lesson's URL, or empty if other people cannot open it.
 * @param {number} stop
 */
function embedAddress(stop) {
  const framed = frameElement?.getAttribute("data-address");
  if (framed === "") return "";
  if (framed) {
    const address = new URL(framed);
    address.searchParams.set("stop", String(stop));
    address.searchParams.set("embed", "stop");
    return address.href;
  }
  const page = location.href.split("#")[0];
  return `${location.protocol === "file:" ? page.split("/").at(-1) : page}#stop=${stop}&embed=stop`;
}

/** @param {string} name @param {Blob} content */
function save(name, content) {
  const href = URL.createObjectURL(content);
  make("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), REVOKE_MILLISECONDS);
}
