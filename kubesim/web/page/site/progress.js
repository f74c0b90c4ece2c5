// @ts-check
// The completed steps and the position in a course. A static site stores them in the browser, and `kubesim course open`
// in the files of `kubesim course`.

import { LOCAL, link, listed, note } from "./link.js";

/** @typedef {{course: string, step: string, stop?: string | number}} Position */

/** @returns {string[]} */
export const doneSteps = () => LOCAL?.done ?? listed("done");

/** @returns {Position | undefined} */
export const lastPosition = () => (LOCAL ? LOCAL.position : listed("position").at(-1));

/** @param {string} step */
export async function markDone(step) {
  if (LOCAL) await send("done", { step });
  else note("done", step);
}

/** Stores this page as the place at which the home page's main button continues. @param {string | number} stop */
export function savePosition(stop) {
  if (!link.course) return;
  const position = { course: link.course, step: link.step, stop };
  if (LOCAL) send("position", position);
  else note("position", position, true, 1);
}

/** A failure loses only a check mark, so it does not stop the page. @param {string} path @param {object} body */
const send = (path, body) =>
  fetch(path, { method: "POST", body: JSON.stringify(body), keepalive: true }).catch(() => {});
