// @ts-check
// Two views of the library page: the glossary, and the steps and terms that match a search.

import { make } from "../shared/dom.js";

/** @typedef {Record<string, Record<string, string>>} Glossary The definitions by section and term. */
/** @typedef {{kind: string, name: string, title: string, tags: string[]}} Step */

const PLURAL = /(?<=\w{3})(ies|(?<=ss|sh|ch)es|s)$/;

/** @param {string} tag */
function withoutSpaces(tag) {
  return tag.replaceAll(" ", "");
}

/** @param {Glossary} glossary */
export function glossaryView(glossary) {
  const chapters = Object.entries(glossary).map(([title, terms]) => ({ title, terms: Object.entries(terms) }));
  return { name: "", title: "Glossary", chapters };
}

/**
 * As `--search` on the command line: every word must be a step's kind, or occur in its name, title or tags.
 * @param {string} search
 * @param {{title: string, items: Step[]}[]} topics
 * @param {Glossary} glossary
 */
export function searchView(search, topics, glossary) {
  const typed = search.toLowerCase().trim().split(/\s+/);
  const words = typed.map((word) => word.replace(PLURAL, ""));
  const hasAllWords = (/** @type {string} */ text, kind = "") =>
    words.every((word) => word === kind || text.toLowerCase().includes(word));
  const hasAnyWord = (/** @type {string} */ text) => words.some((word) => text.toLowerCase().includes(word));

  const matchingTopics = topics.map(({ title, items }) => ({
    title,
    steps: items
      .filter((step) => hasAllWords([step.name, step.title, ...step.tags.map(withoutSpaces)].join(" "), step.kind))
      .map((step) => ({ ...step, matchedTags: step.tags.filter((tag) => hasAnyWord(withoutSpaces(tag))) })),
  }));
  const terms = Object.values(glossary)
    .flatMap(Object.entries)
    .filter(([term]) => hasAllWords(term));
  const chapters = [
    ...(terms.length ? [{ title: "Glossary", terms }] : []),
    ...matchingTopics.filter(({ steps }) => steps.length),
  ];
  const about = chapters.length ? "" : "No title or tag matches.";
  return { name: "", about, chapters, search };
}

/**
 * @param {[string, string][]} terms
 * @param {(text: string) => (string | Element)[]} rendered
 */
export function definitions(terms, rendered) {
  const rows = terms.flatMap(([term, definition]) => [make("dt", {}, term), make("dd", {}, ...rendered(definition))]);
  return rows.length ? make("dl", {}, ...rows) : "";
}
