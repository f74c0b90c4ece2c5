// Formats times and durations.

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

// The two largest units, such as "4 min 12 s" or "5 d 8 h", with non-breaking spaces.
export function span(seconds) {
  const whole = Math.round(seconds);
  const units = Object.entries({ d: whole / 86400, h: (whole / 3600) % 24, min: (whole / 60) % 60, s: whole % 60 });
  const parts = units.map(([unit, amount]) => amount >= 1 && `${Math.floor(amount)}\u00a0${unit}`);
  const first = parts.findIndex(Boolean);
  return first < 0 ? "0\u00a0s" : parts.slice(first, first + 2).filter(Boolean).join("\u00a0");
}
