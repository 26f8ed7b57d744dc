import { expect, it } from "vitest";
import { isStale } from "./staleness.js";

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
