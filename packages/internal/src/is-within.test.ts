import { expect, it } from "vitest";
import { isWithin } from "./is-within.js";

it.each([
  { path: "/srv/a", outer: "/srv/a" },
  { path: "/srv/a/b", outer: "/srv/a" },
  { path: "/srv/a", outer: "/srv/a/" },
  { path: "/srv/a/", outer: "/srv/a" },
  { path: "/", outer: "/" },
  { path: "/srv", outer: "/" },
  { path: "a/b", outer: "a" },
  { path: "a", outer: "" },
  { path: "", outer: "" },
])("finds $path within $outer", ({ path, outer }) => {
  expect(isWithin(path, outer)).toBe(true);
});

it.each([
  { path: "/srv", outer: "/srv/a" },
  { path: "/srv/ab", outer: "/srv/a" },
  { path: "/srv/ab", outer: "/srv/a/" },
  { path: "/srv", outer: "" },
  { path: "srv", outer: "/" },
  { path: "", outer: "/" },
])("does not find $path within $outer", ({ path, outer }) => {
  expect(isWithin(path, outer)).toBe(false);
});
