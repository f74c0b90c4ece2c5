// The sentence on top: the narrator's line, or in a silence what kubesim/presentation/picture/beats.py says of the cluster.

// Where a running cluster's second 0 is on the day's clock; the time of a recorded run counts from its start.
const day = { begin: undefined };
export const beginDay = (unixSeconds) => { day.begin = unixSeconds; };
const ofDay = (t) => new Date((day.begin + t) * 1000).toISOString().slice(11, 19) + (t < 86400 ? "" : `\u00a0+${Math.floor(t / 86400)}d`);

const LONG = 2 * 3600; // From here on a time has units, as in the narration: `2h00m05s`.
const two = (number) => String(Math.floor(number)).padStart(2, "0");

function elapsed(t) {
  if (t < LONG) return `${Math.floor(t / 60)}:${two(t % 60)}`;
  return `${Math.floor(t / 3600)}h${two((t / 60) % 60)}m${two(t % 60)}s`;
}

export const clock = (t) => day.begin ? ofDay(t) : elapsed(t + 0.001);
export const tenths = (t) => day.begin || t + 0.001 >= LONG ? "" : `.${Math.floor(((t + 0.001) % 1) * 10)}`;

// "4 min 12 s", which no line break takes apart.
export function span(seconds) {
  const whole = Math.round(seconds), minutes = Math.floor(whole / 60), rest = whole % 60;
  return [minutes && `${minutes} min`, (rest || !minutes) && `${rest} s`].filter(Boolean).join(" ").replaceAll(" ", "\u00a0");
}

// The label of a Pod's state. The states themselves are identifiers in data and CSS classes.
export const stateName = (state) => ({ ending: "terminating", ended: "completed" })[state] ?? state;

const many = (number, word) => `${number} ${word}${number === 1 ? "" : "s"}`;

// One sentence for what is happening now, and one for why.
//
// While the playback runs through a silence its numbers would only flicker, so then the sentence does without them.
export function news(run, moment, isMoving, open) {
  const { t, beat, picture } = moment;
  // What the author says in a silence, with no deed, stands until something happens.
  const remark = run.lines.findLast((line) => line.style === "say" && !line.isStop && line.seconds > beat.t && line.seconds < t && line.number > beat.line.number);
  if (moment.step) return { what: moment.step.what, why: moment.step.why ?? "" };
  if (moment.isOver) return ending(run, picture);
  if (remark) { const [what, ...why] = remark.text.split(/(?<=[.?!]) /); return { what, why: why.join(" ") }; }
  if (!moment.isSilent) return told(run, beat);
  const { what, why, counting, wait } = picture.headline, { text, because } = beat.line;
  if (t < wait?.due && !isMoving) return { what: counting.replace("{since}", span(t - wait.begin)).replace(" {left}", `\u00a0${span(wait.due - t)}`), why };
  // A refused request writes nothing, so no line of the narration reports it.
  const request = open === "apiserver" && run.steps.get(open)?.findLast((step) => step.turn <= picture.turn && !step.data.minor);
  if (request && request.t > beat.t) return { what: request.what, why: request.why ?? "" };
  return { what: what || text, why: why || [text, because].filter(Boolean).join(" ← ") };
}

// A beat in the words of the narrator; a step of the scenario in those of its author.
function told(run, { line, lines }) {
  const more = lines.length > 1 ? `, and ${lines.length - 1} more` : "";
  const said = run.lines.findLast((other) => other.style === "say" && !other.isStop && other.number < line.number && other.seconds === line.seconds);
  if (said && (["step", "fault"].includes(line.style) || line.actor === "packet")) return { what: said.text, why: `${line.actor}: ${line.text}${more}` };
  const what = line.type?.startsWith("heartbeat_") ? `${line.actor} ${line.text}` : line.text;
  if (line.headline) return { what: more ? line.headline.replace(/\.$/, `${more}.`) : line.headline, why: [what, line.because].filter(Boolean).join(" ← ") };
  return { what: what + more, why: [line.actor, line.because].filter(Boolean).join(" ← ") };
}

function ending(run, { ready, wanted }) {
  const verdicts = run.lines.filter((line) => ["met", "failed"].includes(line.style));
  const failed = verdicts.filter((line) => line.style === "failed");
  const held = verdicts.length ? `${verdicts.length - failed.length} of ${many(verdicts.length, "expectation")} met.` : "";
  if (failed.length) return { what: `${failed.length} of ${many(verdicts.length, "expectation")} not met.`, why: failed[0].text.slice(2) };
  if (!wanted) return { what: "The run has finished.", why: held };
  return { what: `The run has finished: ${ready} of ${many(wanted, "Pod")} ${ready === 1 ? "is" : "are"} ready.`, why: held };
}
