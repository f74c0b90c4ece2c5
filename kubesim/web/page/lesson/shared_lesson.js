// @ts-check
// Reads the stops of a shared link. Anyone can write such a link, so its texts keep only inline formatting.

/** @import { ProseNode } from "../shared/prose.js" */

import { unpackedText } from "../shared/dom.js";
import { SAFE_LINK } from "../shared/prose.js";

const INLINE_TAGS = ["strong", "em", "code", "s", "br"];

/** @param {string} text The parameter `stops` of the link. */
export async function sharedLesson(text) {
  const { name, title, stops, failures } = await unpackedText(text);
  for (const stop of stops) {
    stop.say = inlineOnly(stop.say);
    stop.note = inlineOnly(stop.note);
    for (const { prose } of stop.ask ? [stop.ask, ...stop.ask.choices] : []) {
      for (const field of Object.keys(prose)) prose[field] = inlineOnly(prose[field]);
    }
  }
  return { name, title, stops, failures: failures.map(String), isShared: true };
}

/** @param {ProseNode[]} nodes @returns {ProseNode[]} */
function inlineOnly(nodes) {
  return nodes.flatMap((node) => {
    if (typeof node === "string") return [node];
    const [tag, attributes, ...rest] = node;
    const children = inlineOnly(rest);
    const href = String(attributes.href);
    if (tag === "a" && SAFE_LINK.test(href)) return [[tag, { href, target: "_blank", rel: "noreferrer" }, ...children]];
    return INLINE_TAGS.includes(tag) ? [[tag, {}, ...children]] : children;
  });
}
