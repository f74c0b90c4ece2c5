// @ts-check
// How the panel names objects: a Pod with its letter and colour from the figure, and buttons that open an object.

/** @import { Picture } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { make, whole } from "../shared/dom.js";
import { messageElements } from "../shared/prose.js";

const GENERATED_POD_NAME = /(?<=\bPod )([a-z0-9-]+-[a-z0-9]{5})(?![\w-])/;
const DURATION = /(\b\d+(?:\.\d+)? (?:d|h|min|s|ms)\b(?: \d+ (?:h|min|s)\b)*)/;

/** Keeps each duration and each name on one line. @param {string} text @returns {(Node | string)[]} */
export const unbroken = (text) =>
  text.split(DURATION).flatMap((part, number) => (number % 2 ? make("span", { class: "whole" }, part) : whole(part)));

/** Splits `Pod default/web-1`. @param {string} key */
export function partsOf(key) {
  const [kind] = key.split(" ");
  const path = key.slice(kind.length + 1);
  const [name, namespace = ""] = path.split("/").reverse();
  return { kind, name, namespace };
}

/** A Pod's symbol, as in the figure; "" for any other object. @param {Picture} picture @param {string} key */
export function podSymbol(picture, key) {
  return podEntrySymbol(picture.allPods.get(key));
}

/** @param {any} pod */
export function podEntrySymbol(pod) {
  if (!pod) return "";
  return make("span", { class: "pod-symbol", "data-state": pod.state, "data-colour": pod.colour ?? 0 }, pod.letter);
}

/** @param {{picture: Picture, choose: (key: string) => void}} context @param {string} key @param {string} label */
export function objectLink({ picture, choose }, key, label = partsOf(key).name) {
  const properties = { type: "button", class: "object-link", "data-key": key, onclick: () => choose(key) };
  return make("button", properties, podSymbol(picture, key), make("span", {}, label));
}

/** Replaces the generated name of a Pod with its symbol. @param {string} name @param {Context} context */
function symbolForName(name, { key, picture }) {
  const podKey = `Pod ${partsOf(key).namespace || "default"}/${name}`;
  const pod = picture.allPods.get(podKey);
  const symbol = podSymbol(picture, podKey);
  return pod?.letter && pod.suffix ? [make("span", { title: name }, symbol)] : whole(name);
}

/** Formats a text in which backticks mark code. @param {string} text @param {Context} context @returns {(Node | string)[]} */
export function sentence(text, context) {
  const prose = (/** @type {string} */ words) =>
    words
      .split(GENERATED_POD_NAME)
      .flatMap((part, number) => (number % 2 ? symbolForName(part, context) : unbroken(part)));
  return messageElements(text, prose);
}

/** @param {string} label @param {() => void} onclick */
export const panelButton = (label, onclick) =>
  make("button", { type: "button", class: "panel-button", onclick }, label);
