// The objects of the run as they were at every revision.

export const keyOf = ({ kind, namespace, name }) => (namespace ? `${kind} ${namespace}/${name}` : `${kind} ${name}`);
export const nameOf = (key) => key.split(/[ /]/).at(-1);
// `web` in the default namespace, and `shop/web` in another.
export const qualifiedNameOf = (key) => key.replace(/^\S+ (default\/)?/, "");

const isObject = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

// A JSON merge patch. What it does not touch is shared with the old object.
function merge(old, patch) {
  const result = isObject(old) ? { ...old } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = isObject(value) ? merge(result[name], value) : value;
  }
  return result;
}

// Gives every change its key, the object after it and the object before it.
export function restore(changes) {
  const known = new Map();
  for (const change of changes) {
    if (!change.key) {
      change.key = keyOf(change);
      change.old = known.get(change.key);
      change.object = change.verb === "DELETED" ? undefined : merge(change.old, change.patch);
    }
    if (change.object) known.set(change.key, change.object);
    else known.delete(change.key);
  }
}

const BOOKKEEPING = /^metadata\.(resourceVersion|generation|uid)$|\.(observedGeneration|last\w+Time|startedAt)$/;
const VALUE_MAX = 60;

// The items of a list by their names; undefined unless each has a unique one. Taints can differ only in their effect.
function itemsByName(list = []) {
  if (!Array.isArray(list) || !list.every(isObject)) return undefined;
  const nameOfItem = ({ name, type, key, effect }) => name ?? type ?? [key, effect].filter(Boolean).join(":");
  const items = new Map(list.map((item) => [nameOfItem(item), item]));
  return items.size === list.length && !items.has("") ? items : undefined;
}

function shortValue(value) {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text;
}

// Whether two lists differ only in the part that `shortValue` omits.
const haveSameStart = (list, other) => Array.isArray(list) && Array.isArray(other) && shortValue(list) === shortValue(other);

// What a change has written, field by field: `status.phase: Running`, `status.conditions[Ready].status: True`.
export function writtenFields({ old, object }) {
  if (!object) return ["deleted"];
  if (!old) return ["created"];
  const found = [];
  const walk = (path, value, before) => {
    if (BOOKKEEPING.test(path) || JSON.stringify(value) === JSON.stringify(before)) return;
    const items = itemsByName(value);
    const oldItems = itemsByName(before);
    const fields = isObject(value) ? Object.keys({ ...value, ...(isObject(before) && before) }) : [];
    if (value === undefined) found.push(`${path} is removed`);
    else if (items && oldItems) for (const name of new Set([...items.keys(), ...oldItems.keys()])) walk(`${path}[${name}]`, items.get(name), oldItems.get(name));
    else if (haveSameStart(value, before)) for (const index of Object.keys({ ...value, ...before })) walk(`${path}[${index}]`, value[index], before[index]);
    else if (fields.length) for (const name of fields) walk(path ? `${path}.${name}` : name, value[name], before?.[name]);
    else found.push(`${path}: ${shortValue(value)}`);
  };
  walk("", object, old);
  return found;
}
