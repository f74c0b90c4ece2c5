// @ts-check
// The tab "Events": the Events of an object at the moment, the newest first.

/** @import { Context } from "./panel_types.js" */

import { note } from "../details/widgets.js";
import { make, mark } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { partsOf } from "./links.js";
import { Loader, positionOf } from "./loader.js";

const SAME_TIME_SECONDS = 0.0005; // Revisions order only one instant, because they repeat after an etcd restore.

/** @typedef {{time: string, type: string, reason: string, message: string, count: number, by: string}} ShortEvent */

/** See `events_by_object` in kubesim/web/explanations.py. @param {Context} context @returns {ShortEvent[]} */
function recordedEvents({ key, run, moment, host }) {
  const { seconds, revision = Infinity } = run.figurePosition(moment);
  const writes = [...host.details.events[key]];
  const earlier = writes.filter(({ t, rev }) => t < seconds - SAME_TIME_SECONDS || (t <= seconds && rev <= revision));
  const latest = new Map(earlier.map((event) => [event.id, event]));
  return [...latest.values()].sort((a, b) => a.t - b.t).map((event) => ({ ...event, time: clock(event.t) }));
}

/** @param {Context} context @returns {Promise<ShortEvent[]>} */
async function eventsOf(context) {
  const { ask } = context.host;
  if (!ask) return recordedEvents(context);
  const { events } = await ask("do/events", { ...partsOf(context.key), ...positionOf(context) });
  return [...events].map((event) => ({ ...event, time: event.date.slice(11, 19) }));
}

/** @param {ShortEvent} event */
function eventItem({ time, type, reason, message, count, by }) {
  const warning = type === "Warning" ? [mark("failed"), "Warning: "] : [];
  const title = make("b", {}, ...warning, reason, count > 1 ? ` × ${count}` : "");
  return make("li", {}, title, make("p", {}, message), note(`${time} ${by}`));
}

export class EventsTab extends Loader {
  /** @param {Context} context */
  show(context) {
    this.follow(context, async () => {
      const items = (await eventsOf(context)).map(eventItem).reverse();
      return [items.length ? make("ul", { class: "panel-list" }, ...items) : note("It has no Events at this time.")];
    });
  }
}
