// @ts-check
// The rule that judges a typed answer, as in scenario/spec/typed_answer.py. tests/js/typed_answer.json has the cases of both.

/** @typedef {{text: string, before: string, after: string}} Mention A number or a word in an answer, with the text beside it. */

export const ASK_AGAIN = "Give exactly one answer: a single number or term.";

const ONES = "one two three four five six seven eight nine".split(" ");
const TEENS = "ten eleven twelve thirteen fourteen fifteen sixteen seventeen eighteen nineteen".split(" ");
const TENS = "twenty thirty forty fifty sixty seventy eighty ninety".split(" ");
const BELOW_HUNDRED = [
  "zero",
  ...ONES,
  ...TEENS,
  ...TENS.flatMap((tens) => [tens, ...ONES.map((ones) => `${tens}-${ones}`)]),
];
const SPELLED = new Map(Object.entries({ none: "0", half: "0.5", hundred: "100", thousand: "1000" }));
for (const [value, word] of BELOW_HUNDRED.entries()) SPELLED.set(word, String(value));
const UNITS = { s: /^s(ec(ond)?s?)?$/, m: /^m(in(ute)?s?)?$/, h: /^h(rs?|ours?)?$/, "%": /^(%|percent)$/ };

/** A pattern in which `\w` also matches the letters of other languages, as in Python. */
const unicodePattern = (/** @type {RegExp} */ { source, flags }) =>
  new RegExp(source.replaceAll("[\\w", "[\\p{L}\\p{N}_").replaceAll("\\w", "[\\p{L}\\p{N}_]"), `${flags}u`);

// A token is a whole name or number, so node-1 and 10.0.0.1 contain no number.
const TOKEN = unicodePattern(/(?:(?<![\w.-])[-.](?=\d))?\w+(?:-\w+|\.\d\w*)*/g);
const DIGITS = /^(-?(?:\d+(?:\.\d+)?|\.\d+))(?:-(\d+(?:\.\d+)?))?(?!(?:st|nd|rd|th|k|xx)$)([a-z]*)$/;
const UNIT = /^ ?(%|[a-z]+)/;
const NEGATIONS = "not|cannot|never|neither|nor|except|anything but|instead of|rather than|dont|isnt";
const FILLERS = "a|an|the|it|it's|its|is|be|think|use|using|run|try|even|really|with|by|on|in|to|for|kubectl";
const NEGATED = new RegExp(`(?:(?:\\b(?:${NEGATIONS})|n't) (?:(?:${FILLERS}) )*|\\bnon-|(?:!=|≠) ?)["'\`-]*$`);
const BOUND_BEFORE = /(?:\b(?:than|least|most|up to|over|under|above|below|minus) |(?<![-=])[<>≤≥]=? ?)$/;
const BOUND_AFTER = /^(?:\+| at (?:least|most)\b)/;
const QUANTIFIER = /\b(?:no|each|every) $/; // "Each one" is no count, but "every 10 seconds" is a time.
const OR_BEFORE = unicodePattern(/\bor (?:[\w-]+ ){0,2}$/);
const OR_AFTER = unicodePattern(/^(?: [\w-]+){0,2}[,?]? or \S/);
const BARE_LIST = unicodePattern(/^[\w-]+(?:(?:,? or |, ?)[\w-]+){2,}[.?]?$/);
const CONTEXT = 60; // So many characters beside a word can change its meaning.

