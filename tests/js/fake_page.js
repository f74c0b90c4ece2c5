// @ts-check
// The part of a browser that is needed to read the text of a view in Node.js. Importing this module installs it.

class FakeElement extends EventTarget {
  /** @type {(FakeElement | string)[]} */ childNodes = [];
  /** @type {Map<string, string>} */ attributes = new Map();
  dataset = {};
  value = "";
  classList = Object.assign(new Set(), { toggle() {} });
  isConnected = true;

  /** @returns {string} */
  get textContent() {
    return this.childNodes.map((child) => (child instanceof FakeElement ? child.textContent : child)).join("");
  }

  append = (/** @type {(FakeElement | string)[]} */ ...children) => this.childNodes.push(...children);
  setAttribute = (name = "", value = "") => this.attributes.set(name, value);
  hasAttribute = (name = "") => this.attributes.has(name);
  removeAttribute = (name = "") => this.attributes.delete(name);
  toggleAttribute = (name = "", isSet = false) => (isSet ? this.setAttribute(name) : this.removeAttribute(name));
  replaceChildren = (/** @type {FakeElement[]} */ ...children) => this.childNodes.splice(0, Infinity, ...children);
  replaceWith() {}
  focus() {}
  scrollIntoView() {}
  contains = () => false;
  querySelector = () => null;
  querySelectorAll = () => [];
}

const create = () => new FakeElement();
Object.assign(globalThis, { document: { createElement: create, createElementNS: create } });
