import { expect, it } from "vitest";
import { isStale, remainingBackends } from "./staleness.js";

const [A, B] = ["10.0.0.1:80", "10.0.0.2:80"];

it.each([
  ["nothing has changed", { shop: [A], idle: [] }, { shop: [A], idle: [] }, false],
  ["a replica was added", { shop: [A] }, { shop: [A, B] }, false],
  ["only this machine still has the site", { shop: [A] }, { shop: [] }, false],
  ["the backend was replaced", { shop: [A] }, { shop: [B] }, true],
  ["a replica is gone", { shop: [A, B] }, { shop: [B] }, true],
  ["a route got its first backend", { shop: [] }, { shop: [A] }, true],
  ["a route was added", { shop: [A] }, { shop: [A], blog: [B] }, true],
  ["a route was removed, or protected", { shop: [A], blog: [B] }, { shop: [A] }, true],
])("judges a proxy if %s", (_, own, current, expected) => {
  expect(isStale(new Map(Object.entries(own)), new Map(Object.entries(current)))).toBe(expected);
});

it.each([
  ["closes if others serve every site", { shop: [A] }, { shop: [B] }, {}, undefined],
  ["closes if its own site has no backend", { own: [], shop: [A] }, { own: [] }, {}, undefined],
  [
    "keeps its own site, and the backends that still exist",
    { own: [A], shop: [A, B], blog: [A], gone: [B] },
    { own: [], shop: [B], blog: [B], added: [B] },
    {},
    { own: [A], shop: [B], blog: [], gone: [] },
  ],
  [
    "stops serving a route around a new protected one",
    { own: [A], shop: [B], login: [B], wiki: [B] },
    { own: [], shop: [B], admin: [B], login: [B], wiki: [B] },
    { admin: ["shop"], login: ["wiki"] },
    { own: [A], shop: [], login: [B], wiki: [B] },
  ],
  [
    "closes if that route is its own site",
    { own: [A] },
    { own: [], admin: [B] },
    { admin: ["own"] },
    undefined,
  ],
])("a stale proxy %s", (_, own, current, wider, expected) => {
  const maps = [own, current, wider].map((each) => new Map(Object.entries(each)));
  expect(remainingBackends(...maps)).toEqual(expected && new Map(Object.entries(expected)));
});