// A number is stated in a clause that has only these words, and the words of the question.
const PLAIN_WORDS = new Set(
  [
    "a|an|the|only|just|exactly|about|around|maybe|probably|still|again|single|after|every|in|of|or|to|them|total",
    "i|my|think|believe|guess|say|answer|it|it's|its|that|that's|there|is|are|will|would|should|can|be|has|have",
    "need|needs|get|gets|go|goes|pick|picks|scale|scales|left|remain|remains|remaining|~|≈",
  ].flatMap((words) => words.split("|")),
);
const ENDING = /(?:(?<=n)ning|ing|e[ds]?|s)$/;
const SYNONYMS = new Map(Object.entries({ replica: "pod", ready: "run" }));
const CLAUSE_END = /[,.;:!?()=]|->| [-\u2013\u2014] |\b(?:because|since|so)\b/;
const WORD = unicodePattern(/\w+(?:['-]\w+)*|[^\s"'`*]/g);
const NEGATION = new RegExp(`^(?:no|${NEGATIONS}|.*n't)$`);
const ASKED_UNIT = /\b(?:how many|in|what|which) (percent|[a-z]+)/g;
const COUNT = `(\\d+|${[...SPELLED.keys()].join("|")})`;
const SHARE = unicodePattern(
  new RegExp(`(?<![\\w.-])${COUNT}(?: (?:out )?of (?:the )?|/)${COUNT}(?![\\w%-]|\\.\\d)`, "g"),
);

/**
 * Whether an answer states one of the accepted words or numbers. An unclear answer is asked again.
 * @param {string} given @param {string[]} accepted @returns {"right" | "wrong" | "unclear"}
 */
export function judgeAnswer(given, accepted, question = "") {
  let text = normalizedAnswer(given);
  const entries = accepted.map(normalizedAnswer);
  if (entries.includes(text)) return "right";
  const isNumeric = entries.some(expectedNumber);
  if (isNumeric) {
    // "4 of 5" states the number 4, if an entry has that total.
    const totals = entries.flatMap(totalsOf);
    if (!totalsOf(text).every((total) => totals.includes(total))) return "unclear";
    text = text.replace(SHARE, (share, part) => (entries.includes(share) && !entries.includes(part) ? share : part));
  }
  if (hasUnclearNumber(text, entries) || hasOtherName(text, entries) || hasAlternative(text, entries)) return "unclear";
  const isStated = (/** @type {string} */ entry) =>
    statementsOf(text, entry).some((each) => !isNumeric || isPlain(each, entry, normalizedAnswer(question)));
  if (entries.some(isStated)) return "right";
  // A negated word can be wrong ("not logs") or correct ("it does not fit").
  return entries.some((entry) => mentionsOf(text, entry).length > 0) ? "unclear" : "wrong";
}

/** @param {string} text */
function normalizedAnswer(text) {
  return text
    .normalize("NFKC")
    .toLowerCase()
    .replaceAll("\u2019", "'")
    .trim()
    .replace(/\s+/g, " ")
    .replace(/(?<=\d),(?=\d{3}(?!\d))/g, "")
    .replace(new RegExp(`\\b(${TENS.join("|")}) (?=(?:${ONES.join("|")})\\b)`, "g"), "$1-");
}

/** @param {string} text @param {string[]} entries */
function statesAny(text, entries) {
  return entries.some((entry) => statementsOf(text, entry).length > 0);
}

/** @param {string} text @param {string} entry */
function statementsOf(text, entry) {
  return mentionsOf(text, entry).filter(({ before }) => !NEGATED.test(before));
}

/** @param {string} text @param {string} entry */
function mentionsOf(text, entry) {
  const expected = expectedNumber(entry);
  return expected ? numbersIn(text).filter((each) => isSameNumber(each, expected)) : wordsIn(text, entry);
}

/** @param {string} text @param {string} word */
function wordsIn(text, word) {
  const escaped = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const start = /^[\p{L}\p{N}]/u.test(word) ? "(?<![\\p{L}\\p{N}])(?!(?<=\\d\\.)\\d)" : "";
  const end = /[\p{L}\p{N}]$/u.test(word) ? "(?![\\p{L}\\p{N}])(?!(?<=\\d)\\.\\d)" : "";
  return word ? [...text.matchAll(new RegExp(start + escaped + end, "gu"))].map((match) => mentionOf(word, match)) : [];
}

/** @param {string} text @param {RegExpExecArray} match @returns {Mention} */
function mentionOf(text, { 0: found, index, input }, unit = "") {
  const end = index + found.length;
  return {
    text,
    before: input.slice(Math.max(0, index - CONTEXT), index),
    after: unit + input.slice(end, end + CONTEXT),
  };
}

/** @param {string} text */
function numbersIn(text) {
  return [...text.matchAll(TOKEN)].flatMap((token) => {
    const spelled = SPELLED.get(token[0]);
    if (spelled) return [mentionOf(spelled, token)];
    const [, first, last, unit] = DIGITS.exec(token[0]) ?? [];
    return [first, last].filter(Boolean).map((each) => mentionOf(each, token, unit));
  });
}

/** The number, if an accepted entry has nothing else but a unit. `None` is also a value of `clusterIP`. @param {string} entry */
function expectedNumber(entry) {
  const [number, other] = numbersIn(entry);
  if (!number || other || number.before || entry === "none") return undefined;
  return number.after.replace(UNIT, "") ? undefined : number;
}

/** 5.0 is 5. But 1.3 is not 1.30, which may be a version. @param {Mention} number @param {Mention} expected */
function isSameNumber(number, expected) {
  const shortest = number.text.replace(/^0+(?=\d)|\.0+$|(\.\d*[1-9])0+$/g, "$1").replace(/^\./, "0.");
  return [number.text, shortest].includes(expected.text) && (!expected.after || unitOf(number) === unitOf(expected));
}

/** @param {{after: string}} number */
function unitOf({ after }) {
  const word = UNIT.exec(after)?.[1] ?? "";
  return Object.entries(UNITS).find(([, spellings]) => spellings.test(word))?.[0] ?? word;
}

/** @param {string} text */
const totalsOf = (text) => [...text.matchAll(SHARE)].map(([, , total]) => SPELLED.get(total) ?? total);

/**
 * Whether its clause has no word that could negate it, and no unit that was not asked for.
 * @param {Mention} statement @param {string} entry @param {string} question
 */
function isPlain(statement, entry, question) {
  const wordsOf = (text = "") => [...(text.match(WORD) ?? [])];
  const before = wordsOf(statement.before.split(CLAUSE_END).at(-1));
  const after = wordsOf(statement.after.split(CLAUSE_END)[0]);
  const expected = expectedNumber(entry);
  const askedUnits = [...question.matchAll(ASKED_UNIT)].map(([, word]) => unitOf({ after: word }));
  if (expected && (expected.after || Object.hasOwn(UNITS, unitOf(statement)))) {
    if (!expected.after && !askedUnits.includes(unitOf(statement))) return false;
    after.shift();
  }
  const asked = wordsOf(question.slice(Math.max(0, question.lastIndexOf("how many")))).map(stemOf);
  const words = [...before, ...after].filter((word) => !expectedNumber(word)); // Other numbers are checked earlier.
  const isKnown = words.every((word) => PLAIN_WORDS.has(word) || asked.includes(stemOf(word)));
  return isKnown && !before.some((word) => NEGATION.test(word));
}

/** The same text for "create" and "created", and for "replicas" and "Pod". @param {string} word */
function stemOf(word) {
  const stem = word.replace(ENDING, "");
  return SYNONYMS.get(stem) ?? stem;
}

/** @param {string} text @param {string[]} entries */
function hasUnclearNumber(text, entries) {
  const expected = entries.flatMap((entry) => expectedNumber(entry) ?? []);
  if (!expected.length) return false;
  const words = entries.filter((entry) => !expectedNumber(entry) && statesAny(text, [entry]));
  const numbers = numbersIn(words.reduce((rest, word) => rest.replaceAll(word, "_"), text));
  if (numbers.some((each) => NEGATED.test(each.before) || isBound(each))) return true;
  const isSeveral = words.length > 0 || new Set(numbers.map((each) => Number(each.text))).size > 1;
  return isSeveral && !numbers.every((number) => expected.some((each) => isSameNumber(number, each)));
}

/** @param {Mention} number */
function isBound({ text, before, after }) {
  if (text === "1" && QUANTIFIER.test(before)) return true;
  return BOUND_BEFORE.test(before) || BOUND_AFTER.test(after);
}

/**
 * Whether it has several names such as node-1 and node-2, where one such name is expected.
 * @param {string} text @param {string[]} entries
 */
function hasOtherName(text, entries) {
  const stemOf = (/** @type {string} */ name) => name.replace(/\d+$/, "");
  const stems = entries.filter((entry) => /^[a-z][\w-]*-\d+$/.test(entry)).map(stemOf);
  const names = [...new Set(text.match(TOKEN))].filter(
    (name) => stems.includes(stemOf(name)) && statesAny(text, [name]),
  );
  return names.length > 1 && !names.every((name) => entries.includes(name));
}

/** @param {string} text @param {string[]} entries */
function hasAlternative(text, entries) {
  const found = entries.flatMap((entry) => statementsOf(text, entry));
  const isList = found.length > 0 && BARE_LIST.test(text);
  if (!isList && !found.some(({ before, after }) => OR_BEFORE.test(before) || OR_AFTER.test(after))) return false;
  return !text.split(isList ? /,? or |,/ : " or ").every((candidate) => statesAny(candidate, entries));
}
