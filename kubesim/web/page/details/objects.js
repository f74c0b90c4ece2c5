// The objects of the run as they were at every revision.

export const keyOf = ({ kind, namespace, name }) => (namespace ? `${kind} ${namespace}/${name}` : `${kind} ${name}`);
export const nameOf = (key) => key.split(/[ /]/).at(-1);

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

// What a change has written, field by field: `status.phase: Running`, `status.conditions[Ready].status: True`.
export function writtenFields({ patch, old, object }) {
  if (!object) return ["deleted"];
  if (!old) return ["created"];
  const found = [];
  const walk = (path, value, before) => {
    if (BOOKKEEPING.test(path) || JSON.stringify(value) === JSON.stringify(before)) return;
    const names = Array.isArray(value) && value.every((each) => isObject(each) && (each.type ?? each.name ?? each.key));
    if (names) {
      for (const each of value) {
        const name = each.type ?? each.name ?? each.key;
        walk(`${path}[${name}]`, each, (Array.isArray(before) ? before : []).find((other) => (other.type ?? other.name ?? other.key) === name));
      }
      if (value.length < (before?.length ?? 0)) found.push(`${path}: ${before.length - value.length} removed`);
    } else if (isObject(value) && Object.keys(value).length) for (const [name, inner] of Object.entries(value)) walk(path ? `${path}.${name}` : name, inner, before?.[name]);
    else if (value === null) found.push(`${path} is removed`);
    else found.push(`${path}: ${(typeof value === "string" ? value : JSON.stringify(value)).slice(0, VALUE_MAX)}`);
  };
  walk("", patch, old);
  return found;
}
