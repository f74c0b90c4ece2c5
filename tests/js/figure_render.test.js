// @ts-check
// How shapes update the elements of an SVG. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { FigureCanvas } from "../../kubesim/web/page/figures/render.js";
import { box, ROUTE, text } from "../../kubesim/web/page/figures/shapes.js";

/** A canvas for one shape, whose element is a mock. */
function mockCanvas() {
  const attributes = new Map();
  const element = {
    style: {},
    textContent: "",
    characterWidth: 10,
    getAttribute: attributes.get.bind(attributes),
    setAttribute: attributes.set.bind(attributes),
    removeAttribute: attributes.delete.bind(attributes),
    getComputedTextLength: () => element.textContent.length * element.characterWidth,
  };
  Object.assign(globalThis, { document: { createElementNS: () => element } });
  const svg = /** @type {any} */ ({ classList: { toggle() {} }, setAttribute() {}, insertBefore() {} });
  const canvas = new FigureCanvas(svg);
  const draw = (/** @type {any} */ shapes) => canvas.draw({ width: 1, height: 1, shapes }, [], false);
  return { element, draw };
}

test("the place of a deleted object is no longer a button", () => {
  const { element, draw } = mockCanvas();
  const button = () => ["data-object", "role", "tabindex", "aria-label"].filter(element.getAttribute);
  draw(box("card", 0, 0, 1, 1, { object: "Service default/web", name: "web" }));
  assert.equal(button().length, 4);
  draw(box("card", 0, 0, 1, 1));
  assert.deepEqual(button(), []);
});

test("a text that was drawn in a hidden tab is shortened once it can be measured", () => {
  const { element, draw } = mockCanvas();
  for (const width of [0, 10]) {
    element.characterWidth = width;
    draw(text(0, 0, "a-long-name", { fit: 50 }));
  }
  assert.equal(element.textContent, "a-lo…");
});

test("a shortened name keeps its ordinal or its tag", () => {
  const { element, draw } = mockCanvas();
  const shortened = ["my-release-postgresql-2", "kubernetes-bootcamp:v2", "nginx:1.27-alpine3.19"].map((name) => {
    draw(text(0, 0, name, { fit: 100 }));
    return element.textContent;
  });
  assert.deepEqual(shortened, ["my-rele…-2", "kubern…:v2", "nginx:1.2…"]);
});

test("the shortened names of a Helm release keep the part in which they differ", () => {
  const { element, draw } = mockCanvas();
  const shortened = ["my-release-shop-frontend", "my-release-shop-postgres", "landing-page-of-mine"].map((name) => {
    draw(text(0, 0, name, { fit: 130 }));
    return element.textContent;
  });
  assert.deepEqual(shortened, ["my-…-frontend", "my-…-postgres", "landing…-mine"]);
});

test("a shortened route keeps its arrows, its port and its short names", () => {
  const { element, draw } = mockCanvas();
  const routes = ["library-backend → library-postgres:5432", "basket-service → db:6379", "node-1 → storefront → db"];
  const shortened = routes.map((route) => {
    draw(text(0, 0, route, { fit: 200, ...ROUTE }));
    return element.textContent;
  });
  assert.deepEqual(shortened, ["libra… → libra…:5432", "basket-se… → db:6379", "node-1 → store… → db"]);
});
