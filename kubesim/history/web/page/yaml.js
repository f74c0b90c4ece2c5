// A manifest as `kubectl get -o yaml` prints it, and what of it is new since the revision before.

const PLAIN = /^[A-Za-z0-9/._][\w/.:@ ()-]*$/;
const MEANING = /^(true|false|yes|no|on|off|null|~|[-+.\d][\d._eE+:-]*|0x[\da-f]+)$|: |:$| #| $/i; // Else it would be no text.

const scalar = (value) => (typeof value === "string" && PLAIN.test(value) && !MEANING.test(value) ? value : JSON.stringify(value));
const isEmpty = (value) => value === null || typeof value !== "object" || Object.keys(value).length === 0;

export function yaml(value) {
  if (isEmpty(value)) return [scalar(value)];
  if (Array.isArray(value)) return value.flatMap((item) => yaml(item).map((line, number) => (number ? "  " : "- ") + line));
  return Object.keys(value).sort().flatMap((name) => {
    const inner = value[name], key = scalar(name);
    if (isEmpty(inner)) return [`${key}: ${scalar(inner)}`];
    return [`${key}:`, ...yaml(inner).map((line) => (Array.isArray(inner) ? line : `  ${line}`))];
  });
}

// Lines with what became of them: "" stays, "+" is new, "-" is gone. The longest common part stays.
export function difference(old, now) {
  let start = 0, end = 0;
  while (start < Math.min(old.length, now.length) && old[start] === now[start]) start += 1;
  while (end < Math.min(old.length, now.length) - start && old.at(-1 - end) === now.at(-1 - end)) end += 1;
  const a = old.slice(start, old.length - end), b = now.slice(start, now.length - end);
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  const same = (lines) => lines.map((line) => ["", line]);
  const middle = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (i < a.length && j < b.length && a[i] === b[j]) { middle.push(["", a[i]]); i += 1; j += 1; }
    else if (i < a.length && (j === b.length || common[i + 1][j] >= common[i][j + 1])) { middle.push(["-", a[i]]); i += 1; }
    else { middle.push(["+", b[j]]); j += 1; }
  }
  return [...same(now.slice(0, start)), ...middle, ...same(now.slice(now.length - end))];
}
