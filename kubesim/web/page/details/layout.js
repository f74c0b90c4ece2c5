// @ts-check
// Which component is open and which are hidden. The lesson decides, until the user or the URL chooses.

import { $ } from "../shared/dom.js";

/** @typedef {{open: string, hide: string[], hasLanes: boolean}} Layout `hasLanes`: whether the timeline is expanded. */

/** In an embed or a small frame, only the user opens a component; a lesson does not. */
function hasRoomToOpen() {
  const root = document.documentElement;
  const rem = Number.parseFloat(getComputedStyle(root).fontSize);
  const { width, height } = ($("cluster").closest(".page") ?? root).getBoundingClientRect();
  const isSmall = height < 26 * rem || (width < 48 * rem && height < 38 * rem);
  return !isSmall && !root.classList.contains("embed");
}

export class LayoutChoice {
  /** @type {Partial<Layout>} */
  chosen = {};
  #hasRoom = hasRoomToOpen();

  /** Call it when the size of the page has changed. */
  measure() {
    this.#hasRoom = hasRoomToOpen();
  }

  /** @param {import("./types.js").Picture} picture @returns {Layout} */
  at(picture) {
    const ofLesson = Object.fromEntries((this.#hasRoom && picture.views.get("layout")) || []);
    const { open = "none", hide = [], hasLanes = open === "none" } = { ...ofLesson, ...this.chosen };
    return { open, hide, hasLanes };
  }

  /** Reads `open=scheduler&hide=etcd,nodes`. @param {URLSearchParams} parameters */
  read(parameters) {
    const open = parameters.get("open");
    const hide = parameters.get("hide");
    if (open) this.chosen.open = open;
    if (hide !== null) this.chosen.hide = hide.split(",");
  }

  /** The user's choice as parameters of a URL. @returns {Record<string, string>} */
  parameters() {
    const { open, hide } = this.chosen;
    return { ...(open && { open }), ...(hide && { hide: hide.join() }) };
  }
}
