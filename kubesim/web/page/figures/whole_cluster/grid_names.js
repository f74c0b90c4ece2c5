// @ts-check
// Short names for the rows of the grid. The workloads of one release have the same start, so it is left out.

const SHARED_LETTERS_MAX = 8; // A longer common start of two words is left out too.
const CONTEXT_LETTERS = 2;

/** @param {ArrayLike<string>} one @param {ArrayLike<string>} other */
function commonLength(one, other) {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}

/** The words in which a name first differs from each other name, and all after the last of them. @param {string} name @param {string[]} names @param {boolean} keepsFirst */
function distinctWords(name, names, keepsFirst) {
  const words = name.split("-");
  const others = names.filter((each) => each !== name);
  const forks = others.map((other) => Math.min(commonLength(words, other.split("-")), words.length - 1));
  const last = Math.max(0, ...forks);
  const start = words.slice(0, last).join("-").length + Math.sign(last);
  const shared = Math.max(0, ...others.map((other) => commonLength(name, other)));
  const cut = shared - start > SHARED_LETTERS_MAX && shared < name.length ? shared - CONTEXT_LETTERS : start;
  const kept = words.filter((_, index) => index < last && forks.includes(index) && (index > 0 || keepsFirst));
  if (!cut) return name;
  return `${keepsFirst && kept.length ? "" : "…"}${[...kept, name.slice(cut)].join("…")}`;
}

/** What to show of each name if it does not fit: `…cart` for `my-shop-cart`. @param {string[]} names @returns {Map<string, string>} */
export function briefNames(names) {
  const unique = [...new Set(names)];
  const briefs = unique.map((name) => distinctWords(name, unique, false));
  const isAmbiguous = (/** @type {string} */ brief) => briefs.indexOf(brief) !== briefs.lastIndexOf(brief);
  return new Map(
    unique.map((name, index) => [name, isAmbiguous(briefs[index]) ? distinctWords(name, unique, true) : briefs[index]]),
  );
}
