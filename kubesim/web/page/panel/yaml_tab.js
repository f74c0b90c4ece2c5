// @ts-check
// The tab "YAML": an object at the moment, with the lines that its last write changed.

/** @import { Change } from "../details/types.js" */
/** @import { Context, Host } from "./panel_types.js" */

import { note } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { difference, liveEncoder, recordedEncoder } from "../shared/yaml.js";
import { Loader } from "./loader.js";

/** @type {Record<string, string>} */
const TAG_OF_SIGN = { "+": "ins", "-": "del", "": "span" };

/** @param {Change} change */
function origin({ initial, object, rev, by, t }) {
  if (initial) return "Unchanged since the history began.";
  const writer = by ? ` by ${by}` : "";
  if (!object) return `Deleted${writer} at ${clock(t)}. This was its last state.`;
  return `Revision ${rev}, written${writer} at ${clock(t)}.`;
}

/** @param {Change | undefined} change @param {Host} host */
async function listing(change, { ask, details }) {
  if (!change) return [note("The history has no revision of it up to this time.")];
  const encode = ask ? liveEncoder(ask) : recordedEncoder(details);
  const [text, previous] = await encode(change);
  const lines = difference(text, previous);
  const hasChanges = lines.some(([sign]) => sign);
  const rows = lines.map(([sign, line]) => make(TAG_OF_SIGN[sign], {}, `${line}\n`));
  return [
    note(origin(change), hasChanges ? " The marked lines changed." : ""),
    make("pre", { class: "panel-yaml", tabindex: 0, role: "group", "aria-label": "Manifest" }, ...rows),
  ];
}

export class YamlTab extends Loader {
  /** @param {Context} context */
  show({ key, run, picture, host, isPresent }) {
    const change = run.changeOf(key, picture.turn);
    const state = `${change?.rev} ${change?.t}`;
    this.request({ subject: isPresent ? "present" : state, state }, () => listing(change, host));
  }
}
